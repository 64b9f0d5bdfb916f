using System.Buffers;
using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Adopting;

/// <summary>What a replica's log has, beside a stranger's catalog. Nodes send it to each other.</summary>
/// <param name="LeaderEpoch">The epoch in which the replica is elected, whether it can lead or not. −1 for a follower, which compares nothing.</param>
/// <param name="DiffersFrom">The first offset at which the stranger has another record. Null if there is none.</param>
/// <param name="LacksObjects">The stranger has swept objects that the cluster's own pointer names.</param>
/// <param name="HeldAt">The hold since which the log has taken no records; 0 without one.</param>
public sealed record ReplicaFinding(
    Guid TopicId,
    int Partition,
    int LeaderEpoch,
    long Start,
    long End,
    long? DiffersFrom = null,
    bool LacksObjects = false,
    long HeldAt = 0
);

/// <summary>
/// Compares one replica with a stranger's pointer. It compares batches, because a cluster from a backup uses the
/// original's leader epochs again. Logs that agree at an offset agree before it, so it reads few.
/// </summary>
public sealed class ReplicaSurvey
{
    private const int ReplicasAtOnce = 8;

    private readonly NodeTiers _tiers;
    private readonly TieredLog _log;
    private Bucket _bucket;
    private (Offset From, Offset End, byte[] Bytes) _block = (Offset.Zero, Offset.Zero, []);

    private ReplicaSurvey(NodeTiers tiers, TieredLog log) => (_tiers, _log, _bucket) = (tiers, log, tiers.Bucket);

    private TopicIdPartition Id => _log.Partition.Id;

    /// <summary>Surveys all tiered replicas of this node.</summary>
    /// <exception cref="IOException">The bucket or a log has failed.</exception>
    public static async Task<List<ReplicaFinding>> RunAsync(NodeTiers tiers, ClusterImage catalog)
    {
        List<ReplicaFinding> findings = [];
        foreach (var some in tiers.Logs().Chunk(ReplicasAtOnce))
        {
            var surveys = some.Select(log => new ReplicaSurvey(tiers, log).RunAsync(catalog));
            findings.AddRange(await Task.WhenAll(surveys).ConfigureAwait(false));
        }

        return findings;
    }

    private async Task<ReplicaFinding> RunAsync(ClusterImage catalog)
    {
        var (own, theirs, log) = (_log.Pointer, catalog.PointerOrNull(Id), _log.Partition.Log);
        // Before the end, because no append follows a view with a hold.
        var heldAt = _log.Partition.View.Tier?.Bounds.HeldAt ?? 0;
        var (start, end) = (log.StartOffset, log.EndOffset);
        var finding = new ReplicaFinding(Id.TopicId, Id.Partition, LeaderEpoch: -1, start.Value, end.Value);
        if (_tiers.Parts.Image().PartitionOrNull(Id) is not { } state || state.Leader != _tiers.Parts.NodeId)
        {
            return finding;
        }

        finding = finding with { LeaderEpoch = state.LeaderEpoch.Value, HeldAt = heldAt };
        if (!AdoptionPlan.Takes(theirs, start))
        {
            return finding with { LacksObjects = !await HasObjectsAsync(own).ConfigureAwait(false) };
        }

        // A restored partition of the stranger may still have its objects elsewhere.
        _bucket = _bucket.With(catalog);
        var (from, upTo) = (Offset.Max(start, theirs.Start), Offset.Min(end, theirs.End));
        return own.Manifest == theirs.Manifest || from >= upTo
            ? finding
            : finding with
            {
                DiffersFrom = await FindDifferenceAsync(theirs, from, upTo).ConfigureAwait(false),
            };
    }

    // A sweep deletes the oldest objects first.
    private async Task<bool> HasObjectsAsync(TierPointer pointer)
    {
        try
        {
            if (pointer.HasRecords)
            {
                var manifest = await _bucket.GetManifestAsync(Id, pointer.Manifest!).ConfigureAwait(false);
                await LoadBlockAsync(manifest, pointer.Start).ConfigureAwait(false);
            }

            return true;
        }
        catch (ObjectStoreException e) when (e.Fault == ObjectFault.Missing)
        {
            return false;
        }
    }

    private async Task<long?> FindDifferenceAsync(TierPointer theirs, Offset from, Offset upTo)
    {
        var manifest = await _bucket.GetManifestAsync(Id, theirs.Manifest!).ConfigureAwait(false);
        if (await AgreesAsync(manifest, upTo - 1).ConfigureAwait(false))
        {
            return null;
        }

        var (low, differs) = (from.Value, upTo.Value - 1);
        while (low < differs)
        {
            var middle = low + ((differs - low) / 2);
            var agrees = await AgreesAsync(manifest, new Offset(middle)).ConfigureAwait(false);
            (low, differs) = agrees ? (middle + 1, differs) : (low, middle);
        }

        return differs;
    }

    private async Task<bool> AgreesAsync(Manifest manifest, Offset offset)
    {
        var log = _log.Partition.Log;
        await LoadBlockAsync(manifest, offset).ConfigureAwait(false);
        var (remote, local) = (HeaderAt(_block.Bytes, offset), default(RecordBatchHeader?));
        await _tiers.Parts.OnDiskAsync(() => local = ReadLocal(offset)).ConfigureAwait(false);
        if (!_log.Partition.Rules.Compact)
        {
            return remote == local;
        }

        // Either side may have cleaned the batch. What is left of it keeps its producer and its place.
        return manifest.EpochAt(offset) == log.EpochAt(offset)
            && (
                remote is not { } theirs
                || local is not { } own
                || (
                    (theirs.BaseOffset, theirs.NextOffset, theirs.ProducerId)
                        == (own.BaseOffset, own.NextOffset, own.ProducerId)
                    && (theirs.RecordCount != own.RecordCount || theirs.MaxTimestamp == own.MaxTimestamp)
                )
            );
    }

    private RecordBatchHeader? ReadLocal(Offset offset)
    {
        var (partition, bytes) = (_log.Partition, new ArrayBufferWriter<byte>());
        var read = partition.Log.Read(offset, partition.Log.EndOffset, maxBytes: 1, atLeastOneBatch: true);
        using var records = read.Records;
        if (read.Fault != Storage.LogFault.None)
        {
            throw new IOException(
                $"The log of {partition.Topic}-{Id.Partition} cannot be read at offset {offset} ({read.Fault})."
            );
        }

        records?.CopyTo(bytes);
        return HeaderAt(bytes.WrittenMemory, offset);
    }

    private static RecordBatchHeader? HeaderAt(ReadOnlyMemory<byte> batches, Offset offset)
    {
        for (var reader = new RecordBatchReader(batches); reader.MoveNext(); )
        {
            if (reader.Header.BaseOffset <= offset && offset < reader.Header.NextOffset)
            {
                return reader.Header;
            }
        }

        return null;
    }

    private async Task LoadBlockAsync(Manifest manifest, Offset offset)
    {
        if (_block.From <= offset && offset < _block.End)
        {
            return;
        }

        var range = Holding(manifest.Entries);
        range = range.IsPage ? Holding(await _bucket.GetPageAsync(Id, range).ConfigureAwait(false)) : range;
        var index = await _bucket.GetIndexAsync(Id, range).ConfigureAwait(false);
        var place = index.PlaceOf(offset);
        var from = place == 0 ? range.Base : index.Blocks[place - 1].End;
        _block =
            place == index.Blocks.Length
                ? (from, range.End, [])
                : (
                    from,
                    index.Blocks[place].End,
                    await _bucket.GetBlockAsync(Id, range, index.Blocks[place]).ConfigureAwait(false)
                );

        ManifestEntry Holding(ImmutableArray<ManifestEntry> entries) => entries.First(entry => entry.End > offset);
    }
}
