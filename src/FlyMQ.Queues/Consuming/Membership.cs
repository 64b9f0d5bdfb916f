using FlyMQ.Client.Brokers;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Records;

namespace FlyMQ.Queues.Consuming;

/// <summary>The loop that joins the group, sends heartbeats to its coordinator, and leaves. It owns all its state.</summary>
/// <param name="assign">Gets each new assignment.</param>
internal sealed class Membership(
    ConsumerSettings settings,
    ClusterClient cluster,
    Action<TopicIdPartition[]> assign,
    Lifetime lifetime
)
{
    private const int JoinEpoch = 0,
        LeaveEpoch = -1;

    /// <summary>The first assignment is often not ready at the join, so the first heartbeats come sooner.</summary>
    private const int FirstIntervalMs = 50;

    private readonly TaskCompletionSource _joined = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Setbacks _setbacks = new(settings.Events, lifetime);
    private BrokerConnection? _coordinator;
    private int _epoch = JoinEpoch;
    private long _intervalMs;

    public Task Joined => _joined.Task;

    public async Task RunAsync()
    {
        try
        {
            while (!lifetime.Stopping.IsCancellationRequested)
            {
                var pauseMs = await BeatAsync().ConfigureAwait(false);
                await Task.Delay(pauseMs, lifetime.Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await LeaveAsync().ConfigureAwait(false);
        }
        finally
        {
            Disconnect();
        }
    }

    /// <returns>The milliseconds until the next heartbeat.</returns>
    private async Task<int> BeatAsync()
    {
        try
        {
            var answer = await SendAsync(_epoch, connecting: lifetime.Stopping).ConfigureAwait(false);
            if (answer.ErrorCode is ErrorCode.UnknownMemberId or ErrorCode.FencedMemberEpoch)
            {
                // Locks belong to the sessions with the leaders, so the jobs in hand outlast this.
                _epoch = JoinEpoch;
                return _setbacks.NextMs();
            }

            Require(answer, $"be a member of the group {settings.Group} for {string.Join(", ", settings.Topics)}");
            _intervalMs = _epoch == JoinEpoch ? FirstIntervalMs : _intervalMs * 2;
            _intervalMs = Math.Clamp(answer.HeartbeatIntervalMs, 1, _intervalMs);
            _epoch = answer.MemberEpoch;
            if (answer.Assignment is { TopicPartitions: var topics })
            {
                assign([.. topics.SelectMany(t => t.Partitions, (t, index) => new TopicIdPartition(t.TopicId, index))]);
            }

            _joined.TrySetResult();
            _setbacks.Reset();
            return (int)_intervalMs;
        }
        catch (IOException e)
        {
            // The lost answer may have had an assignment. A member that joins again is sent its whole one.
            _epoch = JoinEpoch;
            Disconnect();
            _setbacks.Report(e);
            return _setbacks.NextMs();
        }
        catch (OperationCanceledException) when (lifetime.Stopping.IsCancellationRequested)
        {
            Disconnect();
            return 0;
        }
    }

    // The second try is for a coordinator that has changed since the last heartbeat.
    private async Task LeaveAsync()
    {
        for (var tries = Joined.IsCompleted || _coordinator is not null ? 2 : 0; tries > 0; tries--)
        {
            try
            {
                var answer = await SendAsync(LeaveEpoch, connecting: lifetime.Aborted).ConfigureAwait(false);
                if (answer.ErrorCode != ErrorCode.UnknownMemberId)
                {
                    Require(answer, $"leave the group {settings.Group}");
                }

                return;
            }
            catch (Exception e) when (e is IOException or RefusedException or OperationCanceledException)
            {
                Disconnect();
                if (tries == 1 || e is not IOException)
                {
                    settings.Events.NotSignedOff(e.Message);
                    return;
                }
            }
        }
    }

    private static void Require(ShareGroupHeartbeatResponse answer, string action) =>
        RefusedException.ThrowIfError(answer.ErrorCode, action, answer.ErrorMessage);

    private async Task<ShareGroupHeartbeatResponse> SendAsync(int epoch, CancellationToken connecting)
    {
        if (_coordinator is null)
        {
            var address = await cluster.CoordinatorOfAsync(settings.Group, connecting).ConfigureAwait(false);
            _coordinator = await BrokerConnection
                .OpenAsync(address, settings.Connection, connecting)
                .ConfigureAwait(false);
        }

        var request = new ShareGroupHeartbeatRequest
        {
            GroupId = settings.Group,
            MemberId = settings.MemberId,
            MemberEpoch = epoch,
            SubscribedTopicNames = epoch == JoinEpoch ? [.. settings.Topics] : null,
        };
        return await _coordinator.AskAsync(request, lifetime.Aborted).ConfigureAwait(false);
    }

    private void Disconnect()
    {
        _coordinator?.Dispose();
        _coordinator = null;
    }
}
