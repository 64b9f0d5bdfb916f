using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;

namespace FlyMQ.Tiering.Mending;

/// <summary>
/// Mends the partitions of a node that have lost objects, one after the other. The elected replica goes first, and
/// followers add what only their logs have. The fields belong to the worker while it runs, and else to the upkeep's round.
/// </summary>
internal sealed class Mender(NodeTiers tiers)
{
    private readonly TierParts _parts = tiers.Parts;
    private readonly RetryPause _backoff = new(tiers.Parts);
    private readonly Pauses _pauses = new(tiers.Parts);
    private Task _worker = Task.CompletedTask;

    /// <summary>Called once a round. It never waits.</summary>
    public void RunOnce(TieredLog[] logs)
    {
        if (!_worker.IsCompleted)
        {
            return;
        }

        // Throws what the worker has not expected.
        _worker.GetAwaiter().GetResult();
        _pauses.Keep(logs);
        if (tiers.MayWrite && _backoff.IsOver && Array.FindAll(logs, IsDue) is [_, ..] due)
        {
            _worker = WorkAsync(due);
        }
    }

    /// <inheritdoc cref="Uploading.TierUpkeep.EndAsync"/>
    public Task EndAsync() => _worker;

    // It need not lead: an empty replica waits for the manifest.
    private bool IsElected(TieredLog log) => _parts.Image().PartitionOrNull(log.Partition.Id)?.Leader == _parts.NodeId;

    private bool HasTurn(TieredLog log, TierLoss? loss) =>
        IsElected(log) || (loss?.Stage > LossStage.Found && log.Partition.Log.StartOffset < loss.End);

    private bool IsDue(TieredLog log) =>
        (log.Trust.HasDoubt || (log.Trust.Loss is { } loss && HasTurn(log, loss))) && _pauses.IsOver(log, StateOf(log));

    private (LossStage?, long?, long, bool) StateOf(TieredLog log) =>
        (log.Trust.Loss?.Stage, log.Trust.Loss?.Offsets, log.Pointer.Rewrites, IsElected(log));

    private async Task WorkAsync(TieredLog[] due)
    {
        try
        {
            foreach (var log in due)
            {
                // Objects that another bucket lacks are no loss.
                if (!await tiers.OwnsBucketAsync().ConfigureAwait(false))
                {
                    _backoff.NoteFailure();
                    return;
                }

                var state = StateOf(log);
                await TryMendAsync(log).ConfigureAwait(false);
                _pauses.Note(log, state, hasSucceeded: false);
                _backoff.NoteSuccess();
            }
        }
        catch (ObjectStoreException e)
        {
            _backoff.NoteFailure();
            _parts.Events.Failed(TierWork.Repair, e);
        }
    }

    private async Task TryMendAsync(TieredLog log)
    {
        ImmutableArray<ObjectId> suspects =
        [
            .. (log.Trust.Loss?.Suspects ?? []).Union(log.Trust.TakeDoubt()).TakeLast(ReplicaTrust.MaxSuspects),
        ];
        try
        {
            if (!await MendAsync(log, suspects).ConfigureAwait(false))
            {
                log.Trust.Doubt(suspects);
            }
        }
        catch (IOException e)
        {
            log.Trust.Doubt(suspects);
            log.Trust.OnFailure(e);
            _parts.Events.Failed(TierWork.Repair, e, log.Partition);
        }
    }

    /// <returns>True if the quorum knows all that the bucket lacks.</returns>
    private async Task<bool> MendAsync(TieredLog log, ImmutableArray<ObjectId> suspects)
    {
        var (partition, pointer, known) = (log.Partition, log.Pointer, log.Trust.Loss);
        if (!IsCurrent(log, pointer))
        {
            return false;
        }

        var bucket = tiers.BucketFor(TierWork.Repair, partition);
        var inventory = await new Inventory(bucket, partition.Id, pointer) { Suspects = suspects }
            .TakeAsync()
            .ConfigureAwait(false);
        if (inventory.Lost is not [var first, ..])
        {
            return known is null || await tiers.TryReportAsync(TierLoss.NoneOf(partition.Id)).ConfigureAwait(false);
        }

        // A later pointer may have let the sweep take the objects.
        if (
            !IsCurrent(log, pointer)
            || log.Pointer.Start >= inventory.Lost[^1].End
            || (inventory.Manifest is null && log.Pointer.Revision != pointer.Revision)
        )
        {
            return false;
        }

        var found = inventory.ToLoss(partition.Id, LossStage.Found, suspects);
        var isReported = known?.Covers(found) == true && !found.Suspects.Except(known.Suspects).Any();
        if (!isReported)
        {
            _parts.Events.Lacks(partition.Topic, partition.Id.Partition, inventory.Lost.Length, first.Key);
            isReported = await tiers.TryReportAsync(found).ConfigureAwait(false);
        }

        // Until the level allows reports, no follower hears whether the leader has tried.
        if (!HasTurn(log, known) && MetadataVersions.Of(_parts.Image()) >= MetadataVersions.Backups)
        {
            return isReported;
        }

        var hasLastWord = IsElected(log) && !HoldsBackRecords(log, pointer);
        var givesUp = hasLastWord && known is { Stage: LossStage.GivenUp } && known.Covers(found);
        var change = await new Repair(tiers, log, pointer, inventory) { Suspects = suspects }
            .RunAsync()
            .ConfigureAwait(false);
        if (change is null && givesUp)
        {
            change = await new Repair(tiers, log, pointer, inventory) { Suspects = suspects, GivesUp = true }
                .RunAsync()
                .ConfigureAwait(false);
        }

        if (change is not null)
        {
            await CommitAsync(log, change).ConfigureAwait(false);
            return false;
        }

        var unmended = found with { Stage = LossStage.Unmended };
        var isTold = isReported && known is { Stage: > LossStage.Found } && found.Covers(known);
        return !hasLastWord || isTold ? isReported : await tiers.TryReportAsync(unmended).ConfigureAwait(false);
    }

    // A new leader's high watermark may not have reached the tiered end yet.
    private static bool HoldsBackRecords(TieredLog log, TierPointer pointer) =>
        log.Partition.Log.EndOffset >= pointer.End && log.Partition.View.LastStableOffset < pointer.End;

    private bool IsCurrent(TieredLog log, TierPointer pointer) =>
        _parts.Image().TopicOrNull(log.Partition.Id.TopicId)?.PointerOrNull(log.Partition.Id.Partition) is { } now
        && pointer.Continues(now)
        && pointer.Rewrites == now.Rewrites;

    // After a refusal or a timeout, the next comparison shows what is left to do.
    private async Task CommitAsync(TieredLog log, TierChange change)
    {
        var result = await _parts.ProposeAsync(new CommitTier(_parts.NewId(), [change])).ConfigureAwait(false);
        if (result.OutcomeOf(0).Error == ErrorCode.None)
        {
            _parts.Events.Mended(log.Partition.Topic, log.Partition.Id.Partition);
        }
    }
}
