using System.Buffers;
using FlyMQ.Base.Clocks;
using FlyMQ.Base.Jobs;
using FlyMQ.Metadata.Control;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Replication.Cluster;

/// <summary>Sends this node's heartbeats to every voter, itself included. Each has a loop, so that none delays another.</summary>
/// <param name="current">Makes the heartbeat of this moment.</param>
internal sealed class Heartbeats(
    int nodeId,
    IReadOnlyList<int> voters,
    INodeNetwork nodes,
    Controller own,
    Func<BrokerHeartbeat> current,
    Action<HeartbeatAnswer> answered,
    ControllerOptions options,
    TimeProvider time,
    ClusterEvents events
)
{
    /// <summary>After a failure the next attempt comes this many times sooner, because the voter counts the time.</summary>
    private const int RetriesPerInterval = 5;

    private readonly Dictionary<int, Signal> _due = voters.ToDictionary(id => id, _ => new Signal(time));
    private bool _hasWrongClock;

    private TimeSpan Interval => TimeSpan.FromMilliseconds(options.HeartbeatIntervalMs);

    public void Start(Job job)
    {
        foreach (var voter in voters)
        {
            job.Start($"heartbeat to node {voter}", ending =>
                voter == nodeId ? BeatHereAsync(ending) : BeatAsync(voter, ending)
            );
        }
    }

    /// <summary>Something has changed that the voters should know now. Any thread.</summary>
    public void SendNow()
    {
        foreach (var due in _due.Values)
        {
            due.Set();
        }
    }

    private async Task BeatHereAsync(CancellationToken ending)
    {
        while (true)
        {
            answered(own.OnHeartbeat(nodeId, current(), connection: null));
            await _due[nodeId].WaitAsync(time.UntilNextTick(Interval), ending).ConfigureAwait(false);
        }
    }

    private void OnAnswer(int peer, HeartbeatAnswer answer)
    {
        answered(answer);
        if (time is SteadyClock clock)
        {
            // An earlier release tells no time.
            var told = answer.Time ?? clock.ReadOwn();
            var isWrong = clock.Hear(peer, told);
            if (!Interlocked.Exchange(ref _hasWrongClock, isWrong) && isWrong)
            {
                events.WrongClock(
                    peer,
                    DateTimeOffset.FromUnixTimeMilliseconds(told.LatestMs).UtcDateTime.ToString("O")
                );
            }
        }
    }

    private async Task BeatAsync(int peer, CancellationToken ending)
    {
        using var connection = nodes.Connect(peer);
        var request = new ArrayBufferWriter<byte>();
        while (true)
        {
            var pause = Interval;
            request.ResetWrittenCount();
            current().Write(request);
            try
            {
                // No shorter, because giving up closes the connection, which the voter takes for the end of this process.
                using var timeout = new CancellationTokenSource(
                    TimeSpan.FromMilliseconds(options.SessionTimeoutMs),
                    time
                );
                using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, ending);
                var answer = await connection
                    .AskAsync(NodeApi.BrokerHeartbeat, request.WrittenMemory, givenUp.Token)
                    .ConfigureAwait(false);
                OnAnswer(peer, HeartbeatAnswer.Read(answer.Span));
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                events.NoHeartbeat(peer, e.Message);
                pause /= RetriesPerInterval;
            }

            await _due[peer].WaitAsync(time.UntilNextTick(pause), ending).ConfigureAwait(false);
        }
    }
}
