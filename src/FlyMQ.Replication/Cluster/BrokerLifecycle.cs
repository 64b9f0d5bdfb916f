using FlyMQ.Base.Clocks;
using FlyMQ.Base.Jobs;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Control;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Replication.Local;

namespace FlyMQ.Replication.Cluster;

/// <summary>
/// A broker's life in a cluster: it registers fenced, opens and checks its logs, is unfenced by the controller, and hands
/// over its leaderships before it stops. The broker calls these steps in this order.
/// </summary>
public sealed class BrokerLifecycle : IAsyncDisposable
{
    private const int LooksPerHeartbeat = 5;

    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    /// <summary>How long a new cluster waits for all its nodes, so that its first topics get all their replicas.</summary>
    private static readonly TimeSpan FormationWait = TimeSpan.FromSeconds(5);

    /// <summary>How long a stop waits for the quorum. The last nodes of a cluster that stops have none.</summary>
    private static readonly TimeSpan HandoverWait = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How long clients are still told that the leader has changed. If kafkajs only sees its connection close, it reads
    /// nothing of those partitions until its metadata expires.
    /// </summary>
    private static readonly TimeSpan Linger = TimeSpan.FromSeconds(2);

    private readonly int _nodeId;
    private readonly bool _isVoter;
    private readonly INodeNetwork _nodes;
    private readonly IMetadataQuorum _metadata;
    private readonly NodeCondition _condition;
    private readonly LocalPartitions _local;
    private readonly Replicas _replicas;
    private readonly ReplicationOptions _options;
    private readonly TimeProvider _time;
    private readonly ClusterEvents _events;
    private readonly Action<string> _failed;
    private readonly Job _job;
    private readonly Controller _controller;
    private readonly Heartbeats _heartbeats;
    private readonly MembershipAudit _membership;
    private IDisposable? _subscription;
    private long _epoch = -1;
    private volatile bool _isReady;

    public BrokerLifecycle(
        INodeNetwork nodes,
        IMetadataQuorum metadata,
        ConfigResolver configs,
        NodeCondition condition,
        LocalPartitions local,
        Replicas replicas,
        ReplicationOptions options,
        MembershipAudit membership,
        JobBoard jobs,
        ClusterEvents events,
        Action<string> failed
    )
    {
        var time = jobs.Time;
        (_nodeId, _nodes, _metadata, _condition, _local) = (configs.NodeId, nodes, metadata, condition, local);
        (_replicas, _options, _time, _events, _failed) = (replicas, options, time, events, failed);
        _job = jobs.NewVital("cluster");
        int[] voters = [.. metadata.Voters.Select(voter => voter.NodeId)];
        var state = new ControllerState(options.Controller, configs, Guid.NewGuid) { Voters = [.. voters] };
        _membership = membership;
        _controller = new Controller(_nodeId, metadata, state, options.Controller, time, events)
        {
            Proposing = membership.Expect,
        };
        _isVoter = voters.Contains(_nodeId);
        _heartbeats = new Heartbeats(
            _nodeId,
            voters,
            nodes,
            _controller,
            Heartbeat,
            condition.OnAnswer,
            options.Controller,
            time,
            events
        );
        nodes.Serve(NodeApi.BrokerHeartbeat, _controller.HandleAsync);
    }

    /// <summary>Ends all leaderships of this node's last process. Waits for a quorum as long as it takes.</summary>
    /// <exception cref="InvalidOperationException">The cluster does not take this broker.</exception>
    public async Task RegisterAsync(RegisterBroker command, CancellationToken cancellation)
    {
        command = command with { Address = _nodes.AddressOf(_nodeId) };
        _membership.Expect(command);
        if (_isVoter)
        {
            _job.Start("controller", _controller.RunAsync);
        }

        while (await _metadata.ProposeAsync(command, cancellation).ConfigureAwait(false) is var result)
        {
            if (result.IsOk)
            {
                _epoch = result.Value;
                break;
            }

            if (!result.Error.IsRetriable())
            {
                throw new InvalidOperationException(
                    $"The broker could not register as node {_nodeId}: {result.Message}"
                );
            }

            _events.RegistersAgain(result.Message);
            await Task.Delay(RetryPause, _time, cancellation).ConfigureAwait(false);
        }

        _subscription = _metadata.Subscribe(OnChange);
        _heartbeats.Start(_job);
        _job.Start("watch over this node", WatchAsync);
    }

    /// <summary>Called once the partitions are open. Returns when the controller has unfenced this broker.</summary>
    public async Task JoinAsync(CancellationToken cancellation)
    {
        await _replicas.StartAsync(_job, _epoch, _options.ScrubBytesPerSecond, cancellation).ConfigureAwait(false);
        _isReady = true;
        _heartbeats.SendNow();
        await UntilAsync(() => IsActive(_nodeId), cancellation).ConfigureAwait(false);
        var began = _time.GetTimestamp();
        await UntilAsync(
                () =>
                    _metadata.Image.PartitionCount > 0
                    || _nodes.Peers.All(IsActive)
                    || _time.GetElapsedTime(began) > FormationWait,
                cancellation
            )
            .ConfigureAwait(false);
    }

    /// <summary>Moves all leaderships to other nodes in one command, and leaves the in-sync sets.</summary>
    /// <param name="hasClients">Whether clients are connected.</param>
    public async Task LeaveAsync(Func<bool> hasClients, CancellationToken cancellation)
    {
        await _replicas
            .BeginLeavingAsync(_options.Controller.SessionTimeoutMs)
            .WaitAsync(cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        using var timeout = new CancellationTokenSource(HandoverWait, _time);
        using var givenUp = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellation);
        var hasLeft = false;
        var recording = Task.CompletedTask;
        try
        {
            var command = new ChangeBrokerState(
                Guid.NewGuid(),
                _nodeId,
                _epoch,
                Fenced: true,
                InControlledShutdown: true
            );
            var result = await _metadata.ProposeAsync(command, givenUp.Token).ConfigureAwait(false);
            hasLeft = result.IsOk;
            recording = result.ChangedMembership ? _membership.RecordShutdownAsync(_metadata.Image) : recording;
            var image = _metadata.Image;
            await _local.WaitForAsync(image.Version, givenUp.Token).ConfigureAwait(false);
            // If this node leads the quorum, the others would otherwise learn of their leaderships after an election.
            await UntilAsync(() => !hasLeft || !_isVoter || _controller.HaveAllApplied(image), givenUp.Token)
                .ConfigureAwait(false);
            var began = _time.GetTimestamp();
            await UntilAsync(() => !hasLeft || !hasClients() || _time.GetElapsedTime(began) > Linger, cancellation)
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (givenUp.IsCancellationRequested)
        {
            // The others fence this node when its connections close.
        }

        if (!hasLeft)
        {
            _events.NoHandover();
        }

        await recording.ConfigureAwait(false);
        await DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>May be called again.</summary>
    public ValueTask DisposeAsync()
    {
        Interlocked.Exchange(ref _subscription, null)?.Dispose();
        return _job.DisposeAsync();
    }

    private bool IsActive(int node) => _metadata.Image.BrokerOrNull(node) is { IsActive: true };

    private async Task UntilAsync(Func<bool> isDone, CancellationToken cancellation)
    {
        while (!isDone())
        {
            await Task.Delay(Poll, _time, cancellation).ConfigureAwait(false);
        }
    }

    private BrokerHeartbeat Heartbeat() => _condition.Heartbeat(_epoch, _metadata.Image.Version, _isReady);

    private async Task WatchAsync(CancellationToken ending)
    {
        var options = _options.Controller;
        var interval = TimeSpan.FromMilliseconds(options.HeartbeatIntervalMs / LooksPerHeartbeat);
        while (true)
        {
            await Task.Delay(_time.UntilNextTick(interval), _time, ending).ConfigureAwait(false);
            var hadLostContact = _condition.HasLostContact;
            if (_condition.Look(_metadata.Image.Version, (long)_time.GetElapsedTime(0).TotalMilliseconds))
            {
                _heartbeats.SendNow();
            }

            if (_condition.HasLostContact != hadLostContact)
            {
                (hadLostContact ? (Action)_events.RegainedContact : _events.LostContact)();
            }

            if (_condition.HasLostContact || hadLostContact)
            {
                _local.ReviewLeaderships(_condition.HasLostContact, options.SessionTimeoutMs);
            }
        }
    }

    private void LogUncleanElections(ClusterChange change)
    {
        foreach (var id in change.Topics)
        {
            if (change.Before.TopicOrNull(id) is { } before && change.After.TopicOrNull(id) is { } after)
            {
                foreach (var (index, (former, now)) in before.Partitions.Zip(after.Partitions).Index())
                {
                    if (now.UncleanEpoch != former.UncleanEpoch)
                    {
                        _events.ElectedUncleanly(after.Name, index, now.Leader);
                    }
                }
            }
        }
    }

    private void OnChange(ClusterChange change)
    {
        LogUncleanElections(change);
        // The first image may be from before the registration, whose version is the broker epoch.
        if (change.Brokers.Count == 0 || change.After.Version < _epoch)
        {
            return;
        }

        _membership.Look(change.After);
        _heartbeats.SendNow();
        if (change.After.BrokerOrNull(_nodeId) is var own && own?.Epoch != _epoch)
        {
            _failed(
                own is null ? $"Node {_nodeId} was unregistered." : $"Another process has registered as node {_nodeId}."
            );
        }

        foreach (var broker in change.Brokers.Select(change.After.BrokerOrNull).OfType<BrokerImage>())
        {
            Action<int>? log = (change.Before.BrokerOrNull(broker.Id), broker) switch
            {
                ({ Fenced: true }, { Fenced: false }) => _events.Unfenced,
                ({ Fenced: false }, { InControlledShutdown: true }) => _events.Left,
                ({ Fenced: false } before, { Fenced: true }) when before.Epoch == broker.Epoch => _events.Fenced,
                ({ IsDemoted: false }, { IsDemoted: true }) => _events.Demoted,
                ({ IsDemoted: true } before, { IsDemoted: false }) when before.Epoch == broker.Epoch =>
                    _events.Promoted,
                _ => null,
            };
            log?.Invoke(broker.Id);
        }
    }
}
