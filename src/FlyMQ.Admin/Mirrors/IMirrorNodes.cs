using FlyMQ.Admin.Nodes;
using FlyMQ.Broker.Mirroring;
using FlyMQ.Coordination.Offsets;

namespace FlyMQ.Admin.Mirrors;

/// <summary>What the control of mirrors asks the nodes of its own cluster. One that is too slow or out of reach is missing.</summary>
internal interface IMirrorNodes
{
    /// <inheritdoc cref="MirrorReports.Of"/>
    Task<(List<NodeCopies> Answers, List<int> Missing)> CopiesAsync(string name, IReadOnlyList<string>? topics, bool readsLogs, CancellationToken cancellation);

    /// <summary>The groups that the nodes know. One may come in several parts.</summary>
    Task<(List<LocalGroup> Groups, List<int> Missing)> GroupsAsync(CancellationToken cancellation);

    /// <summary>Gives positions to the coordinator of their groups.</summary>
    /// <returns>Null if it is missing.</returns>
    Task<IReadOnlyList<MirroredCommit>?> CommitAsync(int node, IReadOnlyList<MirroredGroup> groups, CancellationToken cancellation);
}

internal sealed record NodeCopies(int Node, MirrorNodeReport? Mirror);

/// <param name="Members">0 in a part from a node that does not coordinate it.</param>
internal sealed record LocalGroup(string Id, int Members, IReadOnlyList<string> Topics);
