using System.Buffers;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// The envelope of the quorum's messages. A request begins with its sender's cluster id. An answer begins with the
/// reason for a refusal, or with no text.
/// </summary>
internal static class QuorumWire
{
    public static ReadOnlyMemory<byte> Request<T>(Guid clusterId, T request)
        where T : INodeMessage<T>
    {
        var writer = new MetadataWriter();
        writer.Uuid(clusterId);
        request.Write(writer);
        return writer.Written;
    }

    public static (Guid ClusterId, T Request) ReadRequest<T>(ReadOnlySpan<byte> bytes)
        where T : INodeMessage<T>
    {
        var reader = new MetadataReader(bytes);
        return (reader.Uuid(), T.Read(ref reader));
    }

    /// <exception cref="QuorumRefusedException">The node has refused the request.</exception>
    public static T ReadAnswer<T>(ReadOnlySpan<byte> bytes)
        where T : INodeMessage<T>
    {
        var reader = new MetadataReader(bytes);
        return reader.TextOrNull() is { } refusal ? throw new QuorumRefusedException(refusal) : T.Read(ref reader);
    }

    /// <summary>Answers an API. The handler gets the whole request, and is never cancelled half way.</summary>
    /// <param name="handle">Refuses by throwing a <see cref="QuorumRefusedException"/>.</param>
    public static void Serve<TRequest, TAnswer>(
        VoterParts parts,
        NodeApi api,
        Func<INodePeer, TRequest, ValueTask<TAnswer>> handle
    )
        where TRequest : INodeMessage<TRequest>
        where TAnswer : INodeMessage<TAnswer>
    {
        parts.Network.Serve(api, AnswerAsync);

        async ValueTask AnswerAsync(INodePeer peer, ReadOnlyMemory<byte> bytes, IBufferWriter<byte> output)
        {
            // The caller's thread may poll the sockets of clients.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            var writer = new MetadataWriter();
            try
            {
                var (clusterId, request) = ReadRequest<TRequest>(bytes.Span);
                parts.Ended.ThrowIfCancellationRequested();
                if (api != NodeApi.Standing && parts.IsForeign(clusterId))
                {
                    throw new QuorumRefusedException(NodeHello.OtherCluster(parts.ClusterId, clusterId));
                }

                var answer = await handle(peer, request).ConfigureAwait(false);
                writer.Text(null);
                answer.Write(writer);
            }
            catch (QuorumRefusedException refusal)
            {
                writer.Text(refusal.Message);
            }
            catch (Exception) when (parts.Ended.IsCancellationRequested)
            {
                writer.Text("it is stopping");
            }

            output.Write(writer.Written.Span);
        }
    }
}
