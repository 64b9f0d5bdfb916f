using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Mending;

/// <summary>
/// Lets local retention delete files, just after it has seen that the bucket is this cluster's and has their records.
/// Every replica looks for itself. The fields belong to the worker while it runs, and else to the upkeep's round.
/// </summary>
internal sealed class FileRelease(NodeTiers tiers)
{
    private const int LooksAtOnce = 8;
    private const int LooksOfListing = 64;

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
        if (_backoff.IsOver && Array.FindAll(logs, IsDue) is [_, ..] due)
        {
            _worker = WorkAsync(due);
        }
    }

    /// <inheritdoc cref="Uploading.TierUpkeep.EndAsync"/>
    public Task EndAsync() => _worker;

    private bool IsDue(TieredLog log) =>
        log.Trust is { WantedBelow.Value: > 0, MayFreeFiles: true } && _pauses.IsOver(log, log.Cataloged?.Rewrites);

    private async Task WorkAsync(TieredLog[] due)
    {
        try
        {
            foreach (var some in due.Chunk(LooksOfListing))
            {
                if (!await tiers.OwnsBucketAsync().ConfigureAwait(false))
                {
                    _backoff.NoteFailure();
                    return;
                }

                foreach (var piece in some.Chunk(LooksAtOnce))
                {
                    var losses = Array.ConvertAll(piece, log => log.Trust.BeginLook());
                    var saved = await Task.WhenAll(piece.Zip(losses, FindSavedBelowAsync)).ConfigureAwait(false);
                    foreach (var (log, below, known) in piece.Zip(saved, losses))
                    {
                        log.Trust.Confirm(below, known);
                        _pauses.Note(log, log.Cataloged?.Rewrites, hasSucceeded: below > Offset.Zero);
                    }
                }

                _backoff.NoteSuccess();
            }
        }
        catch (ObjectStoreException e)
        {
            _backoff.NoteFailure();
            tiers.Parts.Events.Failed(TierWork.Check, e);
        }
    }

    /// <returns>Zero unless the bucket has all records that local retention would delete.</returns>
    private async Task<Offset> FindSavedBelowAsync(TieredLog log, TierLoss? known)
    {
        var (cataloged, pointer, id) = (log.Cataloged, log.Pointer, log.Partition.Id);
        var from = Offset.Max(log.Partition.Log.StartOffset, pointer.Start);
        var upTo = Offset.Min(log.Trust.WantedBelow, cataloged?.End ?? Offset.Zero);
        if (from >= upTo)
        {
            return upTo;
        }

        try
        {
            var lost = await FindLossAsync(pointer).ConfigureAwait(false);
            if (lost is not null && known is null)
            {
                log.Trust.Doubt();
            }

            // The catalog names other objects than the pointer after the cleaner's step, and after a repair.
            lost ??=
                cataloged!.Rewrites == pointer.Rewrites ? null : await FindLossAsync(cataloged).ConfigureAwait(false);
            return lost is null ? upTo : Offset.Zero;
        }
        catch (ObjectStoreException e)
        {
            // One object that is refused must not hold up the files of other partitions.
            tiers.Parts.Events.Failed(TierWork.Check, e, log.Partition);
            await tiers.Bucket.ProbeAsync().ConfigureAwait(false);
            return Offset.Zero;
        }

        async Task<LostObject?> FindLossAsync(TierPointer of)
        {
            var inventory = new Inventory(tiers.BucketFor(TierWork.Check, log.Partition), id, of)
            {
                From = from,
                UpTo = upTo,
                Suspects = known?.Suspects ?? [],
            };
            return (await inventory.TakeAsync().ConfigureAwait(false)).Lost.FirstOrDefault();
        }
    }
}
