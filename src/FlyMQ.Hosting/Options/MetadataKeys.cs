using System.Net;
using FlyMQ.Broker.Network;
using FlyMQ.Quorum.Raft;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class MetadataKeys
{
    public static readonly OptionSection Section = new("metadata", "The quorum that holds topics, partitions and configurations (Raft).");

    // The required properties have no defaults and are not read.
    private static readonly RaftOptions Defaults = new() { NodeId = 0, Folder = "", Listen = new IPEndPoint(IPAddress.Loopback, 0) };

    public static readonly OptionKey<ListenAddress> Listen = Section.Key(
        "listen", OptionTypes.Listen, new ListenAddress("127.0.0.1", 9093),
        "The address on which this node listens for the other nodes; a single node does not open it. In a cluster the default is the port of this node's cluster.address, on every address unless that one is on loopback.");

    public static readonly OptionKey<int> ElectionTimeoutMinMs = Section.Key(
        "election_timeout_min_ms", Whole(50, 60_000), Defaults.ElectionTimeoutMinMs, "The shortest time without a word from the leader after which a follower stands for election. The actual time is random, between this and the maximum.");

    public static readonly OptionKey<int> ElectionTimeoutMaxMs = Section.Key(
        "election_timeout_max_ms", Whole(51, 120_000), Defaults.ElectionTimeoutMaxMs, "The longest such time. Must be more than the minimum.");

    public static readonly OptionKey<int> RequestTimeoutMs = Section.Key(
        "request_timeout_ms", Whole(1, 60_000), Defaults.RequestTimeoutMs,
        "How long one node waits for another's answer. At most the shortest election timeout; otherwise one hanging node could leave the cluster without a leader.");

    public static readonly OptionKey<int> ProposalTimeoutMs = Section.Key(
        "proposal_timeout_ms", Whole(1), Defaults.ProposalTimeoutMs, "How long a change of metadata may take. After that the client is told that the outcome is unknown, and new changes are refused until the broker has caught up.");

    public static readonly OptionKey<int> SnapshotEveryCommands = Section.Key(
        "snapshot_every_commands", Whole(1), Defaults.SnapshotEveryCommands, "A snapshot is written after this many changes, or after snapshot_every_bytes. It is also written when the changes took 2 seconds to apply.");

    public static readonly OptionKey<long> SnapshotEveryBytes = Section.Key(
        "snapshot_every_bytes", Long(1), Defaults.SnapshotEveryBytes, "A snapshot is written after this many bytes of changes, or after snapshot_every_commands.");

    public static RaftOptions Read(OptionValues values) => new()
    {
        NodeId = values.Get(NodeKeys.Id),
        Folder = FolderIn(values.Get(BrokerKeys.DataDir)),
        Listen = values.Get(Listen).Required,
        ElectionTimeoutMinMs = values.Get(ElectionTimeoutMinMs),
        ElectionTimeoutMaxMs = values.Get(ElectionTimeoutMaxMs),
        RequestTimeoutMs = values.Get(RequestTimeoutMs),
        ProposalTimeoutMs = values.Get(ProposalTimeoutMs),
        SnapshotEveryCommands = values.Get(SnapshotEveryCommands),
        SnapshotEveryBytes = values.Get(SnapshotEveryBytes),
    };

    public static string FolderIn(string dataDir) => Path.Combine(dataDir, "metadata");
}
