using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;
using static FlyMQ.Protocol.Messages.ShareGroups.ShareFetchResponse;

namespace FlyMQ.ShareGroups.Sessions;

/// <summary>
/// The fetching part of one ShareFetch: acquires records in the partitions of its session, and waits while there are
/// none. It answers as soon as it has any, whatever <c>min_bytes</c> is, because their locks are running.
/// </summary>
internal sealed class ShareFetchRound(
    ShareServices services,
    ShareSession session,
    ShareFetchRequest request,
    RequestContext context
)
{
    /// <summary>An answer is a copy in memory, so it stays within the size of pooled buffers.</summary>
    private const int MaxAnswerBytes = 2 << 20;

    /// <summary>The reads of one partition before others get their turn.</summary>
    private const int MaxSteps = 32;

    /// <summary>The pause of a client that is refused for lack of memory.</summary>
    private const int BusyThrottleMs = 100;

    /// <summary>A fetch looks this often whether it may still wait, and whether a node without memory has some again.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan StalledWait = TimeSpan.FromMilliseconds(20);

    private readonly PartitionFetch[] _partitions = Array.ConvertAll(
        services.Sessions.PartitionsOf(session),
        p => new PartitionFetch(p)
    );
    private readonly ShareDemand _demand = new(
        session.Holder,
        request.MaxRecords,
        completesBatches: request.ShareAcquireMode == 0
    );
    private readonly int _maxBytes = Math.Min(
        Math.Min(request.MaxBytes, MaxAnswerBytes),
        Math.Min(services.Fetching.Limits.MaxBytes, context.Quotas.MaxFetchBytes(context))
    );
    private readonly long _began = services.Parts.Time.GetTimestamp();
    private readonly object? _accessRules = context.AccessControl.Version;
    private int _bytes;
    private bool _hasWaited,
        _mustAnswer;

    // Whole milliseconds, rounded up: timers cut fractions off.
    private TimeSpan TimeLeft =>
        TimeSpan.FromMilliseconds(
            Math.Ceiling(request.MaxWaitMs - services.Parts.Time.GetElapsedTime(_began).TotalMilliseconds)
        );

    private bool ShouldWait =>
        _demand.Taken == 0
        && !_mustAnswer
        && !session.IsClosed
        && !services.Shares.IsStopping
        && context.Client.MayWait
        && TimeLeft > TimeSpan.Zero;

    /// <summary>Adds the partitions that have records or an error to an answer.</summary>
    /// <param name="entryOf">Finds or makes a partition's entry.</param>
    public async ValueTask FetchAsync(Func<TopicIdPartition, PartitionData> entryOf)
    {
        try
        {
            await ReadAllAsync().ConfigureAwait(false);
            if (ShouldWait)
            {
                await WaitForRecordsAsync().ConfigureAwait(false);
            }

            context.Aborted.ThrowIfCancellationRequested();
            Answer(entryOf);
        }
        catch
        {
            GiveBackAll();
            throw;
        }
        finally
        {
            foreach (var partition in _hasWaited ? _partitions : [])
            {
                partition.Share?.PassOn();
            }
        }
    }

    private async ValueTask WaitForRecordsAsync()
    {
        using var wait = services.Fetching.Waiting.TryEnter(context.Client.Network, _partitions.Length);
        if (wait is null)
        {
            context.Throttle(Math.Min(request.MaxWaitMs, (int)LongestWait.TotalMilliseconds));
            return;
        }

        _hasWaited = true;
        do
        {
            await WaitAsync().ConfigureAwait(false);
            if (context.AccessControl.Version != _accessRules)
            {
                // The client may have lost its right. Its next fetch is checked.
                return;
            }

            await ReadAllAsync().ConfigureAwait(false);
        } while (ShouldWait && wait.MayGoOn);
    }

    private async ValueTask WaitAsync()
    {
        var woken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var places = new LinkedListNode<TaskCompletionSource>?[_partitions.Length];
        var (timeout, began) = (LongestWait, services.Parts.Time.GetTimestamp());
        for (var i = 0; i < _partitions.Length; i++)
        {
            if (_partitions[i] is { Error: ErrorCode.None, IsStalled: true })
            {
                timeout = StalledWait;
            }
            else if (
                _partitions[i] is { Error: ErrorCode.None, Share: { } share }
                && (places[i] = share.TryWait(woken)) is null
            )
            {
                woken.TrySetResult();
            }
        }

        timeout = TimeSpan.FromTicks(Math.Clamp(TimeLeft.Ticks, 0, timeout.Ticks));
        await woken
            .Task.WaitAsync(timeout, services.Parts.Time, context.Aborted)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);

        // From here on a partition wakes another fetch instead.
        woken.TrySetResult();
        context.Times.Add(RequestStage.Purgatory, services.Parts.Time.GetElapsedTime(began));
        for (var i = 0; i < _partitions.Length; i++)
        {
            if (places[i] is { } place)
            {
                _partitions[i].Share!.StopWaiting(place);
            }
        }

        context.Aborted.ThrowIfCancellationRequested();
    }

    private async ValueTask ReadAllAsync()
    {
        foreach (var partition in _partitions)
        {
            Open(partition);
            partition.IsStalled = false;
            for (
                var steps = 0;
                steps < MaxSteps && partition.Error == ErrorCode.None && _demand.Left > 0 && _bytes < _maxBytes;
                steps++
            )
            {
                var mayReadAhead = _demand.Taken == 0 && steps < MaxSteps / 4;
                if (partition.Share?.NextStep(partition.NextOffset, mayReadAhead) is not { } step)
                {
                    break;
                }

                var isLong =
                    step.IsInspection
                    || step.Rules.InspectsAll
                    || step.Offset < partition.Share.Partition.Log.TailStartOffset.Value;
                if (isLong && !context.Client.Threads.FileReaders.IsCurrent)
                {
                    // Other fetches may take the records meanwhile, so the step is asked for again.
                    await context.Client.Threads.ReaderShares.YieldAsync(context.Client.Network);
                    context.Aborted.ThrowIfCancellationRequested();
                    continue;
                }

                if (
                    !TryRead(partition, step, hasClaim: false)
                    || (partition.NeedsClaim && !await TryReadWithClaimAsync(partition).ConfigureAwait(false))
                )
                {
                    break;
                }
            }
        }
    }

    private bool TryRead(PartitionFetch partition, ShareStep step, bool hasClaim)
    {
        var room = _maxBytes - _bytes;
        _bytes -= partition.Bytes;
        var goesOn = partition.TryRead(step, _demand, room, hasClaim, services.Parts);
        _bytes += partition.Bytes;
        return goesOn;
    }

    /// <summary>Waits for the memory to open a large batch. A fetch that has records does not, because their locks are running.</summary>
    private async ValueTask<bool> TryReadWithClaimAsync(PartitionFetch partition)
    {
        if (_demand.Taken > 0)
        {
            return false;
        }

        try
        {
            using var claim = await services
                .Parts.ClaimToOpenAsync(context.Client.Network, context.Aborted)
                .ConfigureAwait(false);
            await context.Client.Threads.Heavy.EnterAsync();
            return partition.Share!.NextStep(partition.NextOffset, mayReadAhead: true)
                    is not { IsInspection: true } step
                || TryRead(partition, step, hasClaim: true);
        }
        catch (NoMemoryException)
        {
            // The health check tells of the refusal, and the fetch tries again.
            partition.IsStalled = true;
            return false;
        }
    }

    /// <summary>Finds a partition's share. An error stays until the answer, so that a waiting fetch does not repeat it.</summary>
    private void Open(PartitionFetch fetch)
    {
        if (fetch.Error != ErrorCode.None || fetch.Share is { HasEnded: false })
        {
            return;
        }

        var (id, ended) = (fetch.Asked.Id, fetch.Share);
        LedShare? share = null;
        var error = services.Fetching.Lookup.FindFor(
            context,
            AclOperation.Read,
            byId: true,
            id.TopicId,
            topic: "",
            id.Partition,
            out var partition
        );
        fetch.Error =
            error != ErrorCode.None ? error
            : ended is { Error: not ErrorCode.None } ? ended.Error
            : services.Shares.Open(session.Group, partition!, out share);
        fetch.Share = share;
        context.Topic ??= partition?.Topic;
        if (share is not null && !fetch.Asked.IsConfirmed)
        {
            fetch.Asked.IsConfirmed = true;
            share.Confirm();
        }

        // A client that can go to the new leader should not wait here. Others would only ask again at once.
        _mustAnswer |= fetch.Error == ErrorCode.NotLeaderOrFollower && services.OtherLeaderOf(id) is not null;
    }

    private void Answer(Func<TopicIdPartition, PartitionData> entryOf)
    {
        var charge = _bytes == 0 ? null : services.Answers.TryHold(_bytes, context.Client.Network);
        if (_bytes > 0 && (charge is null || session.IsClosed || !context.Quotas.TryChargeFetch(context, _bytes)))
        {
            context.Throttle(charge is null ? BusyThrottleMs : 0);
            charge?.Dispose();
            GiveBackAll();
        }

        foreach (var partition in _partitions)
        {
            if (
                partition.Error != ErrorCode.None
                || partition.Acquired is not null
                || request.ShareSessionEpoch == ShareSessions.FirstEpoch
            )
            {
                Fill(entryOf(partition.Asked.Id), partition, charge);
            }
        }
    }

    private void Fill(PartitionData entry, PartitionFetch partition, MemoryBudget.Share? charge)
    {
        entry.ErrorCode = partition.Error;
        if (partition is not { Acquired: { } runs, Batches: { } batches })
        {
            return;
        }

        entry.Records = new ShareRecords(batches, charge!);
        entry.AcquiredRecords = runs.ConvertAll(run => new AcquiredRecords
        {
            FirstOffset = run.First,
            LastOffset = run.Last,
            DeliveryCount = run.Deliveries,
        });
        var consumed = partition.Share!.Partition.Traffic.ConsumedBy(services.LabelOf(session.Group));
        consumed.Fetched(runs.Sum(run => run.Last - run.First + 1), batches.Length);
        context.Latency.Add(consumed.Latency);
        session.Activity.NoteDelivery(partition.Share.Now().NowMs);
    }

    private void GiveBackAll()
    {
        foreach (var partition in _partitions)
        {
            partition.GiveBack(session.Holder);
        }
    }
}
