using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Quorum.Nodes;

/// <summary>The first frame in each direction of a connection.</summary>
/// <param name="Process">Drawn at each start. It tells two processes with one id apart.</param>
/// <param name="Nodes">The sender's list of the voters, in a form that is the same for equal lists.</param>
internal sealed record NodeHello(int NodeId, Guid Process, string Nodes)
{
    public const int MaxBytes = 4096;

    /// <summary>Where the sender is reached.</summary>
    public string? Address { get; init; }

    public Guid ClusterId { get; init; }

    public Guid DirectoryId { get; init; }

    /// <summary>The highest level that the sender reads.</summary>
    public short MetadataVersion { get; init; }

    /// <summary>The sender runs a release before 0.2.0.</summary>
    public bool IsTooOld => MetadataVersion < MetadataVersions.LowestServed;

    /// <summary>In an answer, why the caller is refused.</summary>
    public string? Refusal { get; init; }

    /// <summary>In an answer: the caller is refused for good.</summary>
    public bool IsCallerReplaced { get; init; }

    /// <summary>The sender lets every user do everything.</summary>
    public bool IsOpenToAll { get; init; }

    private IEnumerable<string> VoterIds => Nodes.Split(',').Select(entry => entry.Split('=')[0]);

    public static NodeHello Of(int nodeId, IReadOnlyDictionary<int, EndPoint> nodes)
    {
        var entries = nodes.OrderBy(node => node.Key).Select(node => $"{node.Key}={TextOf(node.Value)}");
        return new NodeHello(nodeId, new Guid(RandomNumberGenerator.GetBytes(16)), string.Join(",", entries));
    }

    public static string TextOf(EndPoint address) =>
        address is DnsEndPoint named
            ? string.Create(CultureInfo.InvariantCulture, $"{named.Host.ToLowerInvariant()}:{named.Port}")
            : $"{address}";

    public static EndPoint EndPointOf(string address)
    {
        var colon = address.LastIndexOf(':');
        return IPEndPoint.TryParse(address, out var ip)
            ? ip
            : new DnsEndPoint(address[..colon], int.Parse(address.AsSpan(colon + 1), CultureInfo.InvariantCulture));
    }

    public static string OtherCluster(Guid its, Guid own) =>
        $"its data folder belongs to cluster {KafkaUuid.ToText(its)}, not to {KafkaUuid.ToText(own)}";

    /// <exception cref="IOException">The peer sends something else.</exception>
    public static async Task<NodeHello> ReadAsync(NodeLink link, CancellationToken cancellation)
    {
        var (api, body) = await link.ReadAsync(MaxBytes, cancellation).ConfigureAwait(false);
        try
        {
            var reader = new MetadataReader(body.Span);
            return api == NodeApi.Hello
                ? new NodeHello(reader.Int32(), reader.Uuid(), reader.Text())
                {
                    Address = reader.TextOrNull(),
                    ClusterId = reader.Uuid(),
                    DirectoryId = reader.Uuid(),
                    MetadataVersion = (short)reader.Int(),
                    Refusal = reader.TextOrNull(),
                    IsCallerReplaced = reader.Bool(),
                    IsOpenToAll = reader.Bool(),
                }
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
        writer.Text(Address);
        writer.Uuid(ClusterId);
        writer.Uuid(DirectoryId);
        writer.Int(MetadataVersion);
        writer.Text(Refusal);
        writer.Bool(IsCallerReplaced);
        writer.Bool(IsOpenToAll);
        return link.WriteAsync(NodeApi.Hello, writer.Written, cancellation);
    }

    /// <summary>Whether this node takes requests from another. It takes its own, by which it finds a double.</summary>
    public bool Accepts(NodeHello caller) =>
        HasVotersOf(caller) && !IsForeign(caller) && (caller.NodeId != NodeId || caller.Process == Process);

    /// <summary>Checks who has answered at the address of a node.</summary>
    /// <exception cref="NodeMismatchException">It is not that node of this cluster.</exception>
    public void RequireAnswerOf(int nodeId, string address, NodeHello answer)
    {
        if (!HasVotersOf(answer))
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

        if (IsForeign(answer))
        {
            throw new NodeMismatchException(OtherCluster(answer.ClusterId, ClusterId));
        }

        if (answer.Refusal is { } refusal)
        {
            throw new NodeMismatchException(refusal, answer.IsCallerReplaced) { IsReplaced = answer.IsCallerReplaced };
        }
    }

    // The addresses may differ, because the lists of running nodes do not show that a voter has moved.
    private bool HasVotersOf(NodeHello other) => other.VoterIds.SequenceEqual(VoterIds);

    private bool IsForeign(NodeHello other) =>
        other.ClusterId != ClusterId && other.ClusterId != Guid.Empty && ClusterId != Guid.Empty;
}
