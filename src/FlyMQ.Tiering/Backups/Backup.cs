using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Mending;

namespace FlyMQ.Tiering.Backups;

/// <summary>What a <see cref="Backup"/> does about earlier uploads that the bucket has lost.</summary>
public enum EarlierUploads
{
    Trusted,

    /// <summary>The leaders upload again what their disks have.</summary>
    Mended,

    /// <summary>The same, and records that no disk has fail the backup.</summary>
    Required,
}

/// <summary>
/// One request to bring all records of some partitions into the bucket, so that a restore has them. Any node may make it.
/// </summary>
/// <remarks>
/// The controller writes a catalog after the request. Each leader then uploads up to its high watermark, and reports. A
/// second catalog has those commits. Requests that come together share the uploads and the catalogs.
/// </remarks>
public sealed class Backup(NodeTiers tiers)
{
    private readonly TierParts _parts = tiers.Parts;

    // With the version of the request that the leader has to answer.
    private readonly Dictionary<TopicIdPartition, long> _waiting = [];
    private readonly List<TopicIdPartition> _uploaded = [];
    private readonly Dictionary<TopicIdPartition, BackupProblem> _problems = [];

    /// <summary>An open transaction at or beyond a partition's offset here does not hold that partition up.</summary>
    public IReadOnlyDictionary<TopicIdPartition, Offset> NeededBelow { get; init; } =
        new Dictionary<TopicIdPartition, Offset>();

    public EarlierUploads Earlier { get; init; }

    /// <summary>False if the topic is not tiered, or has <c>remote.log.copy.disable</c>.</summary>
    public static bool Covers(TopicImage? topic) =>
        topic is { Pointers.IsEmpty: false } && !TieringConfigs.IsCopyDisabled(topic.Configs);

    /// <summary>The partitions of those topics that a backup <see cref="Covers"/>.</summary>
    public static List<TopicIdPartition> PartitionsOf(IEnumerable<TopicImage?> topics) =>
        [
            .. from topic in topics
            where Covers(topic)
            from index in Enumerable.Range(0, topic.Pointers.Length)
            select new TopicIdPartition(topic.Id, index),
        ];

    /// <summary>Called once, at <see cref="MetadataVersions.Backups"/>. Cancellation abandons the wait, never the work.</summary>
    /// <returns>The partitions that are not backed up in time, each with its reason.</returns>
    public async Task<IReadOnlyDictionary<TopicIdPartition, BackupProblem>> RunAsync(
        IReadOnlyList<TopicIdPartition> partitions,
        long waitMs,
        CancellationToken cancellation
    )
    {
        var endMs = _parts.MonotonicMs() + waitMs;
        try
        {
            if (IsStopped() || !await TryRequestAsync(partitions, endMs, cancellation).ConfigureAwait(false))
            {
                return FailAll(partitions, IsStopped() ? OfCatalog() : BackupProblem.NoQuorum);
            }

            // Partitions that are held up must leave time for the catalog of the others.
            NoteRequest(partitions);
            await WaitAsync(TakeAnswers, endMs - (waitMs / 4), cancellation).ConfigureAwait(false);
            ExplainWaiting();
            if (Earlier != EarlierUploads.Trusted && _uploaded.Count > 0)
            {
                endMs = await MendAsync(endMs, waitMs / 4, cancellation).ConfigureAwait(false);
            }

            return _uploaded.Count == 0 || await TryCatalogAsync(endMs, cancellation).ConfigureAwait(false)
                ? _problems
                : FailAll(_uploaded, OfCatalog());
        }
        catch (ObjectStoreException e)
        {
            return FailAll(_uploaded, new BackupProblem($"The uploads cannot be checked. {e.Message}"));
        }
        catch (OperationCanceledException) when (_parts.Stopping.IsCancellationRequested)
        {
            return FailAll(partitions, new BackupProblem($"Node {_parts.NodeId} is stopping."));
        }
    }

    private bool IsStopped() => _parts.Image().Tiers?.Stranger is not null;

    private bool HasCatalogOf(long version) => _parts.Image().Tiers?.Catalog?.Version >= version;

    private async Task<bool> TryRequestAsync(
        IReadOnlyList<TopicIdPartition> partitions,
        long endMs,
        CancellationToken cancellation
    )
    {
        while (
            !(await _parts.ProposeAsync(new RequestBackup(_parts.NewId(), [.. partitions])).ConfigureAwait(false)).IsOk
        )
        {
            cancellation.ThrowIfCancellationRequested();
            if (_parts.MonotonicMs() >= endMs)
            {
                return false;
            }

            await _parts.PauseAsync(_parts.Options.RetryMs).ConfigureAwait(false);
        }

        return true;
    }

    /// <returns>The new end of the wait. The time of the comparison does not count, or a large topic would never pass.</returns>
    private async Task<long> MendAsync(long endMs, long catalogMs, CancellationToken cancellation)
    {
        var (check, beganMs) = (new LossCheck(tiers) { Below = NeededBelow }, _parts.MonotonicMs());
        await check.RunAsync(_uploaded, cancellation).ConfigureAwait(false);
        endMs += _parts.MonotonicMs() - beganMs;
        await WaitAsync(() => !_uploaded.Exists(IsMending), endMs - catalogMs, cancellation).ConfigureAwait(false);
        foreach (var id in _uploaded)
        {
            if (check.KnownLossOf(id) is { } loss && (Earlier == EarlierUploads.Required || IsMending(id)))
            {
                _problems[id] = BackupProblem.Of(_parts.Image(), loss);
            }
        }

        _uploaded.RemoveAll(_problems.ContainsKey);
        return endMs;

        bool IsMending(TopicIdPartition id) => check.KnownLossOf(id) is { Stage: not LossStage.Unmended };
    }

    // If nothing was waiting, the first catalog has all commits.
    private async Task<bool> TryCatalogAsync(long endMs, CancellationToken cancellation)
    {
        var version = _uploaded.Max(id => _parts.Image().PointerOrNull(id)?.Revision ?? 0);
        return HasCatalogOf(version)
            || (
                await TryRequestAsync([], endMs, cancellation).ConfigureAwait(false)
                && await WaitAsync(() => HasCatalogOf(version), endMs, cancellation).ConfigureAwait(false)
            );
    }

    private async Task<bool> WaitAsync(Func<bool> isDone, long endMs, CancellationToken cancellation)
    {
        for (var seen = -1L; ; )
        {
            var version = _parts.Image().Version;
            if (version != seen && isDone())
            {
                return true;
            }

            if (IsStopped() || _parts.MonotonicMs() >= endMs)
            {
                return false;
            }

            seen = version;
            await _parts.PauseAsync(_parts.Options.BackupRoundMs).ConfigureAwait(false);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    private void NoteRequest(IReadOnlyList<TopicIdPartition> partitions)
    {
        var image = _parts.Image();
        foreach (var id in partitions)
        {
            // A pointer that is new since the request has not been asked, and never answers.
            _waiting[id] = Math.Max(1, image.PointerOrNull(id)?.Backup.AskedAt ?? 0);
        }
    }

    /// <returns>True if no partition is left to wait for.</returns>
    private bool TakeAnswers()
    {
        var image = _parts.Image();
        foreach (var (id, askedAt) in _waiting)
        {
            if (image.PointerOrNull(id) is not { } pointer || !Covers(image.TopicOrNull(id.TopicId)))
            {
                _waiting.Remove(id);
            }
            else if (pointer.Backup.DoneFor >= askedAt || HasAllThatIsNeeded(id, pointer))
            {
                _waiting.Remove(id);
                _uploaded.Add(id);
            }
            else if (pointer.Backup.Holdup == BackupHoldup.Log)
            {
                _waiting.Remove(id);
                _problems[id] = BackupProblem.Of(image, id);
            }
        }

        return _waiting.Count == 0;
    }

    private bool HasAllThatIsNeeded(TopicIdPartition id, TierPointer pointer) =>
        pointer.Backup.Holdup == BackupHoldup.Transaction
        && NeededBelow.TryGetValue(id, out var needed)
        && pointer.Next >= needed;

    private void ExplainWaiting()
    {
        var image = _parts.Image();
        foreach (var (id, askedAt) in _waiting)
        {
            _problems[id] = HasCatalogOf(askedAt) && !IsStopped() ? BackupProblem.Of(image, id) : OfCatalog();
        }
    }

    private BackupProblem OfCatalog() =>
        new(
            tiers.Stoppage
                ?? "The controller could not write a catalog to the bucket. "
                    + (_parts.Events.RecentFailure ?? "Its log says why.")
        );

    private Dictionary<TopicIdPartition, BackupProblem> FailAll(
        IEnumerable<TopicIdPartition> partitions,
        BackupProblem problem
    )
    {
        foreach (var id in partitions)
        {
            _problems[id] = problem;
        }

        return _problems;
    }
}
