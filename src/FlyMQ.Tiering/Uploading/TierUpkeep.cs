using System.Collections.Concurrent;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Tiering.Backups;
using FlyMQ.Tiering.Cleaning;
using FlyMQ.Tiering.Holding;
using FlyMQ.Tiering.Mending;

namespace FlyMQ.Tiering.Uploading;

/// <summary>
/// A node's work for its tiered partitions: uploads, compaction, commits, retention, and the restart of a leader that
/// the bucket contradicts. One loop calls it, a round at a time. A round never waits for the bucket.
/// </summary>
public sealed class TierUpkeep(NodeTiers tiers)
{
    private const int MaxUploads = 8;
    private const int RangesInMemory = 4;
    private const int ChangesOfCommand = 2000;

    private readonly TierParts _parts = tiers.Parts;
    private readonly UploadSlots _slots = new(RangesInMemory, tiers.Parts.Options.RangeBytes);
    private readonly BucketCleaner _cleaner = new(tiers);
    private readonly HoldUpkeep _holds = new(tiers);
    private readonly FileRelease _release = new(tiers);
    private readonly Mender _mender = new(tiers);
    private readonly ConcurrentQueue<LedTier> _due = new();
    private readonly ConcurrentQueue<LedTier> _asked = new();
    private readonly List<Task> _uploaders = [];
    private readonly Dictionary<TieredLog, Task> _restarts = [];
    private readonly HashSet<TopicIdPartition> _toldOfOtherRecords = [];
    private Dictionary<TieredLog, LedTier> _led = [];
    private long _hurryUntilMs = long.MinValue;

    /// <summary>Somebody waits for a backup of a partition here, so the next round should come soon.</summary>
    public bool IsInHurry => _parts.MonotonicMs() < _hurryUntilMs && _led.Values.Any(led => led.IsAsked);

    public async Task RunOnceAsync()
    {
        CollectEnded();
        tiers.Cache.Trim();
        _slots.Trim();
        var image = _parts.Image();
        Dictionary<TieredLog, LedTier> led = [];
        var logs = tiers.Logs();
        foreach (var log in logs)
        {
            // The log may still have a pointer that the image has given up.
            if (
                image.Tiers is { Catalog: { } catalog, Stranger: null }
                && log.Pointer.Continues(image.PointerOrNull(log.Partition.Id))
            )
            {
                log.OnCatalog(catalog);
            }

            if (log.Partition.View is { IsLeader: true } view)
            {
                var known = _led.GetValueOrDefault(log);
                led[log] = known?.Epoch == view.LeaderEpoch ? known : new LedTier(log, view.LeaderEpoch, tiers);
            }
            else if (log.Partition.Follower is { } role && log.Bounds.GivesUp(log.Partition.Log))
            {
                _parts.Events.Reset(log.Partition.Topic, log.Partition.Id.Partition, log.Bounds.Next);
                _parts.Discard(log.Partition, role.Epoch);
            }
            else
            {
                log.ForgetLeadership();
                RestartIfElected(log, image);
            }
        }

        _led = led;
        _release.RunOnce(logs);
        _mender.RunOnce(logs);
        if (image.Tiers?.Stranger is null)
        {
            await CommitAsync().ConfigureAwait(false);
            await _holds.RunOnceAsync(led.Keys).ConfigureAwait(false);
        }

        foreach (var each in led.Values)
        {
            each.FollowPointer();
            if (each.FollowBackups(_parts.Image()))
            {
                _hurryUntilMs = _parts.MonotonicMs() + _parts.Options.DeletionWaitMs;
            }
        }

        // The cleaner first, or a partition with a backlog would never be compacted.
        _cleaner.RunOnce(led);
        BeginUploads(mayUpload: tiers.MayWrite);
        await ReportBackupsAsync().ConfigureAwait(false);
        List<Guid> leftClosed =
        [
            .. led.Where(each => each.Value.IsLeftClosed).Select(each => each.Key.Partition.Id.TopicId).Distinct(),
        ];
        await new DeletionBackup(tiers).ReopenAsync(leftClosed).ConfigureAwait(false);
        await KeepSoleCopiesAsync().ConfigureAwait(false);
        foreach (var partition in led.Keys.Select(log => log.Partition))
        {
            // A failure is logged there, and the next round tries again.
            if (partition.View.LogStartOffset is var start && start > partition.Log.StartOffset)
            {
                await partition.AdvanceLocalStartAsync(start, AppendOrigin.Coordinator).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Waits for the work that goes on between rounds. Called once <see cref="TierParts.Stopping"/> is cancelled.</summary>
    public Task EndAsync() =>
        Task.WhenAll([
            .. _uploaders,
            .. _restarts.Values,
            _cleaner.EndAsync(),
            _release.EndAsync(),
            _mender.EndAsync(),
        ]);

    // Throws what that work has not expected.
    private void CollectEnded()
    {
        _uploaders.RemoveAll(HasEnded);
        foreach (var (log, _) in _restarts.Where(restart => HasEnded(restart.Value)).ToList())
        {
            _restarts.Remove(log);
        }

        static bool HasEnded(Task work)
        {
            if (!work.IsCompleted)
            {
                return false;
            }

            work.GetAwaiter().GetResult();
            return true;
        }
    }

    private async Task CommitAsync()
    {
        List<(LedTier Led, TierChange Change)> changes = [];
        foreach (var led in _led.Values)
        {
            // Retention first, because its count of bytes is for the manifest before the upload.
            changes.AddRange(
                ((TierChange?[])[led.PlanRetention(), led.Uncommitted]).OfType<TierChange>().Select(c => (led, c))
            );
        }

        foreach (var piece in changes.Chunk(ChangesOfCommand))
        {
            var command = new CommitTier(_parts.NewId(), [.. piece.Select(each => each.Change)]);
            if (await _parts.ProposeAsync(command).ConfigureAwait(false) is not { IsOk: true } result)
            {
                // The outcome is unknown. A change names its revision, so proposing it again does no harm.
                return;
            }

            foreach (var (place, (led, change)) in piece.Index())
            {
                if (change.Manifest is not null)
                {
                    led.OnCommit(result.Items[place].Error == ErrorCode.None);
                }
            }
        }
    }

    // A report that is lost is made again in the next round.
    private async Task ReportBackupsAsync()
    {
        var reports = _led.Values.Select(led => led.ReportBackup(_parts.Image())).OfType<BackupReport>().ToList();
        foreach (var piece in reports.Chunk(ChangesOfCommand))
        {
            await _parts.ProposeAsync(new ReportBackups(_parts.NewId(), [.. piece])).ConfigureAwait(false);
        }
    }

    // After an unclean election or an adoption, a backup may have records that the leader lacks. They must outlast its key.
    private async Task KeepSoleCopiesAsync()
    {
        var topics = _led
            .Keys.Where(log =>
                log.Config.IsBackup
                && log.Partition.View is { IsLeader: true } view
                && view.LocalStartOffset > view.LogStartOffset
                && _parts.Image().TopicOrNull(log.Partition.Id.TopicId) is { Pointers.IsEmpty: false } topic
                && !TieringConfigs.IsOn(topic.Configs)
            )
            .Select(log => log.Partition.Topic)
            .Distinct()
            .ToList();
        foreach (var topic in topics)
        {
            ConfigEntryChange entry = new(TieringConfigs.Enable, ConfigOperation.Set, "true");
            ConfigChange change = new(ConfigResource.Topic(topic), ReplaceAll: false, [entry]);
            var result = await _parts.ProposeAsync(new AlterConfigs(_parts.NewId(), [change])).ConfigureAwait(false);
            if (result.OutcomeOf(0).Error == ErrorCode.None)
            {
                _parts.Events.StaysTiered(topic);
            }
        }
    }

    private void BeginUploads(bool mayUpload)
    {
        foreach (var led in _led.Values.Where(led => led.TryBeginUpload(mayUpload)))
        {
            (led.IsAsked ? _asked : _due).Enqueue(led);
        }

        while (_uploaders.Count < MaxUploads && !(_asked.IsEmpty && _due.IsEmpty))
        {
            _uploaders.Add(UploadAllAsync());
        }
    }

    private async Task UploadAllAsync()
    {
        while (_asked.TryDequeue(out var led) || _due.TryDequeue(out led))
        {
            await led.UploadAsync(_slots).ConfigureAwait(false);
        }
    }

    /// <summary>An elected replica whose log contradicts the bucket is emptied, and then skips to the tiered end.</summary>
    private void RestartIfElected(TieredLog log, ClusterImage image)
    {
        var (partition, bounds) = (log.Partition, log.Bounds);
        if (
            image.PartitionOrNull(partition.Id) is not { } state
            || state.Leader != _parts.NodeId
            || partition.Follower is not { } role
            || role.Epoch != state.LeaderEpoch
            || _restarts.ContainsKey(log)
            || partition.Cuts % 2 == 1
            || !bounds.Contradicts(partition.Log)
        )
        {
            return;
        }

        if (partition.Log.EndOffset == Offset.Zero)
        {
            _restarts[log] = partition.TryLoadProducers() ? role.SkipToTieredEndAsync(log) : Task.CompletedTask;
        }
        else if (partition.Log.EndOffset < bounds.Next || partition.MayCutCommitted)
        {
            _parts.Events.BucketWins(partition.Topic, partition.Id.Partition, bounds.Next);
            _parts.Discard(partition, role.Epoch);
        }
        else if (_toldOfOtherRecords.Add(partition.Id))
        {
            _parts.Events.KeepsOtherRecords(partition.Topic, partition.Id.Partition, bounds.End);
        }
    }
}
