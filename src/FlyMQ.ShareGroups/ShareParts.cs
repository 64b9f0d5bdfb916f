using System.Globalization;
using System.Net;
using FlyMQ.Base.Threads;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups;

/// <summary>The parts of the broker that all classes for share groups work with.</summary>
public sealed record ShareParts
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

    /// <summary>Waits for the memory to open any batch. Its buffer has an old and a new part while it grows.</summary>
    /// <exception cref="NoMemoryException">It did not come in time.</exception>
    public ValueTask<HeavyWork.Place> ClaimToOpenAsync(IPAddress client, CancellationToken abandoned) =>
        Heavy.WaitToDecompressAsync(client, copiedBytes: Work.OpenedBytes, abandoned);

    /// <summary>The caller disposes them.</summary>
    public NodeCalls NewCalls() => new(NodeId, Nodes, Time, Events.NoAnswer);

    public int LeaderOf(TopicIdPartition partition) =>
        Metadata.Image.PartitionOrNull(partition)?.Leader ?? PartitionImage.NoLeader;

    public ShareRules RulesOf(string group)
    {
        var image = Metadata.Image;
        var options = ShareGroupConfigs.OptionsOf(group, Options, image);
        string Text(string key) => Configs.ShareGroup(image, group, key);
        long Number(string key) => long.Parse(Text(key), CultureInfo.InvariantCulture);
        return new ShareRules
        {
            LockMs = options.LockDurationMs.Value,
            DeliveryLimit = options.DeliveryLimit.Value,
            MaxLocks = options.MaxLocks.Value,
            MaxWaiting = (int)Number(ShareConfigs.MaxWaiting),
            ReadsCommitted = Text(ShareConfigs.Isolation) == "read_committed",
            MayRenew = bool.Parse(Text(ShareConfigs.Renew)),
            BackoffMs = Number(ShareConfigs.Backoff),
            MaxBackoffMs = Number(ShareConfigs.MaxBackoff),
            MaxDelayMs = Number(ShareConfigs.MaxDelay),
            TtlMs = Number(ShareConfigs.Ttl),
            HasColdPages = MetadataVersions.Of(image) >= MetadataVersions.DeadJobs,
            OrdersByKey = Text(ShareConfigs.Order) == "key",
            KeepsDead = bool.Parse(Text(ShareConfigs.KeepsDead)),
            DeadLetterTopic = Text(ShareConfigs.DeadLetterTopic),
            CopiesDeadRecords = bool.Parse(Text(ShareConfigs.CopiesDeadRecords)),
        };
    }

    public int LockMsOf(string group) =>
        ShareGroupConfigs.OptionsOf(group, Options, Metadata.Image).LockDurationMs.Value;
}
