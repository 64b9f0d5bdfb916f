using System.Buffers;
using System.Buffers.Binary;

namespace FlyMQ.Metadata.Nodes;

/// <summary>Finds out whether all nodes run a release that reads a <c>metadata.version</c>.</summary>
public static class NodeVersions
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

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

    internal static void Serve(INodeNetwork nodes) => nodes.Serve(NodeApi.MetadataVersion, static (_, _, answer) =>
        {
            Write(MetadataVersions.Latest, answer);
            return ValueTask.CompletedTask;
        });

    internal static short Read(ReadOnlySpan<byte> answer) => BinaryPrimitives.ReadInt16LittleEndian(answer);

    internal static void Write(short level, IBufferWriter<byte> answer)
    {
        BinaryPrimitives.WriteInt16LittleEndian(answer.GetSpan(sizeof(short)), level);
        answer.Advance(sizeof(short));
    }

    private static async Task<(int Node, short Highest, Exception? Failure)[]> AskAllAsync(
        INodeNetwork nodes,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        using var late = new CancellationTokenSource(Timeout, time);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellation);
        return await Task.WhenAll(nodes.Peers.Select(AskAsync)).ConfigureAwait(false);

        async Task<(int, short, Exception?)> AskAsync(int node)
        {
            using var connection = nodes.Connect(node);
            try
            {
                var answer = await connection
                    .AskAsync(NodeApi.MetadataVersion, default, wait.Token)
                    .ConfigureAwait(false);
                return (node, Read(answer.Span), null);
            }
            catch (Exception error) when (error is IOException or OperationCanceledException)
            {
                cancellation.ThrowIfCancellationRequested();
                return (node, 0, error);
            }
        }
    }
}
