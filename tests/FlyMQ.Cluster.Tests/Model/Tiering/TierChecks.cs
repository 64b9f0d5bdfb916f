using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>
/// What has to hold for the bucket. It has every object that the quorum's pointers or its own newest catalog need, and
/// those have the ledger's records. It walks the objects by itself, and shares only the formats with the nodes.
/// </summary>
internal sealed class TierChecks
{
    public const string Prefix = "brokers";

    private readonly SimulatedCluster _cluster;
    private readonly HashSet<string> _compared = [];
    private HashSet<string> _ofPointers = [];
    private HashSet<string> _ofCatalog = [];
    private (ObjectId Id, ClusterImage Image)? _catalog;

    public TierChecks(SimulatedCluster cluster)
    {
        (_cluster, Bucket) = (cluster, new SimulatedBucket(cluster.World));
        Bucket.Changed += OnChanged;
        Tables = cluster.Settings.Compaction is null ? null : new BucketTables(cluster.World);
    }

    public SimulatedBucket Bucket { get; }

    /// <summary>Null unless the topic is compacted.</summary>
    public BucketTables? Tables { get; }

    public ObjectKeys Keys { get; } = new(Prefix, Guid.Empty);

    /// <summary>Gives a log its configuration for one round.</summary>
    public Func<Ledger, LogConfig, LogConfig> Retention { get; set; } = static (_, config) => config;

    /// <summary>False once a script has taken objects away for good.</summary>
    public bool ChecksObjects { get; set; } = true;

    /// <summary>The objects that neither a pointer nor the newest catalog needs, but for the catalogs of the history.</summary>
    public IEnumerable<string> Garbage =>
        Bucket.Objects.Keys.Except(_ofPointers).Except(_ofCatalog).Except(History.Kept);

    public HistoryChecks History => field ??= new HistoryChecks(_cluster, Bucket);

    /// <summary>The keys that a restore has taken over, each with the key of its copy.</summary>
    public Dictionary<string, string> Copies { get; private set; } = [];

    public TierPointer? PointerOf(Ledger ledger) => _cluster.Quorum.Topic?.PointerOrNull(ledger.Partition);

    public void OnCommitted(ClusterImage before, MetadataCommand command, CommandResult result)
    {
        var image = _cluster.Quorum.Image;
        Assert.True(
            image.Tiers?.Stranger is not { } stranger || IsForeign(stranger),
            "The cluster takes its own catalog for a stranger's."
        );
        if (before.Tiers?.Trash.Find(_cluster.OwnTopicId) is { } entry && image.Tiers!.Trash.Count == 0)
        {
            _cluster.World.Count(Happening.TrashExpired);
            Assert.True(
                World.StartUnixMs + _cluster.World.NowMs >= entry.DeletedAtMs + _cluster.Settings.Tiering!.TrashMs,
                "The trash is emptied too early."
            );
        }

        if (command is RestoreTopic { Foreign: null } && result.IsOk)
        {
            var (from, to) = (KafkaUuid.ToText(_cluster.OwnTopicId), KafkaUuid.ToText(result.Items[0].TopicId));
            Copies = _cluster
                .Ledgers.Where(ledger => PointerOf(ledger)!.HasRecords)
                .SelectMany(ledger => Walk(ledger, PointerOf(ledger)!, "a restore"))
                .ToDictionary(
                    key => key,
                    key => key.Replace($"topics/{from}", $"topics/{to}", StringComparison.Ordinal)
                );
        }

        if (
            !ChecksObjects || command is not (CommitTier or AlterConfigs or DeleteTopics or EmptyTrash or ForgetSources)
        )
        {
            return;
        }

        _ofPointers = NeededBy(image, "a pointer");
        foreach (var (change, item) in (command as CommitTier)?.Changes.Zip(result.Items) ?? [])
        {
            var (ledger, was) = (
                _cluster.Ledgers[change.Id.Partition],
                before.TopicOrNull(change.Id.TopicId)?.PointerOrNull(change.Id.Partition)
            );
            if (PointerOf(ledger)?.Start > ledger.MayStartAt)
            {
                ledger.Fail(
                    $"Lost: the pointer starts at {PointerOf(ledger)!.Start}, and only {ledger.MayStartAt} was allowed."
                );
            }

            if (Tables is not null && change.Manifest is not null && item.Error == ErrorCode.None)
            {
                Tables.Check(ledger, PointerOf(ledger)!, RangesOf(ledger), hasLostObjects: Bucket.Lost.Count > 0);
            }

            _cluster.World.Count(
                change.Manifest is null ? Happening.TieredStartRaised
                : item.Error == ErrorCode.None ? Happening.Upload
                : item.Error == ErrorCode.FencedLeaderEpoch ? Happening.UploadOfFormerLeader
                : change.Revision == was?.Revision ? Happening.UploadFenced
                : Happening.UploadRepeated
            );
        }
    }

    /// <summary>A local file goes only after a catalog in the bucket has its records.</summary>
    public void CheckCataloged(Ledger ledger, Offset localStart)
    {
        var saved = _catalog?.Image.TopicOrNull(_cluster.OwnTopicId)?.PointerOrNull(ledger.Partition)?.End;
        if (ChecksObjects && !(localStart <= saved))
        {
            ledger.Fail($"Unsaved: a replica starts at {localStart}, and the newest catalog ends at [{saved}].");
        }
    }

    /// <summary>The bytes of the ranges that a pointer needs.</summary>
    public long BytesOf(Ledger ledger) =>
        Walk(ledger, PointerOf(ledger)!, "a pointer")
            .Where(key => key.EndsWith(".data", StringComparison.Ordinal))
            .Sum(key => (long)Bucket.Objects[key].Length);

    /// <summary>The objects that the quorum's pointer needs for its records. The manifest is the first.</summary>
    public List<string> KeysOf(Ledger ledger) =>
        PointerOf(ledger) is { HasRecords: true } pointer ? Walk(ledger, pointer, "a pointer") : [];

    /// <summary>The ranges that the quorum's pointer needs.</summary>
    public List<StoredRange> RangesOf(Ledger ledger)
    {
        List<StoredRange> ranges = [];
        Walk(ledger, PointerOf(ledger)!, "a pointer", ranges);
        return ranges;
    }

    private static bool IsForeign(ObjectId catalog) => catalog.Random == Guid.AllBitsSet;

    private void OnChanged(string key)
    {
        if (!ChecksObjects)
        {
            return;
        }

        if (!Bucket.Objects.TryGetValue(key, out var bytes))
        {
            Assert.False(_ofPointers.Contains(key), $"Swept: a pointer needs {key}.");
            Assert.False(
                Copies.ContainsValue(key)
                    || (Copies.TryGetValue(key, out var copy) && !Bucket.Objects.ContainsKey(copy)),
                $"Swept: a restored topic needs {key}."
            );
            Assert.False(_ofCatalog.Contains(key), $"Swept: the newest catalog needs {key}.");
            History.OnDeleted(key);
        }
        else if (Keys.CatalogOrNull(key) is { } id && !IsForeign(id) && !(id.Version <= _catalog?.Id.Version))
        {
            _cluster.World.Count(Happening.Catalog);
            _catalog = (id, CatalogFormat.Decode(id, bytes));
            _ofCatalog = [key, .. NeededBy(_catalog.Value.Image, "the newest catalog")];
            History.OnCatalog(key, _ofCatalog);
        }
    }

    private HashSet<string> NeededBy(ClusterImage image, string who) =>
        [
            .. (
                image.TopicOrNull(_cluster.OwnTopicId) ?? image.Tiers?.Trash.Find(_cluster.OwnTopicId)?.Topic
            )?.Pointers.SelectMany((pointer, index) => Walk(_cluster.Ledgers[index], pointer, who))
                ?? [],
        ];

    private List<string> Walk(Ledger ledger, TierPointer pointer, string who, List<StoredRange>? found = null)
    {
        if (pointer.Manifest is not { } link || pointer is { HasRecords: false, HasInheritedManifest: true })
        {
            return [];
        }

        List<string> needed = [];
        var next = pointer.Start;
        var manifest = Read(link.End, link.Id, ObjectKind.Manifest, Manifest.Read);
        foreach (var entry in manifest.Entries.Where(entry => entry.End > pointer.Start))
        {
            var ranges = entry.IsPage ? Read(entry.Base, entry.Id, ObjectKind.Page, ManifestEntry.ReadAll) : [entry];
            foreach (var range in ranges.Where(range => range.End > pointer.Start))
            {
                // A follower fills it, or the leader once its high watermark is known.
                if (range.IsHole && Bucket.Lost.Count > 0)
                {
                    next = range.End;
                    continue;
                }

                if (next == pointer.Start ? range.Base > next : range.Base != next)
                {
                    ledger.Fail($"Lost: {who} has a range from {range.Base} for offset {next}.");
                }

                _ = Read(range.Base, range.Id, ObjectKind.Index, RangeIndex.Read);
                var data = Find(range.Base, range.Id, ObjectKind.Data);
                // Offsets that were given up have no epoch.
                if (_compared.Add(needed[^1]) && (ChecksObjects || range.Records > 0))
                {
                    var shown = ledger.Show(node: 0, data, range.Base);
                    Assert.True(Tables is null ? shown == range.End : shown <= range.End, $"{range} ends at {shown}.");
                    Assert.Equal(ledger.EpochAt(range.End - 1), manifest.EpochAt(range.End - 1));
                    _cluster.World.Count(entry.IsPage ? Happening.PageWritten : Happening.RangeCompared);
                }

                found?.Add(new StoredRange(range, data, entry.IsPage ? entry.Id : null));
                next = range.End;
            }
        }

        Assert.Equal(Offset.Max(pointer.Start, pointer.End), next);
        return needed;

        byte[] Find(Offset offset, ObjectId id, ObjectKind kind)
        {
            needed.Add(Keys.Of(_cluster.OwnIdOf(ledger.Partition), offset, id, kind));
            var key =
                pointer.Sources.IsEmpty || Bucket.Objects.ContainsKey(needed[^1])
                    ? needed[^1]
                    : Heritage.Keys.Of(SimulatedCluster.IdOf(ledger.Partition), offset, id, kind);
            var bytes = Bucket.Lost.GetValueOrDefault(key) ?? Bucket.Objects.GetValueOrDefault(key);
            Assert.True(bytes is not null, $"Missing: {who} needs {needed[^1]}.");
            return bytes;
        }

        T Read<T>(Offset offset, ObjectId id, ObjectKind kind, MetadataReader.Fields<T> read) =>
            ObjectFrame.Decode(kind, id, Find(offset, id, kind), read);
    }
}
