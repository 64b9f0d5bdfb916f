using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Control;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>Stands for <c>Controller</c> and <c>Heartbeats</c>.</summary>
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

    public bool HaveAllApplied(ClusterImage image) => _state.HaveAllApplied(image);

    public void BeatNow() => _urges++;

    public void StartHeartbeats()
    {
        foreach (var voter in _cluster.Nodes)
        {
            process.Start(voter == process.Node ? BeatHere() : Beat(voter));
        }
    }

    public IEnumerable<Wait> Decide()
    {
        var isController = false;
        while (true)
        {
            yield return Wait.For(TickMs);
            // A node that is cut off goes on believing what it knew.
            isController = _cluster.Quorum.Feeds(process.Machine)
                ? _cluster.Quorum.Leader == process.Node
                : isController;
            var commands = _state.Tick(
                process.Image,
                isController && _cluster.RunsController,
                !_isProposing,
                _world.NowMs
            );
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

    private BrokerHeartbeat Current() =>
        new(
            process.BrokerEpoch,
            process.Image.Version,
            process.Logs.Store.Failure is not null ? BrokerCondition.Failed
                : !process.IsReady ? BrokerCondition.Starting
                : process.Logs.Store.IsFull ? BrokerCondition.DiskFull
                : BrokerCondition.Ready
        );

    private IEnumerable<Wait> BeatHere()
    {
        while (true)
        {
            var urges = _urges;
            _state.OnHeartbeat(process.Machine, Current(), connection: null, _world.NowMs);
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
                connection.Answer(() => isAnswered = true);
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
