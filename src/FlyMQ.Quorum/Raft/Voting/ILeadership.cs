namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>What a node knows of the quorum's leader.</summary>
internal interface ILeadership
{
    /// <summary>The node to give a proposal to. It may have lost the lead.</summary>
    int? PresumedLeader { get; }

    /// <summary>Cancelled at the next change of the leader or of its term.</summary>
    CancellationToken LeaderChange { get; }

    /// <summary>Appends a proposal if this node leads, and waits until it is applied here.</summary>
    Task<ProposeAnswer> LeadAsync(Proposal proposal, CancellationToken cancellation);
}
