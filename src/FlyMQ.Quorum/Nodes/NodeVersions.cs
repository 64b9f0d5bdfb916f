using System.Buffers.Binary;
using FlyMQ.Metadata;

namespace FlyMQ.Quorum.Nodes;

/// <summary>Finds out whether all nodes run a release that reads a <c>metadata.version</c>.</summary>
public static class NodeVersions
{
    internal static NodeCall<ReadOnlyMemory<byte>, short> Call { get; } =
        new(
            NodeApi.MetadataVersion,
            NodeEncoding.Raw,
            new(Encode, answer => BinaryPrimitives.ReadInt16LittleEndian(answer.Span))
        )
        {
            Limit = TimeSpan.FromSeconds(5),
        };

    /// <summary>A sentence for each other node that is not known to read the level.</summary>
    public static async Task<string[]> ObstaclesAsync(
        INodeNetwork nodes,
        short level,
        TimeProvider time,
        CancellationToken cancellation
    ) =>
        [
            .. from reply in await AskAllAsync(nodes, time, cancellation).ConfigureAwait(false)
            where reply.Highest < level
            select reply.Failure is null
                ? $"Node {reply.Node} reads at most {reply.Highest}."
                : $"Node {reply.Node} is down, or runs an earlier release.",
        ];

    /// <summary>The refusal of a node that runs now, with a release before 0.2.0; null if none answers.</summary>
    public static async Task<string?> TooOldAsync(
        INodeNetwork nodes,
        TimeProvider time,
        CancellationToken cancellation
    ) =>
        (await AskAllAsync(nodes, time, cancellation).ConfigureAwait(false))
            .Select(reply => reply.Failure)
            .FirstOrDefault(failure => failure is NodeMismatchException { IsPeerTooOld: true })
            ?.Message;

    internal static void Serve(INodeNetwork nodes) =>
        NodeCalls.Serve(nodes, Call, static (_, _) => new(MetadataVersions.Latest));

    private static ReadOnlyMemory<byte> Encode(short level)
    {
        var answer = new byte[sizeof(short)];
        BinaryPrimitives.WriteInt16LittleEndian(answer, level);
        return answer;
    }

    private static async Task<(int Node, short Highest, Exception? Failure)[]> AskAllAsync(
        INodeNetwork nodes,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        return await Task.WhenAll(nodes.Peers.Select(AskAsync)).ConfigureAwait(false);

        async Task<(int, short, Exception?)> AskAsync(int node)
        {
            try
            {
                var highest = await NodeCalls
                    .AskOnceAsync(nodes, time, Call, node, default, cancellation)
                    .ConfigureAwait(false);
                return (node, highest, null);
            }
            catch (IOException error)
            {
                return (node, 0, error);
            }
        }
    }
}
