using System.Buffers;
using FlyMQ.Broker.Transactions;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;

namespace FlyMQ.ShareGroups.Leaders;

/// <summary>Has the leader of a partition answer one kind of request, be it this node or another. Any thread.</summary>
internal sealed class LeaderCalls<TRequest, TAnswer> : IDisposable
    where TRequest : INodeMessage<TRequest>
    where TAnswer : class, INodeMessage<TAnswer>
{
    private readonly ShareParts _parts;
    private readonly Func<TRequest, CancellationToken, ValueTask<TAnswer>> _serve;
    private readonly NodeCalls _calls;

    /// <param name="timeout">For another node's answer.</param>
    /// <param name="serve">Answers on this node.</param>
    public LeaderCalls(
        ShareParts parts,
        NodeApi api,
        TimeSpan timeout,
        Func<TRequest, CancellationToken, ValueTask<TAnswer>> serve
    )
    {
        _parts = parts;
        _serve = serve;
        _calls = new NodeCalls(parts.Nodes, api, parts.Time, parts.Events.NoAnswer) { Timeout = timeout };
        parts.Nodes?.Serve(api, HandleAsync);
    }

    public int LeaderOf(TopicIdPartition partition) =>
        _parts.Metadata.Image.TopicOrNull(partition.TopicId)?.PartitionOrNull(partition.Partition)?.Leader
        ?? PartitionImage.NoLeader;

    /// <returns>Null if the node did not answer. It may have acted on the request.</returns>
    public async ValueTask<TAnswer?> AskAsync(int node, TRequest request, CancellationToken abandoned)
    {
        if (node == _parts.NodeId)
        {
            return await _serve(request, abandoned).ConfigureAwait(false);
        }

        var answer = await _calls.AskAsync(node, Encode(request).ToArray(), abandoned).ConfigureAwait(false);
        return answer is null ? null : Decode<TAnswer>(answer);
    }

    public void Dispose() => _calls.Dispose();

    private static ReadOnlyMemory<byte> Encode<T>(INodeMessage<T> message)
    {
        var writer = new MetadataWriter();
        message.Write(writer);
        return writer.Written;
    }

    private static T Decode<T>(ReadOnlySpan<byte> bytes)
        where T : INodeMessage<T>
    {
        var reader = new MetadataReader(bytes);
        return T.Read(ref reader);
    }

    private async ValueTask HandleAsync(INodePeer peer, ReadOnlyMemory<byte> request, IBufferWriter<byte> answer)
    {
        var served = await _serve(Decode<TRequest>(request.Span), peer.Closed).ConfigureAwait(false);
        answer.Write(Encode(served).Span);
    }
}
