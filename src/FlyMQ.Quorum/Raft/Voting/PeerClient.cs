using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// Sends the quorum's requests to one node, over at most so many connections. Safe to call from any thread.
/// </summary>
internal sealed class PeerClient(VoterParts parts, int nodeId, int connections) : IDisposable
{
    private readonly NodeConnectionPool _pool = new(parts.Network, nodeId, connections);

    public int NodeId => nodeId;

    /// <param name="timeout">
    /// For a request by which a node catches up, the longest silence. For any other, the time for the whole call.
    /// </param>
    /// <exception cref="IOException">
    /// The node was not reached, refused the request, or did not answer in time.
    /// </exception>
    public async Task<TAnswer> AskAsync<TRequest, TAnswer>(
        NodeApi api,
        TRequest request,
        TimeSpan timeout,
        CancellationToken cancellation
    )
        where TRequest : INodeMessage<TRequest>
        where TAnswer : INodeMessage<TAnswer>
    {
        using var late = new CancellationTokenSource(timeout, parts.Time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation, parts.Ended);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(ended.Token, late.Token);
        try
        {
            using var lease = await _pool.RentAsync(wait.Token).ConfigureAwait(false);
            var bytes = QuorumWire.Request(parts.ClusterId, request);
            var answer = IsCatchUp(api)
                ? await lease.Connection.AskAsync(api, bytes, silence: timeout, ended.Token).ConfigureAwait(false)
                : await lease.Connection.AskAsync(api, bytes, wait.Token).ConfigureAwait(false);
            // The answer arrives on a thread that may poll the sockets of clients.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return QuorumWire.ReadAnswer<TAnswer>(answer.Span);
        }
        catch (NodeMismatchException mismatch) when (mismatch.IsReplaced && api != NodeApi.Standing)
        {
            parts.Fatal("this process has no place in the cluster", mismatch);
            throw;
        }
        catch (OperationCanceledException)
        {
            // The engine recognises a cancellation by its token.
            cancellation.ThrowIfCancellationRequested();
            throw new IOException($"no answer within {timeout.TotalMilliseconds:0} ms");
        }
    }

    public void Dispose() => _pool.Dispose();

    // These may be large. With a limit on the whole call, a slow link would fail the same request for ever.
    private static bool IsCatchUp(NodeApi api) =>
        api is NodeApi.AppendEntries or NodeApi.SnapshotChunk or NodeApi.FollowMetadata or NodeApi.CopyImage;
}
