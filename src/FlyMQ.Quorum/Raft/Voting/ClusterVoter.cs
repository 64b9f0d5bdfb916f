using System.Net.Sockets;
using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>One of three voters.</summary>
internal sealed class ClusterVoter : IVoter
{
    private readonly VoterParts _parts;
    private readonly Proposer _proposer;
    private readonly Formation _formation;
    private readonly ImageComparison _comparison;
    private Task _joined = Task.CompletedTask;
    private Task _running = Task.CompletedTask;

    public ClusterVoter(VoterParts parts)
    {
        _parts = parts;
        Engine = new RaftEngine(parts);
        _proposer = new Proposer(parts, Engine);
        _formation = new Formation(parts, Engine, _proposer);
        _comparison = new ImageComparison(parts);
    }

    public RaftEngine Engine { get; }

    public bool HasJoined => Engine.HasJoined;

    public bool HasOldFolder => _formation.HasOldFolder;

    public string? WaitsFor => Engine.HasJoined ? null : _formation.WaitsFor;

    public int? LeaderId => Engine.LeaderId;

    public long Elections => Engine.Elections;

    public bool IsBehind => _proposer.IsBehind;

    /// <exception cref="ClusterFormationException">The address cannot be bound.</exception>
    public static SocketNodeNetwork Listen(
        RaftOptions options,
        NodeDirectory directory,
        TimeProvider time,
        ILoggerFactory loggers
    )
    {
        try
        {
            var logger = loggers.CreateLogger("FlyMQ.Nodes");
            return new SocketNodeNetwork(
                options.NodeId,
                options.Voters,
                options.Listen,
                options.Tls,
                time,
                logger,
                directory
            );
        }
        catch (SocketException error)
        {
            var advice =
                error.SocketErrorCode == SocketError.AddressAlreadyInUse && !options.IsObserver
                    ? $"Another process on this machine may have node.id {options.NodeId} too."
                    : "metadata.listen chooses another address.";
            throw new ClusterFormationException(
                $"Node {options.NodeId} cannot listen for the other nodes on {options.Listen}: {error.Message}. {advice}"
            );
        }
    }

    public async Task StartAsync()
    {
        await Engine.StartAsync(CancellationToken.None).ConfigureAwait(false);
        new MetadataFeed(_parts, Engine).Start();
        _joined = _formation.RunAsync();
        _running = Task.WhenAll(RunAsync(), WatchAsync());
    }

    public long LastIndexOf(int nodeId) =>
        LeaderId == _parts.Options.NodeId ? Engine.Progress.Of(nodeId).LastIndex : -1;

    public Task<CommandResult?> CommitAsync(Proposal proposal, CancellationToken cancellation) =>
        _proposer.ProposeAsync(proposal, cancellation);

    public void NoteTimeout() => _proposer.NoteTimeout();

    public void StepDown() => Engine.Watch.StepDown();

    public async Task<QuorumStatus?> DescribeAsync(CancellationToken cancellation) =>
        LeaderId == _parts.Options.NodeId
            ? Engine.Progress.Status()
            : await _proposer.AskForStatusAsync(cancellation).ConfigureAwait(false);

    public async Task ReadBarrierAsync(CancellationToken cancellation)
    {
        await _joined.WaitAsync(cancellation).ConfigureAwait(false);
        await _proposer.BarrierAsync().WaitAsync(cancellation).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        await _running.ConfigureAwait(false);
        await Engine.DisposeAsync().ConfigureAwait(false);
        _proposer.Dispose();
    }

    private async Task RunAsync()
    {
        using var subscription = _parts.Applier.Subscribe(KeepClusterId);
        try
        {
            await _joined.ConfigureAwait(false);
            await _comparison.RunAsync().ConfigureAwait(false);
        }
        catch (Exception error) when (error is ClusterFormationException || _parts.Ended.IsCancellationRequested)
        {
            // Whoever waits for a read barrier is told.
        }
        catch (Exception error)
        {
            _parts.Fatal("this node cannot take part in the quorum", error);
        }
    }

    private async Task WatchAsync()
    {
        try
        {
            await Engine.Watch.RunAsync().ConfigureAwait(false);
        }
        catch (Exception error)
        {
            _parts.Fatal("this node cannot watch its part in the quorum", error);
        }
    }

    // A start needs the id before it has applied anything. The writer reports a failure itself.
    private void KeepClusterId(ClusterChange change)
    {
        var id = change.After.ClusterId;
        if (id != Guid.Empty && _parts.Log.State.ClusterId == Guid.Empty)
        {
            _ = _parts.Log.ChangeStateAsync(state => state with { ClusterId = id });
        }
    }
}
