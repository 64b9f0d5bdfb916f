namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// Sends requests to one node, many at a time, so a request that waits there delays no other. It connects when
/// needed. Safe to call from any thread.
/// </summary>
internal interface IMultiplexedConnection : IDisposable
{
    /// <summary>A cancellation reaches the request's handler, and leaves the other requests alone.</summary>
    /// <returns>The answer, which belongs to the caller.</returns>
    /// <exception cref="IOException">The node was not reached, or did not answer. It may have acted.</exception>
    Task<ReadOnlyMemory<byte>> AskAsync(NodeApi api, ReadOnlyMemory<byte> request, CancellationToken cancellation);
}
