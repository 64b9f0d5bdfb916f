using System.Net;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Nodes;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Sharing;
using FlyMQ.Records;

namespace FlyMQ.Broker.Sharing;

/// <summary>The parts of the broker that all classes for share groups work with.</summary>
internal sealed record ShareParts
{
    public required int NodeId { get; init; }

    /// <summary>Null on a single node.</summary>
    public required INodeNetwork? Nodes { get; init; }

    public required IMetadataQuorum Metadata { get; init; }

    public required ConfigResolver Configs { get; init; }

    public required AccessControl Access { get; init; }

    public required ShareGroupOptions Options { get; init; }

    public required PartitionSet Partitions { get; init; }

    /// <summary>Counts the windows of this node.</summary>
    public required GroupMemory Memory { get; init; }

    public required WorkLimits Work { get; init; }

    /// <summary>Gives the memory for a batch above <see cref="ShareRead.UnclaimedBytes"/>.</summary>
    public required HeavyWork Heavy { get; init; }

    public required WorkThreads FileReaders { get; init; }

    public required TimeProvider Time { get; init; }

    public required ShareEvents Events { get; init; }

    /// <summary>Makes the hashes of keys unknown to clients.</summary>
    public ulong KeySeed { get; } = (ulong)Random.Shared.NextInt64();

    /// <summary>Waits for the memory to open any batch. Its buffer has an old and a new part while it grows.</summary>
    /// <exception cref="NoMemoryException">It did not come in time.</exception>
    public ValueTask<HeavyWork.Place> ClaimToOpenAsync(IPAddress client, CancellationToken abandoned) =>
        Heavy.WaitToDecompressAsync(client, copiedBytes: Work.OpenedBytes, abandoned);

    /// <summary>The caller disposes them.</summary>
    public NodeCalls NewCalls() => new(NodeId, Nodes, Time, Events.NoAnswer);

    public int LeaderOf(TopicIdPartition partition) =>
        Metadata.Image.PartitionOrNull(partition)?.Leader ?? PartitionImage.NoLeader;

    public ShareRules RulesOf(string group) => ShareGroupConfigs.RulesOf(group, Options, Configs, Metadata.Image);

    public int LockMsOf(string group) =>
        ShareGroupConfigs.OptionsOf(group, Options, Metadata.Image).LockDurationMs.Value;
}
