using FlyMQ.Metadata;

namespace FlyMQ.Quorum.Raft;

/// <summary>The way in which this node gets entries committed: alone, as one of three voters, or through them.</summary>
internal interface IVoter : IAsyncDisposable
{
    int? LeaderId { get; }

    /// <summary>True once this process has been in step with the cluster.</summary>
    bool HasJoined => false;

    /// <inheritdoc cref="RaftMetadataQuorum.WaitsFor"/>
    string? WaitsFor => null;

    long Elections { get; }

    /// <summary>
    /// True from <see cref="NoteTimeout"/> until the image shows whatever has become of that proposal.
    /// </summary>
    bool IsBehind { get; }

    /// <summary>The last index that another voter is known to have; −1 where this node cannot know.</summary>
    long LastIndexOf(int nodeId);

    /// <summary>Completes when this node's image shows the command.</summary>
    /// <returns>Null if the proposal is refused because the node <see cref="IsBehind"/>.</returns>
    Task<CommandResult?> CommitAsync(Proposal proposal, CancellationToken cancellation);

    /// <summary>A proposal has ended without a known outcome.</summary>
    void NoteTimeout();

    /// <inheritdoc cref="IMetadataQuorum.StepDown"/>
    void StepDown() { }

    /// <inheritdoc cref="IMetadataQuorum.DescribeAsync"/>
    Task<QuorumStatus?> DescribeAsync(CancellationToken cancellation) => Task.FromResult<QuorumStatus?>(null);

    /// <inheritdoc cref="IMetadataQuorum.ReadBarrierAsync"/>
    Task ReadBarrierAsync(CancellationToken cancellation);
}
