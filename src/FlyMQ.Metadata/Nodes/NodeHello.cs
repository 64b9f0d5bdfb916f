using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Nodes;

/// <summary>The first frame in each direction of a connection.</summary>
/// <param name="Process">Drawn at each start. It tells two processes with one id apart.</param>
/// <param name="Nodes">The sender's list of all nodes, in a form that is the same for equal lists.</param>
internal sealed record NodeHello(int NodeId, Guid Process, string Nodes)
{
    public const int MaxBytes = 4096;

    public static NodeHello Of(int nodeId, IReadOnlyDictionary<int, EndPoint> nodes)
    {
        var entries = nodes.OrderBy(node => node.Key).Select(node => $"{node.Key}={TextOf(node.Value)}");
        return new NodeHello(nodeId, new Guid(RandomNumberGenerator.GetBytes(16)), string.Join(",", entries));
    }

    public static string TextOf(EndPoint address) =>
        address is DnsEndPoint named
            ? string.Create(CultureInfo.InvariantCulture, $"{named.Host.ToLowerInvariant()}:{named.Port}")
            : $"{address}";

    /// <exception cref="IOException">The peer sends something else.</exception>
    public static async Task<NodeHello> ReadAsync(NodeLink link, CancellationToken cancellation)
    {
        var (api, body) = await link.ReadAsync(MaxBytes, cancellation).ConfigureAwait(false);
        try
        {
            var reader = new MetadataReader(body.Span);
            return api == NodeApi.Hello
                ? new NodeHello(reader.Int32(), reader.Uuid(), reader.Text())
                : throw new MetadataFormatException($"its first frame has API {api}");
        }
        catch (MetadataFormatException error)
        {
            throw new IOException($"the peer is no FlyMQ node: {error.Message}", error);
        }
    }

    public ValueTask WriteAsync(NodeLink link, CancellationToken cancellation)
    {
        var writer = new MetadataWriter();
        writer.Int(NodeId);
        writer.Uuid(Process);
        writer.Text(Nodes);
        return link.WriteAsync(NodeApi.Hello, writer.Written, cancellation);
    }

    /// <summary>Whether this node takes requests from another. It takes its own, by which it finds a double.</summary>
    public bool Accepts(NodeHello caller) =>
        caller.Nodes == Nodes && (caller.NodeId != NodeId || caller.Process == Process);

    /// <summary>Checks who has answered at the address of a node.</summary>
    /// <exception cref="NodeMismatchException">It is not that node of this cluster.</exception>
    public void RequireAnswerOf(int nodeId, string address, NodeHello answer)
    {
        if (answer.Nodes != Nodes)
        {
            throw new NodeMismatchException($"its cluster.nodes is {answer.Nodes}, and this node's is {Nodes}");
        }

        if (answer.Process == Process && nodeId != NodeId)
        {
            throw new NodeMismatchException(
                $"it listens at {address}, which cluster.nodes gives to node {nodeId}. Each node needs its own node.id",
                hasWrongOwnId: true
            );
        }

        if (answer.NodeId != nodeId)
        {
            throw new NodeMismatchException(
                $"the process at {address} has node.id {answer.NodeId}, and each node needs its own"
            );
        }

        if (nodeId == NodeId && answer.Process != Process)
        {
            throw new NodeMismatchException(
                $"another process with node.id {nodeId} runs at {address}. Each node needs its own node.id",
                hasWrongOwnId: true
            );
        }
    }
}
