using System.Buffers;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Control;
using FlyMQ.Replication.Cluster;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>Stands for <c>Controller</c>, <c>Heartbeats</c> and the watch of <c>BrokerLifecycle</c>.</summary>
internal sealed class ControlLoops(BrokerProcess process)
{
    private const int TickMs = 100;

    private readonly World _world = process.World;
    private readonly SimulatedCluster _cluster = process.Cluster;
    private readonly ControllerOptions _options = process.Cluster.Settings.Controller;
    private readonly ControllerState _state = new(
        process.Cluster.Settings.Controller,
        process.Configs,
        process.World.NewId
    );
    private int _urges;
    private bool _isProposing;

    public NodeCondition Condition => field ??= new(process.Logs.Store, _options, () => process.Logs.ProbeMs);

    public bool HaveAllApplied(ClusterImage image) => _state.HaveAllApplied(image);

    public void BeatNow() => _urges++;

    public void StartHeartbeats()
    {
        foreach (var voter in _cluster.Nodes)
        {
            process.Start(voter == process.Node ? BeatHere() : Beat(voter));
        }

        if (_cluster.Settings.StepsAside)
        {
            process.Start(Watch());
        }
    }

    public IEnumerable<Wait> Decide()
    {
        var isController = false;
        while (true)
        {
            yield return Wait.For(TickMs);
            // A node that is cut off goes on believing what it knew.
            isController =
                _cluster.Quorum.Feeds(process.Machine) || process.Node.DiskHangs
                    ? _cluster.Quorum.Leader == process.Node
                    : isController;
            _state.Voters = _cluster.Quorum.NeedsMajority ? [.. _cluster.Nodes.Select(node => node.Id)] : [];
            var commands = _state.Tick(
                process.Image,
                isController && _cluster.RunsController,
                !_isProposing,
                _world.NowMs
            );
            if (_state.IsUnfit && _cluster.RunsController)
            {
                _cluster.Quorum.StepDown(process.Node);
            }

            if (commands.Count > 0)
            {
                _isProposing = true;
                process.Start(Propose(commands));
            }
        }
    }

    private IEnumerable<Wait> Propose(List<MetadataCommand> commands)
    {
        var pauseMs = 0;
        foreach (var wait in process.Propose(commands, () => pauseMs = _options.HeartbeatIntervalMs))
        {
            yield return wait;
        }

        yield return Wait.For(pauseMs);
        _isProposing = false;
    }

    private BrokerHeartbeat Current()
    {
        var bytes = new ArrayBufferWriter<byte>(64);
        Condition.Heartbeat(process.BrokerEpoch, process.Image.Version, process.IsReady).Write(bytes);
        return BrokerHeartbeat.Read(bytes.WrittenSpan);
    }

    private HeartbeatAnswer Answer() =>
        new(!_cluster.Quorum.KnowsLeader(process.Machine), process.Image.Version, process.Clock.ReadOwn());

    private IEnumerable<Wait> Watch()
    {
        while (true)
        {
            yield return Wait.For(TickMs);
            if (Condition.Look(process.Image.Version, _world.NowMs))
            {
                BeatNow();
            }

            foreach (var partition in process.Local.Open)
            {
                if (
                    partition?.Leader is { } leader
                    && leader.Review(Condition.HasLostContact, _options.SessionTimeoutMs)
                )
                {
                    _world.Count(Happening.Suspension);
                    var what = leader.IsSuspended ? "suspends" : "resumes";
                    _world.Tell($"Node {process.Machine} {what} partition {partition.Id.Partition}.");
                }
            }
        }
    }

    private IEnumerable<Wait> BeatHere()
    {
        while (true)
        {
            var urges = _urges;
            _state.OnHeartbeat(process.Machine, Current(), connection: null, _world.NowMs);
            Condition.OnAnswer(Answer());
            yield return Wait.Until(() => _urges > urges, _options.HeartbeatIntervalMs);
        }
    }

    private IEnumerable<Wait> Beat(Node voter)
    {
        Connection? open = null;
        while (true)
        {
            var connection = open ??= new Connection(
                _cluster.Network,
                process,
                voter,
                Traffic.Heartbeat,
                Traffic.Heartbeat
            );
            var (urges, heartbeat, isAnswered) = (_urges, Current(), false);
            connection.Ask(() =>
            {
                connection.Server.Control.Hear(connection, heartbeat);
                var answer = connection.Server.Control.Answer();
                connection.Answer(() =>
                {
                    isAnswered = true;
                    Condition.OnAnswer(answer);
                    _ = process.Clock.Hear(voter.Id, answer.Time!.Value);
                });
            });
            yield return Wait.Until(() => isAnswered || connection.IsReset, _options.SessionTimeoutMs);
            if (!isAnswered)
            {
                connection.Close();
                open = null;
            }

            yield return Wait.Until(() => _urges > urges, _options.HeartbeatIntervalMs / (isAnswered ? 1 : 3));
        }
    }

    private void Hear(Connection connection, BrokerHeartbeat heartbeat)
    {
        var broker = connection.Client.Machine;
        _state.OnHeartbeat(broker, heartbeat, connection, _world.NowMs);
        connection.Closed ??= () => _state.OnClosed(broker, connection, _world.NowMs);
    }
}
