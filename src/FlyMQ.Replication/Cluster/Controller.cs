using System.Buffers;
using System.Runtime.CompilerServices;
using FlyMQ.Base.Clocks;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Control;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Replication.Cluster;

/// <summary>Gives <see cref="ControllerState"/> heartbeats and a clock, and proposes what it decides. Its lock guards that state.</summary>
internal sealed class Controller(
    int nodeId,
    IMetadataQuorum metadata,
    ControllerState state,
    ControllerOptions options,
    TimeProvider time,
    ClusterEvents events
)
{
    private const int TicksPerHeartbeat = 10;

    private readonly Lock _gate = new();
    private readonly ConditionalWeakTable<INodePeer, object> _watched = [];

    /// <summary>Told of each command before it is proposed.</summary>
    public Action<MetadataCommand>? Proposing { get; init; }

    private long NowMs => (long)time.GetElapsedTime(0).TotalMilliseconds;

    public ValueTask HandleAsync(INodePeer peer, ReadOnlyMemory<byte> request, IBufferWriter<byte> answer)
    {
        OnHeartbeat(peer.NodeId, BrokerHeartbeat.Read(request.Span), peer).Write(answer);
        if (_watched.TryAdd(peer, this))
        {
            peer.Closed.Register(() =>
            {
                lock (_gate)
                {
                    state.OnClosed(peer.NodeId, peer, NowMs);
                }
            });
        }

        return ValueTask.CompletedTask;
    }

    public HeartbeatAnswer OnHeartbeat(int broker, in BrokerHeartbeat heartbeat, INodePeer? connection)
    {
        lock (_gate)
        {
            state.OnHeartbeat(broker, heartbeat, connection, NowMs);
        }

        var own = (time as SteadyClock)?.ReadOwn();
        return new HeartbeatAnswer(LacksQuorum: metadata.LeaderId is null, metadata.Image.Version, own);
    }

    /// <inheritdoc cref="ControllerState.HaveAllApplied"/>
    public bool HaveAllApplied(ClusterImage image)
    {
        lock (_gate)
        {
            return state.HaveAllApplied(image);
        }
    }

    public async Task RunAsync(CancellationToken ending)
    {
        var interval = TimeSpan.FromMilliseconds(Math.Max(1, options.HeartbeatIntervalMs / TicksPerHeartbeat));
        var proposing = Task.CompletedTask;
        while (true)
        {
            // Another voter only keeps the sessions.
            var pause = time.UntilNextTick(metadata.LeaderId == nodeId ? interval : 2 * interval);
            await Task.Delay(pause, time, ending).ConfigureAwait(false);
            var mayPropose = proposing.IsCompleted;
            List<MetadataCommand> commands;
            lock (_gate)
            {
                commands = state.Tick(metadata.Image, metadata.LeaderId == nodeId, mayPropose, NowMs);
            }

            if (state.IsUnfit)
            {
                metadata.StepDown();
            }

            if (mayPropose)
            {
                await proposing.ConfigureAwait(false);
                proposing = commands.Count == 0 ? Task.CompletedTask : ProposeAsync(commands, ending);
            }
        }
    }

    private async Task ProposeAsync(List<MetadataCommand> commands, CancellationToken ending)
    {
        foreach (var command in commands)
        {
            if (command is ElectLeaders { Unclean: true } unclean)
            {
                events.UncleanElection(unclean.Partitions.Length);
            }
            else if (command is ElectLeaders preferred)
            {
                events.PreferredElection(preferred.Partitions.Length);
            }
            else if (command is ReplaceLeaders replaced)
            {
                events.ReplacesLeaders(replaced.Partitions.Length);
            }

            Proposing?.Invoke(command);
            var result = await metadata.ProposeAsync(command, ending).ConfigureAwait(false);
            if (!result.IsOk)
            {
                // The next tick decides anew. A refusal may come at once, and again and again.
                events.NotCommitted(result.Message ?? result.Error.ToString());
                await Task.Delay(TimeSpan.FromMilliseconds(options.HeartbeatIntervalMs), time, ending)
                    .ConfigureAwait(false);
                return;
            }
        }
    }
}
