using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;

namespace FlyMQ.Metadata;

/// <summary>
/// A quorum of one without a log: the same state machine and the same encoding, nothing on disk. For tests and simulations. Subscribers are
/// called on the proposer's thread, before the proposal is answered.
/// </summary>
public sealed class InMemoryMetadataQuorum(int nodeId = 0) : IMetadataQuorum
{
    private readonly Lock _writer = new();
    private readonly List<Subscription> _subscriptions = [];
    private ClusterImage _image = ClusterImage.Empty;
    private MetadataCommand? _delayed;
    private long _index;

    public ClusterImage Image => Volatile.Read(ref _image);

    public ImageLimits Limits { get; init; } = ImageLimits.Plenty;

    public bool HasPendingCommands => Volatile.Read(ref _delayed) is not null;

    /// <summary>The answer to all proposals while it is set. They change nothing then.</summary>
    public CommandResult? Refusal { get; set; }

    public long Term => 1;

    public long CommitIndex => Interlocked.Read(ref _index);

    public int? LeaderId => nodeId;

    public long ElectionsTotal => 1;

    public ImmutableArray<QuorumVoter> Voters => [new QuorumVoter(nodeId, CommitIndex, Address: null)];

    /// <summary>Keeps a command pending until the next one is proposed or somebody waits for it, like a command whose client has stopped waiting.</summary>
    public void Delay(MetadataCommand command) => Volatile.Write(ref _delayed, command);

    public ValueTask<CommandResult> ProposeAsync(MetadataCommand command, CancellationToken cancellation = default)
    {
        // Through the encoding, as every real command goes.
        if ((CommandCodec.TryEncode(command, Limits, out var bytes) ?? Refusal) is { } refusal)
        {
            return ValueTask.FromResult(refusal);
        }

        lock (_writer)
        {
            ApplyDelayed();
            return ValueTask.FromResult(Apply(CommandCodec.Decode(bytes)));
        }
    }

    public ValueTask<CommandResult> WaitForPendingAsync(CancellationToken cancellation = default)
    {
        lock (_writer)
        {
            ApplyDelayed();
            return ValueTask.FromResult(CommandResult.Ok);
        }
    }

    public ValueTask ReadBarrierAsync(CancellationToken cancellation = default) => ValueTask.CompletedTask;

    public IDisposable Subscribe(Action<ClusterChange> subscriber)
    {
        var subscription = new Subscription(this, subscriber);
        lock (_writer)
        {
            _subscriptions.Add(subscription);
            subscriber(ClusterChange.FromEmpty(_image));
        }

        return subscription;
    }

    private void ApplyDelayed()
    {
        if (_delayed is { } delayed)
        {
            Apply(delayed);
            Volatile.Write(ref _delayed, null);
        }
    }

    private CommandResult Apply(MetadataCommand command)
    {
        var (change, result) = MetadataStateMachine.Step(_image, command);
        Volatile.Write(ref _image, change.After);
        Interlocked.Increment(ref _index);
        foreach (var subscription in _subscriptions.ToArray())
        {
            subscription.Call(change);
        }

        return result;
    }

    private sealed record Subscription(InMemoryMetadataQuorum Quorum, Action<ClusterChange> Call) : IDisposable
    {
        public void Dispose()
        {
            lock (Quorum._writer)
            {
                Quorum._subscriptions.Remove(this);
            }
        }
    }
}
