using FlyMQ.Coordination.Offsets;
using FlyMQ.Mirroring.Groups;

namespace FlyMQ.Mirroring.Control;

/// <summary>What the control of mirrors asks the nodes of its own cluster. One that is too slow or out of reach is missing.</summary>
public interface IMirrorNodes
{
    /// <inheritdoc cref="MirrorReports.Of"/>
    Task<(List<NodeCopies> Answers, List<int> Missing)> CopiesAsync(
        string name,
        IReadOnlyList<string>? topics,
        bool readsLogs,
        CancellationToken cancellation
    );

    /// <summary>The groups that the nodes know. One may come in several parts.</summary>
    Task<(List<LocalGroup> Groups, List<int> Missing)> GroupsAsync(CancellationToken cancellation);

    /// <summary>Gives positions to the coordinator of their groups.</summary>
    /// <returns>Null if it is missing.</returns>
    Task<IReadOnlyList<MirroredCommit>?> CommitAsync(
        int node,
        IReadOnlyList<MirroredGroup> groups,
        CancellationToken cancellation
    );
}

public sealed record NodeCopies(int Node, MirrorNodeReport? Mirror);

/// <param name="Members">0 in a part from a node that does not coordinate it.</param>
public sealed record LocalGroup(string Id, int Members, IReadOnlyList<string> Topics);
