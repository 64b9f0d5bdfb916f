using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Follower;
using FlyMQ.Partitions.Leader;
using FlyMQ.Partitions.Replication;
using FlyMQ.Replication;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>Stands for <c>ReplicaFetchers</c> and <c>ReplicaFetchServer</c>.</summary>
internal sealed class FetchLoops(BrokerProcess process)
{
    public const int LongestWaitMs = 100;

    private const int FlushWaitMs = 500;
    private const int RetryMs = 50;
    private const int ConnectMs = 200;
    private const int AnswerTimeoutMs = 2000;

    private readonly World _world = process.World;
    private readonly SimulatedCluster _cluster = process.Cluster;
    private readonly Dictionary<Connection, Served> _served = [];

    private (Node Leader, ReplicaFetcher Fetcher)[] Fetchers =>
        field ??= [
            .. _cluster
                .Nodes.Where(node => node != process.Node)
                .Select(node => (node, new ReplicaFetcher(process.Logs.Store, process.Local.Discard))),
        ];

    private bool ReportsBeforeFlush => _cluster.Settings.Fault == PlantedFault.ReportsBeforeFlush;

    public void Start()
    {
        foreach (var (leader, fetcher) in Fetchers)
        {
            process.Start(Fetch(leader, fetcher));
        }
    }

    public void OnAssigned(Partition partition, int leader)
    {
        foreach (var (node, fetcher) in Fetchers)
        {
            if (node.Id == leader)
            {
                fetcher.Follow(partition, partition.View.LeaderEpoch);
            }
            else
            {
                fetcher.Forget(partition.Id);
            }
        }
    }

    private byte[] WithPlantedFault(ReadOnlySpan<byte> request)
    {
        var changed = new ArrayBufferWriter<byte>();
        changed.Write(request[..ReplicaFetchHead.Size]);
        for (var rest = request[ReplicaFetchHead.Size..]; !rest.IsEmpty; rest = rest[ReplicaPosition.Size..])
        {
            var position = ReplicaPosition.Read(rest);
            position = _cluster.Settings.Fault switch
            {
                PlantedFault.ReportsBeforeFlush => position with { Flushed = position.End },
                PlantedFault.EmptyFollowerAwaitsRelease
                    when position is { End.Value: 0, State: FollowerState.Fetching }
                        && _cluster.Ledgers[position.Id.Partition].RestoredEnd.Value > 0 => position with
                {
                    State = FollowerState.Broken,
                },
                _ => position,
            };
            position.Write(changed);
        }

        return changed.WrittenSpan.ToArray();
    }

    // The batches here are small.
    private FetchAttempts NewAttempts() => new(_cluster.Settings.Controller) { LargeAnswerBytes = 1024 };

    private IEnumerable<Wait> Fetch(Node leader, ReplicaFetcher fetcher)
    {
        var writer = new ArrayBufferWriter<byte>();
        var attempts = NewAttempts();
        Connection? open = null;
        Wait? unawaited = null;
        while (true)
        {
            if (_cluster.Settings.StepsAside && !fetcher.HasPartitions && !attempts.IsUnreachable)
            {
                open?.Close();
                open = null;
                fetcher.ResetSession();
                yield return Wait.Until(() => fetcher.HasPartitions);
                attempts = NewAttempts();
            }

            var connection = open ??= new Connection(
                _cluster.Network,
                process,
                leader,
                Traffic.Fetch,
                Traffic.FetchAnswer
            );
            writer.ResetWrittenCount();
            fetcher.Halvings = attempts.Halvings;
            fetcher.WriteFetch(writer, process.BrokerEpoch);
            var (askedAtMs, silenceMs) = (
                _world.NowMs,
                _cluster.Settings.StepsAside ? attempts.SilenceMs : AnswerTimeoutMs
            );
            var request = WithPlantedFault(writer.WrittenSpan);
            byte[]? answer = null;
            connection.Ask(() => connection.Server.Fetches.Serve(connection, request, bytes => answer = bytes));
            yield return Wait.Until(() => answer is not null || connection.IsReset, silenceMs);
            if (answer is null)
            {
                attempts.OnFailure(askedAtMs, _world.NowMs);
                process.Control.Condition.OnFetch(leader.Id, !(attempts.IsUnreachable && _cluster.Settings.StepsAside));
                connection.Close();
                open = null;
                fetcher.ResetSession();
                yield return Wait.For(ConnectMs);
                continue;
            }

            attempts.OnAnswer(answer.Length, askedAtMs, _world.NowMs);
            process.Control.Condition.OnFetch(leader.Id, isAnswered: true);
            while (answer.Length > 0 && _cluster.HoldsAnswer?.Invoke(process.Node, ReplicaAnswer.Read(answer)) == true)
            {
                yield return Wait.For(RetryMs);
            }

            var (appended, _, _) = process.Logs.Store.Progress;
            var mayGoOn = fetcher.Apply(answer);
            fetcher.IsEarly = mayGoOn && attempts.FetchesEarly;
            // The fetcher's own wait would go on in the thread pool.
            var hasAppended = process.Logs.Store.Progress is var (now, _, _) && now > appended && !ReportsBeforeFlush;
            var flush = hasAppended ? process.Logs.Flushed(FlushWaitMs) : (Wait?)null;
            (var awaited, unawaited) = fetcher.IsEarly ? (unawaited, flush) : (flush ?? unawaited, null);
            if (awaited is { } wait)
            {
                yield return wait;
            }

            if (!mayGoOn)
            {
                yield return Wait.For(RetryMs);
            }
        }
    }

    private void Serve(Connection connection, byte[] request, Action<byte[]> receive)
    {
        if (process.BrokerEpoch < 0)
        {
            connection.Shut();
            return;
        }

        if (!_served.TryGetValue(connection, out var served))
        {
            _served[connection] = served = new Served(connection.Client.Machine, process);
            connection.Closed = served.Exit;
        }

        served.Holders++;
        process.Start(Answer(connection, served, request, receive));
    }

    private IEnumerable<Wait> Answer(Connection connection, Served served, byte[] request, Action<byte[]> receive)
    {
        var (session, answer, endMs) = (served.Session, served.Answer, _world.NowMs + LongestWaitMs);
        answer.ResetWrittenCount();
        session.IsDemoted = process.Image.BrokerOrNull(connection.Client.Machine) is { IsDemoted: true };
        if (session.Begin(request, answer))
        {
            while (
                !session.Collect(answer, IsActive(connection.Client.Machine, session.BrokerEpoch))
                && _world.NowMs < endMs
            )
            {
                yield return Wait.Until(() => served.IsWoken, endMs - _world.NowMs);
                served.IsWoken = false;
            }
        }

        served.Exit();
        var bytes = answer.WrittenSpan.ToArray();
        connection.Answer(() => receive(bytes));
    }

    private bool IsActive(int node, long epoch) =>
        process.Image.BrokerOrNull(node) is { IsActive: true } broker && broker.Epoch == epoch;

    /// <summary>The open connection and a running fetch each hold the session. The last to end disposes it.</summary>
    private sealed class Served
    {
        public Served(int replica, BrokerProcess process) =>
            Session = new ReplicaSession(replica, process.Local.Partitions, () => IsWoken = true)
            {
                NowMs = () => process.World.NowMs,
            };

        public ReplicaSession Session { get; }

        public ArrayBufferWriter<byte> Answer { get; } = new();

        public bool IsWoken { get; set; }

        public int Holders { get; set; } = 1;

        public void Exit()
        {
            if (--Holders == 0)
            {
                Session.Dispose();
            }
        }
    }
}
