using System.Buffers;
using System.Buffers.Binary;
using FlyMQ.Metadata;

namespace FlyMQ.Quorum.Nodes;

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
    )
    {
        using var late = new CancellationTokenSource(Timeout, time);
        using var wait = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancellation);
        var obstacles = await Task.WhenAll(nodes.Peers.Select(AskAsync)).ConfigureAwait(false);
        return [.. obstacles.OfType<string>()];

        async Task<string?> AskAsync(int node)
        {
            using var connection = nodes.Connect(node);
            try
            {
                var answer = await connection
                    .AskAsync(NodeApi.MetadataVersion, default, wait.Token)
                    .ConfigureAwait(false);
                var highest = Read(answer.Span);
                return highest >= level ? null : $"Node {node} reads at most {highest}.";
            }
            catch (Exception error) when (error is IOException or OperationCanceledException)
            {
                cancellation.ThrowIfCancellationRequested();
                return $"Node {node} is down, or runs an earlier release.";
            }
        }
    }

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
}
