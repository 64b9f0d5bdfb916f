namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>A node has received a request, and has not acted on it.</summary>
/// <param name="reason">Reads well after "Node 2:".</param>
internal sealed class QuorumRefusedException(string reason) : IOException(reason);
