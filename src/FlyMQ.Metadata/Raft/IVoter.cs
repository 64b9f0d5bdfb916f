namespace FlyMQ.Metadata.Raft;

/// <summary>The way in which this node gets entries committed: alone, or with a majority of three.</summary>
internal interface IVoter : IAsyncDisposable
{
    int? LeaderId { get; }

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

    /// <inheritdoc cref="IMetadataQuorum.ReadBarrierAsync"/>
    Task ReadBarrierAsync(CancellationToken cancellation);
}
