using System.Collections.Immutable;
using System.Net;
using FlyMQ.Base.Files;
using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Quorum.Raft;

/// <summary>How this node takes part in the metadata quorum. The timeouts are measured: docs/internals/metadata.md.</summary>
public sealed record RaftOptions
{
    public required int NodeId { get; init; }

    /// <summary>Holds the log and its snapshot.</summary>
    public required string Folder { get; init; }

    /// <summary>The address on which this node listens. A single node refuses every connection. With several nodes and without <see cref="Tls"/>, anyone who reaches it can append to the log.</summary>
    public required IPEndPoint Listen { get; init; }

    /// <summary>Every voter's address as the others reach it: one or three. A node that is not among three has no vote. Empty: this node alone, by <see cref="Listen"/>.</summary>
    public ImmutableDictionary<int, EndPoint> Voters { get; init; } = ImmutableDictionary<int, EndPoint>.Empty;

    /// <summary>Where the others reach this node, if its entry in <see cref="Voters"/> does not say. Port 0 stands for the port that it binds.</summary>
    public EndPoint? Address { get; init; }

    /// <inheritdoc cref="BrokerImage.DirectoryId"/>
    public Guid DirectoryId { get; init; }

    /// <summary>This node enforces access rules. It then takes in no new node that does not.</summary>
    public bool ChecksAccess { get; init; }

    /// <summary>Mutual TLS between the nodes, such as <see cref="ClusterSecret.ToTls"/> gives; null for none.</summary>
    public RaftTls? Tls { get; init; }

    /// <summary>A follower that hears nothing for a time between this and <see cref="ElectionTimeoutMaxMs"/> stands for election.</summary>
    public int ElectionTimeoutMinMs { get; init; } = 500;

    public int ElectionTimeoutMaxMs { get; init; } = 1000;

    /// <summary>At most <see cref="ElectionTimeoutMinMs"/>: with a longer one a leader that hangs leaves the cluster without any.</summary>
    public int RequestTimeoutMs { get; init; } = 400;

    /// <summary>A snapshot is written after this many commands…</summary>
    public int SnapshotEveryCommands { get; init; } = 10_000;

    /// <summary>…or this many bytes of commands, whichever is first.</summary>
    public long SnapshotEveryBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>Proposals of this node that may wait for their commit at one time; further ones wait for a place.</summary>
    public int MaxPendingProposals { get; init; } = 1024;

    /// <summary>The encoded bytes of commands that may wait before others are refused. In memory a command takes several times as much.</summary>
    public long MaxPendingBytes { get; init; } = 16 << 20;

    /// <inheritdoc cref="IMetadataQuorum.Limits"/>
    public ImageLimits Limits { get; init; } = ImageLimits.Plenty;

    /// <summary>How long a proposal may take before its outcome is called unknown.</summary>
    public int ProposalTimeoutMs { get; init; } = 10_000;

    /// <summary>The cluster that this node has belonged to, if that is known apart from its metadata. It joins no other.</summary>
    public Guid ClusterId { get; init; }

    public IFiles Files { get; init; } = OsFiles.Instance;

    /// <summary>The data folder as this start has found it.</summary>
    public FolderGeneration Generation { get; init; }

    /// <summary>Takes the place of sockets, in tests.</summary>
    internal INodeNetwork? Network { get; init; }

    internal Guards Guards { get; init; } = Guards.All;

    internal TimeSpan CompareImagesEvery { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>A leader waits this long for a flush, its own or a follower's, where no other disk is faster.</summary>
    internal TimeSpan LongestFlush => TimeSpan.FromMilliseconds(10L * ElectionTimeoutMaxMs);

    public ImmutableArray<int> VoterIds => Voters.IsEmpty ? [NodeId] : [.. Voters.Keys.Order()];

    internal ImmutableArray<int> OtherVoters => VoterIds.Remove(NodeId);

    public bool IsObserver => !Voters.IsEmpty && !Voters.ContainsKey(NodeId);

    internal bool Has(Guards guard) => (Guards & guard) != 0;

    /// <exception cref="ArgumentException">Names the value and the accepted range.</exception>
    public void Validate()
    {
        Require(NodeId >= 0, nameof(NodeId), NodeId, "0 or more");
        Require(ElectionTimeoutMinMs is >= 50 and <= 60_000, nameof(ElectionTimeoutMinMs), ElectionTimeoutMinMs, "50 to 60000");
        Require(ElectionTimeoutMaxMs > ElectionTimeoutMinMs, nameof(ElectionTimeoutMaxMs), ElectionTimeoutMaxMs, $"more than {ElectionTimeoutMinMs}");
        Require(
            RequestTimeoutMs > 0 && RequestTimeoutMs <= ElectionTimeoutMinMs, nameof(RequestTimeoutMs), RequestTimeoutMs, $"1 to {ElectionTimeoutMinMs}");
        Require(!IsObserver || (Voters.Count == 3 && Address is not null), nameof(Voters), string.Join(", ", Voters.Keys), $"a set with {NodeId} in it");
        // The engine is not known to be safe with five: the answer to a snapshot can make it commit on two copies.
        Require(Voters.Count is 0 or 1 or 3, nameof(Voters), string.Join(", ", Voters.Keys), "one voter or three");
        Require(SnapshotEveryCommands > 0, nameof(SnapshotEveryCommands), SnapshotEveryCommands, "1 or more");
        Require(SnapshotEveryBytes > 0, nameof(SnapshotEveryBytes), SnapshotEveryBytes, "1 or more");
        Require(MaxPendingProposals > 0, nameof(MaxPendingProposals), MaxPendingProposals, "1 or more");
        Require(MaxPendingBytes > 0, nameof(MaxPendingBytes), MaxPendingBytes, "1 or more");
        Require(ProposalTimeoutMs > 0, nameof(ProposalTimeoutMs), ProposalTimeoutMs, "1 or more");
    }

    private static void Require(bool holds, string name, object value, string range)
    {
        if (!holds)
        {
            throw new ArgumentException($"{name} is {value}; accepted: {range}.", name);
        }
    }
}
