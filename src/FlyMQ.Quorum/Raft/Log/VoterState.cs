using System.Collections.Immutable;

namespace FlyMQ.Quorum.Raft.Log;

/// <summary>What a node has promised, and to which quorum.</summary>
/// <param name="Voters">The ids of all voters, in ascending order.</param>
internal sealed record VoterState(ImmutableArray<int> Voters)
{
    public const int Nobody = -1;

    public long Term { get; init; }

    public int VotedFor { get; init; } = Nobody;

    /// <summary>False in a new folder, which knows nothing of the promises that its node made earlier.</summary>
    public bool IsVoter { get; init; }

    /// <summary>Empty until the node has learned it.</summary>
    public Guid ClusterId { get; init; }

    /// <summary>The other two voters have yet to copy this log. The node neither votes nor appends until then.</summary>
    public bool IsSeed { get; init; }

    public bool IsAlone => Voters.Length == 1;

    /// <summary>All entries of this log are committed, and no other node has more.</summary>
    public bool HasAllMetadata => IsAlone || IsSeed;
}
