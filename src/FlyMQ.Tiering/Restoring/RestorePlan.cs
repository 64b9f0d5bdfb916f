using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Holding;
using static FlyMQ.Tiering.Restoring.CatalogHistory;

namespace FlyMQ.Tiering.Restoring;

/// <summary>What an operator asks of a restore.</summary>
/// <param name="AtMs">Null for all that the bucket has.</param>
/// <param name="TakesAllRecords">Even if a transaction then comes back in part, or a group skips work.</param>
public sealed record RestoreWish(long? AtMs = null, bool TakesAllRecords = false);

/// <summary>
/// Decides which records the tiered topics of a restore get. Partitions are uploaded one by one, so those with
/// transactions go back to the last savepoint that all have reached. Its methods throw <see cref="RestoreException"/> and
/// <see cref="ObjectStoreException"/>.
/// </summary>
/// <param name="chosen">The catalog that is restored.</param>
/// <param name="latest">The last one, or the same. It may have records that were written before the chosen one.</param>
/// <param name="topics">Of the chosen catalog.</param>
public sealed class RestorePlan(CatalogHistory history, LoadedCatalog chosen, LoadedCatalog latest, TopicImage[] topics)
{
    private const int ReadsAtOnce = 32;

    /// <summary>Each has a range in memory.</summary>
    private const int WritesAtOnce = 4;

    private readonly Dictionary<TopicIdPartition, long> _leftOut = [];
    private readonly Dictionary<TopicIdPartition, long> _cutAtMs = [];
    private Dictionary<TopicIdPartition, RestoredLog> _logs = [];

    /// <summary>The last catalog whose savepoint all partitions reach. Null if none was found or needed.</summary>
    public LoadedCatalog? Consistent { get; private set; }

    /// <summary>The image version of the oldest catalog whose objects it may use.</summary>
    public long OldestVersion { get; private set; } = chosen.Image.Version;

    /// <summary>The groups of each partition of <c>__consumer_offsets</c>, as far as their output is there.</summary>
    public Dictionary<int, ImmutableArray<SavedGroup>> Groups { get; private set; } = [];

    public bool WritesObjects => _logs.Values.Any(log => log.IsRewritten);

    /// <summary>Reads the bucket, and changes nothing.</summary>
    /// <param name="groupsTopic">The topic of the groups' offsets, if those are restored too.</param>
    public async Task MakeAsync(RestoreWish wish, string? groupsTopic)
    {
        var all = topics.SelectMany(topic =>
            topic.Pointers.Select((_, index) => new TopicIdPartition(topic.Id, index))
        );
        _logs = await GatherAsync(chosen, [.. all], isCut: wish.AtMs is not null).ConfigureAwait(false);
        if (
            wish.AtMs is not null
            && _logs.Keys.Any(id => chosen.EndOf(id) is null && chosen.Image.PartitionOrNull(id) is not null)
        )
        {
            history.Notes.Add(
                "The catalog does not know where all partitions ended. Some get only what had been uploaded by then."
            );
        }

        if (
            !wish.TakesAllRecords
            && (groupsTopic is not null || _logs.Values.Any(log => log.HasTransactionsFrom(Offset.Zero)))
        )
        {
            await GoBackAsync(groupsTopic).ConfigureAwait(false);
        }

        if (groupsTopic is not null)
        {
            Groups = await SavedOffsets.ReadAsync(history, wish.AtMs is null ? null : chosen).ConfigureAwait(false);
            await (Consistent is { } point ? RewindAsync(point) : Task.CompletedTask).ConfigureAwait(false);
        }
    }

    /// <summary>One for each partition, by its topic's name.</summary>
    /// <param name="rulesOf">Gives the rules that a topic has after its restore.</param>
    public async Task<ILookup<string, RestorePoint>> DescribeAsync(Func<TopicImage, HeldRules> rulesOf)
    {
        var partitions =
            from topic in topics
            where !topic.Pointers.IsEmpty
            let rules = rulesOf(topic)
            from index in Enumerable.Range(0, topic.Pointers.Length)
            select (topic.Name, Log: _logs[new(topic.Id, index)], Rules: rules);
        var points = await ForEachAsync(partitions, async each =>
            {
                var point = await each.Log.DescribeAsync(each.Rules).ConfigureAwait(false);
                var cutAtMs = _cutAtMs.GetValueOrDefault(each.Log.Id, long.MaxValue);
                return (
                    each.Name,
                    Point: point with
                    {
                        LastTimestampMs = point.LastTimestampMs > cutAtMs ? cutAtMs : point.LastTimestampMs,
                        LeftOut = _leftOut.GetValueOrDefault(each.Log.Id),
                    }
                );
            })
            .ConfigureAwait(false);
        return points.ToLookup(each => each.Name, each => each.Point, StringComparer.Ordinal);
    }

    /// <summary>Writes the objects of the partitions that end at a savepoint.</summary>
    /// <param name="target">The folder of the restoring cluster.</param>
    /// <returns>The topics, with the pointers of this plan.</returns>
    public async Task<List<TopicImage>> WriteAsync(Bucket target, Func<ObjectId> newId, TieringOptions options)
    {
        Dictionary<TopicIdPartition, TierPointer> pointers = [];
        foreach (var piece in _logs.Values.OrderBy(log => log.IsRewritten).Chunk(WritesAtOnce))
        {
            var damage = new string?[piece.Length];
            var writes = piece.Select(
                (log, place) => log.WriteAsync(target, newId, options.BlockBytes, why => damage[place] = why)
            );
            foreach (var (log, pointer, why) in piece.Zip(await Task.WhenAll(writes).ConfigureAwait(false), damage))
            {
                pointers[log.Id] = pointer;
                history.Notes.AddRange(why is null ? [] : [$"{why} So {NameOf(log.Id)} ends at offset {log.End}."]);
            }
        }

        return
        [
            .. topics.Select(topic =>
                topic with
                {
                    Pointers = [.. topic.Pointers.Select((_, index) => pointers[new(topic.Id, index)])],
                }
            ),
        ];
    }

    private static async Task<List<TResult>> ForEachAsync<T, TResult>(IEnumerable<T> items, Func<T, Task<TResult>> call)
    {
        List<TResult> results = [];
        foreach (var piece in items.Chunk(ReadsAtOnce))
        {
            results.AddRange(await Task.WhenAll(piece.Select(call)).ConfigureAwait(false));
        }

        return results;
    }

    private static bool Continues(RestoredLog log, LoadedCatalog catalog) =>
        log.Pointer.Continues(catalog.Image.PointerOrNull(log.Id));

    /// <summary>The partition was there at a catalog, and its uploads have begun later.</summary>
    private static bool IsTieredAfter(RestoredLog log, LoadedCatalog catalog) =>
        log.Pointer.Since > catalog.Image.Version
        && log.Pointer.AdoptedAt == 0
        && catalog.Image.PartitionOrNull(log.Id) is not null;

    private static bool Reaches(RestoredLog log, LoadedCatalog catalog) =>
        !(Continues(log, catalog) || IsTieredAfter(log, catalog))
        || (catalog.EndOf(log.Id) is { } saved && (saved.UploadsLate || saved.End <= log.End));

    private static Offset UndecidedFrom(SavedEnd saved) =>
        saved.Undecided.Select(open => open.FirstOffset).Aggregate(saved.End, Offset.Min);

    private string NameOf(TopicIdPartition id) => $"{chosen.TopicOrNull(id.TopicId)!.Name}-{id.Partition}";

    /// <summary>The partitions as a catalog has them.</summary>
    /// <param name="isCut">They end at its savepoint, with the records that were uploaded later.</param>
    private async Task<Dictionary<TopicIdPartition, RestoredLog>> GatherAsync(
        LoadedCatalog catalog,
        TopicIdPartition[] partitions,
        bool isCut
    )
    {
        OldestVersion = Math.Min(OldestVersion, catalog.Image.Version);
        var loaded = await ForEachAsync(partitions, id => LoadAsync(catalog, id)).ConfigureAwait(false);
        var logs = loaded.ToDictionary(log => log.Id);
        var goals = loaded.ToDictionary(log => log.Id, log => (isCut ? catalog.EndOf(log.Id)?.End : null) ?? log.End);
        var broken = loaded.FindAll(log => log.Problem is not null);
        foreach (var log in broken)
        {
            logs[log.Id] = await FallBackAsync(log).ConfigureAwait(false);
        }

        await ExtendAsync([.. logs.Values], goals, catalog.Place + 1).ConfigureAwait(false);
        foreach (var log in logs.Values)
        {
            var saved = isCut ? catalog.EndOf(log.Id) : null;
            log.CutAt(goals[log.Id], saved?.Undecided ?? []);
            if (saved is not null)
            {
                _cutAtMs[log.Id] = catalog.WrittenAtMs;
            }

            var problem = broken.Find(each => each.Id == log.Id && each != log)?.Problem;
            if (log.End < goals[log.Id] && (problem is not null || log.Problem is null))
            {
                history.Notes.Add(
                    $"{NameOf(log.Id)} lacks the offsets {log.End} to {goals[log.Id] - 1}. {problem ?? "The bucket has not got them."}"
                );
            }
        }

        return logs;
    }

    private Task<RestoredLog> LoadAsync(LoadedCatalog catalog, TopicIdPartition id) =>
        RestoredLog.LoadAsync(history.Bucket, catalog.TopicOrNull(id.TopicId)!, id.Partition);

    /// <returns>The partition by the last manifest before a damaged one. Without any it stays as it is.</returns>
    private async Task<RestoredLog> FallBackAsync(RestoredLog broken)
    {
        for (var log = broken; ; )
        {
            var earlier = await history
                .FindAsync(history.PlaceBefore(log.Pointer.Revision), -1, static _ => true)
                .ConfigureAwait(false);
            if (
                earlier?.Image.PointerOrNull(log.Id) is not { } pointer
                || !pointer.Continues(log.Pointer)
                || pointer.End <= broken.Start
            )
            {
                return broken;
            }

            if ((log = await LoadAsync(earlier, log.Id).ConfigureAwait(false)).Problem is null)
            {
                OldestVersion = Math.Min(OldestVersion, earlier.Image.Version);
                log.DeleteBefore(broken.Start);
                return log;
            }
        }
    }

    /// <summary>The latest pointer usually has the ranges. After a purge or a compaction, the catalogs in between have.</summary>
    private async Task ExtendAsync(List<RestoredLog> logs, Dictionary<TopicIdPartition, Offset> goals, int place)
    {
        logs.RemoveAll(log => log.End >= goals[log.Id] || log.Problem is not null);
        var direct = logs.FindAll(log => log.IsContinuedBy(latest.Image.PointerOrNull(log.Id)));
        var damage = await ForEachAsync(direct, log => ExtendAsync(log, latest)).ConfigureAwait(false);
        logs = [.. logs.Except(direct.Where((_, index) => damage[index] is null))];
        while (logs.Count > 0 && place <= latest.Place)
        {
            var next = await history.FindAsync(place, step: 1, static _ => true).ConfigureAwait(false) ?? latest;
            logs.RemoveAll(log => !log.Pointer.Continues(next.Image.PointerOrNull(log.Id)));
            await ForEachAsync(logs, log => ExtendAsync(log, next)).ConfigureAwait(false);
            logs.RemoveAll(log => log.End >= goals[log.Id] || next.Image.PointerOrNull(log.Id)!.Start > log.End);
            place = next.Place + 1;
        }

        Task<string?> ExtendAsync(RestoredLog log, LoadedCatalog later) =>
            later.Image.PointerOrNull(log.Id) is { } pointer && pointer.CleanedBelow <= log.End
                ? log.ExtendAsync(pointer, goals[log.Id])
                : Task.FromResult<string?>(null);
    }

    private async Task GoBackAsync(string? groupsTopic)
    {
        var place =
            topics is [var only] && chosen.Image.TopicOrNull(only.Id) is null
                ? await history.PlaceBeforeDeletionAsync(only.Id).ConfigureAwait(false)
                : chosen.Place;
        RestoredLog? laggard = null;
        LoadedCatalog? beforeFirstUploads = null,
            oldest = null;
        var found = await history
            .FindAsync(place, step: -1, catalog =>
            {
                var behind = _logs.Values.Where(log => !Reaches(log, catalog)).ToList();
                (laggard, oldest) = (behind.FirstOrDefault() ?? laggard, catalog);
                if (IsWhole(catalog) && behind.TrueForAll(log => IsTieredAfter(log, catalog)))
                {
                    beforeFirstUploads ??= catalog;
                }

                return !HasSavepoints(catalog) || (behind.Count == 0 && IsWhole(catalog));
            })
            .ConfigureAwait(false);
        // A topic whose first upload is not over must not leave all others without a savepoint.
        found = found is not null && HasSavepoints(found) ? found : beforeFirstUploads;
        if (found is null && oldest is { Image.Tiers.Catalog: null } && HasSavepoints(oldest) && laggard is not null)
        {
            found = LoadedCatalog.BeforeTheFirst;
        }

        if (found is null)
        {
            history.Notes.Add(
                "The bucket has no savepoint that all partitions reach. A transaction may come back in part, "
                    + "and a group may stand beyond records whose output is missing."
            );
            return;
        }

        Consistent = found;
        if (found.Place != chosen.Place || _cutAtMs.Count == 0)
        {
            await CutAsync(found, [.. _logs.Values]).ConfigureAwait(false);
            await CutLaterAsync(found, place).ConfigureAwait(false);
        }

        if (_leftOut.Count > 0)
        {
            var cause = laggard is null ? "" : $", because the bucket has no more of {NameOf(laggard.Id)}";
            history.Notes.Add(
                $"Partitions with transactions end at {found.TimeText}{cause}. "
                    + $"--all-records adds {_leftOut.Values.Sum()} later offsets, among which a transaction may be incomplete."
            );
        }

        static bool HasSavepoints(LoadedCatalog catalog) =>
            MetadataVersions.Of(catalog.Image) >= MetadataVersions.Backups;

        bool IsWhole(LoadedCatalog catalog) =>
            catalog.Content.Savepoint is { IsBetweenCommits: true, Groups: var groups }
            && !(groupsTopic is not null && groups.Length < catalog.Image.TopicOrNull(groupsTopic)?.Partitions.Length);
    }

    /// <summary>Takes the partitions that a savepoint covers back to it, if they have later transactions.</summary>
    private async Task CutAsync(LoadedCatalog point, List<RestoredLog> logs)
    {
        // The later manifest may have lost records to a compaction that the cut takes back, so the point's is used.
        TopicIdPartition[] cut =
        [
            .. from log in logs
            let saved = Continues(log, point) ? point.EndOf(log.Id) : null
            where saved is not null && log.HasTransactionsFrom(UndecidedFrom(saved))
            select log.Id,
        ];
        foreach (var log in (await GatherAsync(point, cut, isCut: true).ConfigureAwait(false)).Values)
        {
            Replace(log, _logs[log.Id].End);
        }
    }

    /// <summary>Cuts the partitions with transactions that were made, restored, tiered or adopted after a savepoint.</summary>
    /// <param name="place">Of the last catalog that may serve.</param>
    private async Task CutLaterAsync(LoadedCatalog point, int place)
    {
        var later = _logs.Values.Where(log => !Continues(log, point) && log.HasTransactionsFrom(Offset.Zero)).ToList();
        var adopted = later.FindAll(log =>
            point.Image.PartitionOrNull(log.Id) is not null && !IsTieredAfter(log, point)
        );
        var unfinished = _logs.Values.Where(log => !Reaches(log, point)).Select(log => log.Id.TopicId).ToHashSet();
        foreach (var (log, first) in await FirstCatalogsAsync([.. later.Except(adopted)], point).ConfigureAwait(false))
        {
            // A younger partition's transactions all came after the point, but for those that a restore has brought.
            var saved = IsTieredAfter(log, point) && !unfinished.Contains(log.Id.TopicId) ? point.EndOf(log.Id) : null;
            var end = saved?.End ?? log.Pointer.RestoredEnd;
            if (log.HasTransactionsFrom(saved is null ? end : UndecidedFrom(saved)))
            {
                var earlier = await RebuildAsync(log.Id, first, end).ConfigureAwait(false);
                earlier = earlier.Problem is null && earlier.End >= Offset.Min(end, log.End) ? earlier : log;
                var formerEnd = log.End;
                earlier.CutAt(end, saved?.Undecided ?? []);
                Replace(earlier, formerEnd);
            }
        }

        history.Notes.AddRange(
            from id in unfinished
            select $"The first upload of {chosen.TopicOrNull(id)!.Name} had not ended, so its transactions are left out."
        );
        await CutAdoptedAsync(adopted, point, place).ConfigureAwait(false);
    }

    /// <summary>An adoption joins the logs of two clusters, so only a savepoint after it can serve.</summary>
    private async Task CutAdoptedAsync(List<RestoredLog> adopted, LoadedCatalog point, int place)
    {
        if (adopted.Count == 0)
        {
            return;
        }

        var own = await history
            .FindAsync(place, step: -1, each => each.Place <= point.Place || Serves(each))
            .ConfigureAwait(false);
        await (own?.Place > point.Place ? CutAsync(own, adopted) : Task.CompletedTask).ConfigureAwait(false);
        history.Notes.Add(
            $"The savepoint of {TextOf(point.WrittenAtMs)} is from before {NameOf(adopted[0].Id)} "
                + $"{(adopted.Count > 1 ? $"and {adopted.Count - 1} more partitions were" : "was")} adopted. "
                + (own?.Place > point.Place ? "A transaction that also wrote to other topics" : "A transaction there")
                + " may come back in part."
        );

        bool Serves(LoadedCatalog catalog) =>
            catalog.Content.Savepoint.IsBetweenCommits
            && adopted.TrueForAll(log => Continues(log, catalog) && Reaches(log, catalog));
    }

    /// <summary>Takes the groups back to a savepoint. Input that they have read since comes back, even if it was deleted.</summary>
    private async Task RewindAsync(LoadedCatalog point)
    {
        var earlier = await SavedOffsets.ReadAsync(history, point).ConfigureAwait(false);
        var repeated = SavedOffsets.RepeatedFrom(Groups, earlier);
        List<RestoredLog> deleted =
        [
            .. _logs.Values.Where(log => repeated.TryGetValue(log.Id, out var from) && from < log.Start),
        ];
        foreach (var (log, first) in await FirstCatalogsAsync(deleted, point).ConfigureAwait(false))
        {
            await UndeleteAsync(log, first, repeated[log.Id], point).ConfigureAwait(false);
        }

        Groups = SavedOffsets.Rewind(Groups, earlier, id => _logs.GetValueOrDefault(id)?.Start ?? Offset.Zero);
        if (repeated.Count > 0)
        {
            history.Notes.Add(
                $"Groups go back to {point.TimeText}, because the output of their later work may be missing. "
                    + "With --all-records they keep their later offsets."
            );
        }
    }

    /// <param name="first">The first catalog from the point on that has the partition.</param>
    private async Task UndeleteAsync(RestoredLog log, LoadedCatalog first, Offset from, LoadedCatalog point)
    {
        from = Offset.Max(from, first.Image.PointerOrNull(log.Id)!.Start);
        // The transactions that have filled a younger partition are repeated too.
        if (
            from >= log.Start
            || log.Problem is not null
            || (_leftOut.ContainsKey(log.Id) && first.Place != point.Place)
        )
        {
            return;
        }

        var whole = await RebuildAsync(log.Id, first, log.End).ConfigureAwait(false);
        // The deletion may have hidden transactions that came after the point.
        var saved = first.Place == point.Place ? point.EndOf(log.Id) : null;
        var isCut = whole.HasTransactionsFrom(saved is null ? Offset.Zero : UndecidedFrom(saved));
        whole.CutAt(isCut ? saved?.End ?? whole.Start : log.End, isCut ? saved?.Undecided ?? [] : []);
        whole.DeleteBefore(from);
        var isWhole = whole.Problem is null && (isCut || whole.End == log.End);
        _logs[log.Id] = isWhole ? whole : log;
        history.Notes.Add(
            $"The deleted records of {NameOf(log.Id)} from offset {from} on "
                + (
                    isWhole
                        ? "come back, because a group has to read them again."
                        : "cannot be read, so a group skips them."
                )
        );
    }

    /// <summary>A partition as a catalog has it, with the later uploads up to an offset as they were before any compaction.</summary>
    private async Task<RestoredLog> RebuildAsync(TopicIdPartition id, LoadedCatalog first, Offset upTo)
    {
        var log = (await GatherAsync(first, [id], isCut: false).ConfigureAwait(false))[id];
        await ExtendAsync([log], new() { [id] = upTo }, first.Place + 1).ConfigureAwait(false);
        return log;
    }

    /// <summary>Gives each partition the first catalog from a point on that has its pointer.</summary>
    private async Task<List<(RestoredLog Log, LoadedCatalog First)>> FirstCatalogsAsync(
        List<RestoredLog> logs,
        LoadedCatalog point
    )
    {
        List<(RestoredLog, LoadedCatalog)> found = [];
        for (var (left, place) = (logs, Math.Max(0, point.Place)); left.Count > 0; )
        {
            var next = await history
                .FindAsync(place, step: 1, each =>
                    each.Place >= chosen.Place || left.Exists(log => Continues(log, each))
                )
                .ConfigureAwait(false);
            var catalog = next?.Place < chosen.Place ? next : chosen;
            var isThere = left.ToLookup(log => catalog == chosen || Continues(log, catalog));
            found.AddRange(isThere[true].Select(log => (log, catalog)));
            (left, place) = ([.. isThere[false]], catalog.Place + 1);
        }

        return found;
    }

    private void Replace(RestoredLog earlier, Offset formerEnd)
    {
        earlier.DeleteBefore(_logs[earlier.Id].Start);
        _logs[earlier.Id] = earlier;
        if (formerEnd > earlier.End)
        {
            _leftOut[earlier.Id] = formerEnd - earlier.End;
        }
    }
}
