using FlyMQ.Base.Jobs;
using FlyMQ.Client.Brokers;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Queues.Consuming;
using FlyMQ.Records;

namespace FlyMQ.Queues.Sessions;

/// <summary>
/// The loop that talks to one leader. The protocol allows one request at a time, so it takes turns: renewals, answers,
/// a fetch. The lock guards the held locks, which workers' threads use too. The loop owns all other state.
/// </summary>
/// <param name="doubt">Is set when the route may be out of date.</param>
internal sealed class ShareSession(ConsumerSettings settings, Inbox inbox, Signal doubt, Lifetime lifetime)
{
    private readonly Lock _gate = new();
    private readonly HeldLocks _held = new(settings.MaxProcessingMs) { RenewsUnread = settings.Prefetch > 0 };
    private readonly Setbacks _setbacks = new(settings.Events, lifetime);
    private volatile Route? _route;
    private SessionConnection? _connection;
    private long _nextFetchMs;

    public Fetcher Fetcher { get; } = new();

    private static long NowMs => Environment.TickCount64;

    /// <param name="route">Null if the broker leads no assigned partition.</param>
    public void Follow(Route? route)
    {
        (var former, _route) = (_route, route);
        Fetcher.HasPartitions = route is not null;
        if (former?.Topics.Keys.Any(partition => route?.Topics.ContainsKey(partition) != true) == true)
        {
            // The partition may have a new leader, or only another member. The verdict on a renewal tells which.
            lock (_gate)
            {
                _held.RenewNow(NowMs);
            }
        }

        Wake();
    }

    public bool TryHandOut(RecordLock held)
    {
        var isHeld = Locked(locks => locks.TryHandOut(held, NowMs));
        Wake();
        return isHeld;
    }

    public Task<bool> AnswerAsync(RecordLock held, AcknowledgeType answer)
    {
        var confirmed = Locked(locks => locks.Answer(held, answer, NowMs));
        Wake();
        return confirmed;
    }

    public CancellationToken LockLostOf(RecordLock held) => Locked(_ => held.Lost);

    public async Task RunAsync()
    {
        try
        {
            while (!lifetime.Stopping.IsCancellationRequested)
            {
                await TryTurnAsync().ConfigureAwait(false);
            }

            await SignOffAsync().ConfigureAwait(false);
        }
        finally
        {
            Disconnect();
        }
    }

    private void Wake() => Fetcher.Work.Set();

    private async Task TryTurnAsync()
    {
        try
        {
            await TurnAsync().ConfigureAwait(false);
        }
        catch (IOException e)
        {
            Disconnect();
            ReportLost(e.Message);
            PauseFetching(e);
        }
    }

    private async Task TurnAsync()
    {
        await SendUnsentAsync().ConfigureAwait(false);
        var (route, unread) = (_route, inbox.Unread);
        var (isEmpty, dueMs) = Locked(locks => (locks.IsEmpty, locks.HasUnsent ? 0 : locks.DueMs));
        if (_connection is not null && _connection.Address != route?.Address && isEmpty)
        {
            LeaveLine();
            await _connection.CloseAsync(lifetime.Aborted).ConfigureAwait(false);
            Disconnect();
        }
        else if (route is null || unread.IsCancellationRequested || lifetime.Stopping.IsCancellationRequested)
        {
            LeaveLine();
            await WaitAsync(dueMs).ConfigureAwait(false);
        }
        else if (NowMs < _nextFetchMs)
        {
            LeaveLine();
            await WaitAsync(Math.Min(dueMs, _nextFetchMs)).ConfigureAwait(false);
        }
        else if (_connection is null)
        {
            // Before its turn, so that a broker which is down holds up no other.
            var opening = BrokerConnection.OpenAsync(route.Address, settings.Connection, lifetime.Stopping);
            _connection = new SessionConnection(await opening.ConfigureAwait(false), settings);
        }
        else
        {
            var turn = inbox.Claim(Fetcher);
            var next =
                turn.Count > 0 ? TakeTurnAsync(route, turn, unread) : WaitAsync(Math.Min(dueMs, turn.AsksAgainMs));
            await next.ConfigureAwait(false);
        }
    }

    private void LeaveLine() => inbox.EndTurn(Fetcher, []);

    private async Task WaitAsync(long untilMs) =>
        await Fetcher
            .Work.WaitAsync(TimeSpan.FromMilliseconds(Math.Clamp(untilMs - NowMs, 0, int.MaxValue)), lifetime.Stopping)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private async Task TakeTurnAsync(Route route, FetchTurn turn, CancellationToken unread)
    {
        // A job that comes after its reader has gone would use a delivery. Only the end of the connection ends a fetch,
        // and all locks end with it.
        var (isEmpty, waitMs) = Locked(locks => (locks.IsEmpty, Math.Min(turn.MaxWaitMs, locks.FetchWaitMs(NowMs))));
        using var ending =
            isEmpty && waitMs > 0 ? CancellationTokenSource.CreateLinkedTokenSource(unread, lifetime.Stopping) : null;
        List<QueueJob> jobs = [];
        try
        {
            await FetchAsync(route, turn.Count, waitMs, jobs, ending?.Token ?? lifetime.Aborted).ConfigureAwait(false);
            _nextFetchMs = Math.Max(_nextFetchMs, NowMs + (jobs.Count == 0 ? turn.RestMs : 0));
        }
        catch (OperationCanceledException) when (ending is { IsCancellationRequested: true })
        {
            Disconnect();
        }
        finally
        {
            inbox.EndTurn(Fetcher, jobs);
        }
    }

    private async Task FetchAsync(Route route, int count, int waitMs, List<QueueJob> jobs, CancellationToken ending)
    {
        var answer = await _connection!.FetchAsync(route, count, waitMs, ending).ConfigureAwait(false);
        _nextFetchMs = NowMs + answer.ThrottleTimeMs;
        lock (_gate)
        {
            _held.CanRenew = _connection.HasVersion2;
            _held.LockMs = answer.AcquisitionLockTimeoutMs > 0 ? answer.AcquisitionLockTimeoutMs : _held.LockMs;
        }

        IOException? failure = null;
        foreach (var (topicId, data) in answer.Responses.SelectMany(t => t.Partitions, (t, data) => (t.TopicId, data)))
        {
            var id = new TopicIdPartition(topicId, data.PartitionIndex);
            var topic = route.Topics.GetValueOrDefault(id) ?? $"{topicId}";
            try
            {
                Receive(id, topic, data, jobs);
            }
            catch (IOException e)
            {
                failure = e;
                doubt.Set();
            }
        }

        // A partition that fails must not slow down those that have jobs.
        if (failure is null)
        {
            _setbacks.Reset();
        }
        else if (jobs.Count == 0)
        {
            PauseFetching(failure);
        }
    }

    private void Receive(TopicIdPartition id, string topic, ShareFetchResponse.PartitionData data, List<QueueJob> jobs)
    {
        if (HeldLocks.IsLeaderGone(data.ErrorCode))
        {
            lock (_gate)
            {
                _held.Lose(id);
            }

            ReportLost($"The broker no longer leads {topic}-{id.Partition}.");
        }

        RefusedException.ThrowIfError(data.ErrorCode, $"fetch from {topic}-{id.Partition}", data.ErrorMessage);
        var acquired = new AcquiredRecords(this, id.TopicId, topic, data);
        lock (_gate)
        {
            acquired.Locks.ForEach(granted => _held.Add(granted, NowMs));
        }

        jobs.AddRange(acquired.Jobs);
        if (acquired.Damage is { } damage)
        {
            settings.Events.Unreadable(topic, id.Partition, damage);
        }
    }

    private async Task SendUnsentAsync()
    {
        lock (_gate)
        {
            _held.Tick(NowMs);
        }

        ReportLost("Their locks have run out.");
        await AcknowledgeAsync(renewals: true).ConfigureAwait(false);
        await AcknowledgeAsync(renewals: false).ConfigureAwait(false);
    }

    private async Task AcknowledgeAsync(bool renewals)
    {
        var partitions = Locked(locks => locks.Take(renewals));
        if (partitions.Count == 0)
        {
            return;
        }

        LeaveLine();

        // No lock outlasts its connection.
        var answer = await _connection!.AcknowledgeAsync(partitions, renewals, lifetime.Aborted).ConfigureAwait(false);
        var errors = answer
            .Responses.SelectMany(
                t => t.Partitions,
                (t, p) => (Id: new TopicIdPartition(t.TopicId, p.PartitionIndex), p)
            )
            .ToLookup(one => one.Id, one => one.p.ErrorCode);
        var needsPause = false;
        foreach (var sent in partitions)
        {
            var error = errors[sent[0].Partition].FirstOrDefault(ErrorCode.UnknownServerError);
            lock (_gate)
            {
                _held.LockMs = answer.AcquisitionLockTimeoutMs > 0 ? answer.AcquisitionLockTimeoutMs : _held.LockMs;
                needsPause |= _held.Settle(sent, renewals, error, NowMs);
            }

            if (error != ErrorCode.None)
            {
                ReportLost($"The broker has answered {error.KafkaName()}.");
            }

            if (HeldLocks.IsLeaderGone(error))
            {
                doubt.Set();
            }
        }

        if (needsPause)
        {
            await Task.Delay(HeldLocks.MaxWaitMs, lifetime.Aborted).ConfigureAwait(false);
        }
    }

    // The end of the session gives jobs back without a back-off. But it only covers the partitions that are still in it.
    private async Task SignOffAsync()
    {
        if (_connection is not { } connection)
        {
            return;
        }

        try
        {
            lock (_gate)
            {
                _held.Abandon(partition => !connection.Has(partition), NowMs);
                _held.CountLost();
            }

            while (Locked(locks => locks.HasUnsent))
            {
                await SendUnsentAsync().ConfigureAwait(false);
            }

            await connection.CloseAsync(lifetime.Aborted).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or RefusedException or OperationCanceledException)
        {
            settings.Events.NotSignedOff(e.Message);
        }
    }

    private void PauseFetching(IOException failure)
    {
        _nextFetchMs = Math.Max(_nextFetchMs, NowMs + _setbacks.NextMs());
        _setbacks.Report(failure);
        doubt.Set();
    }

    private void Disconnect()
    {
        _connection?.Dispose();
        _connection = null;
        lock (_gate)
        {
            _held.Lose();
        }
    }

    private void ReportLost(string reason)
    {
        if (Locked(locks => locks.CountLost()) is > 0 and var count)
        {
            settings.Events.LocksLost(count, reason);
        }
    }

    private T Locked<T>(Func<HeldLocks, T> use)
    {
        lock (_gate)
        {
            return use(_held);
        }
    }
}
