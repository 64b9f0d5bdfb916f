using System.Collections.Concurrent;
using FlyMQ.Metadata.Nodes;

namespace FlyMQ.Metadata.Raft.Voting;

/// <summary>
/// Sends the quorum's requests to one node, over at most so many connections. Safe to call from any thread.
/// </summary>
internal sealed class PeerClient(VoterParts parts, int nodeId, int connections) : IDisposable
{
    private readonly SemaphoreSlim _free = new(connections);
    private readonly ConcurrentStack<INodeConnection> _idle = new();
    private volatile bool _isDisposed;

    public int NodeId => nodeId;

    /// <exception cref="IOException">
    /// The node was not reached, refused the request, or did not answer in time.
    /// </exception>
    public async Task<TAnswer> AskAsync<TRequest, TAnswer>(
        NodeApi api,
        TRequest request,
        TimeSpan timeout,
        CancellationToken cancellation
    )
        where TRequest : IQuorumMessage<TRequest>
        where TAnswer : IQuorumMessage<TAnswer>
    {
        using var late = new CancellationTokenSource(timeout, parts.Time);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(cancellation, late.Token, parts.Ended);
        INodeConnection? connection = null;
        try
        {
            await _free.WaitAsync(wait.Token).ConfigureAwait(false);
            connection = _idle.TryPop(out var idle) ? idle : parts.Network.Connect(nodeId);
            var bytes = QuorumWire.Request(parts.ClusterId, request);
            var answer = await connection.AskAsync(api, bytes, wait.Token).ConfigureAwait(false);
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
        finally
        {
            if (connection is not null)
            {
                _idle.Push(connection);
                _free.Release();
            }

            if (_isDisposed)
            {
                Dispose();
            }
        }
    }

    public void Dispose()
    {
        _isDisposed = true;
        while (_idle.TryPop(out var connection))
        {
            connection.Dispose();
        }
    }
}
