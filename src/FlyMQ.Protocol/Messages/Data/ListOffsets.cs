namespace FlyMQ.Protocol.Messages.Data;

/// <summary>
/// Finds offsets by time, or by one of the special times: −1 latest, −2 earliest, −3 of the largest timestamp (KIP-734), −4 earliest
/// local, −5 latest tiered (KIP-405, KIP-1005), −6 earliest pending upload.
/// </summary>
[ApiRequest(ApiKey.ListOffsets, 0, 11, FlexibleSince = 6)]
public sealed partial class ListOffsetsRequest
{
    /// <summary>As <see cref="ReplicaId"/>, it gets a leader's log end instead of its high watermark.</summary>
    public const int DebuggingReplica = -2;

    public int ReplicaId { get; set; }

    [Since(2)]
    public sbyte IsolationLevel { get; set; }

    public List<ListOffsetsTopic> Topics { get; set; } = [];

    [Since(10), Ignorable]
    public int TimeoutMs { get; set; }

    public sealed partial class ListOffsetsTopic
    {
        public string Name { get; set; } = "";

        public List<ListOffsetsPartition> Partitions { get; set; } = [];
    }

    public sealed partial class ListOffsetsPartition
    {
        public int PartitionIndex { get; set; }

        [Since(4), Ignorable]
        public int CurrentLeaderEpoch { get; set; } = -1;

        public long Timestamp { get; set; }

        [Until(0)]
        public int MaxNumOffsets { get; set; } = 1;
    }
}

[ApiResponse]
public sealed partial class ListOffsetsResponse
{
    [Since(2)]
    public int ThrottleTimeMs { get; set; }

    public List<ListOffsetsTopicResponse> Topics { get; set; } = [];

    public sealed partial class ListOffsetsTopicResponse
    {
        public string Name { get; set; } = "";

        public List<ListOffsetsPartitionResponse> Partitions { get; set; } = [];
    }

    public sealed partial class ListOffsetsPartitionResponse
    {
        public int PartitionIndex { get; set; }

        public ErrorCode ErrorCode { get; set; }

        [Until(0)]
        public List<long> OldStyleOffsets { get; set; } = [];

        [Since(1)]
        public long Timestamp { get; set; } = -1;

        [Since(1)]
        public long Offset { get; set; } = -1;

        [Since(4)]
        public int LeaderEpoch { get; set; } = -1;

        /// <summary>FlyMQ's own, for a mirror of a mirror: a promotion may still withdraw the transactions with markers from here on.</summary>
        [Since(6), Tag(10_000)]
        public long SavedEnd { get; set; } = -1;

        /// <summary>FlyMQ's own: no transaction below it has such a marker.</summary>
        [Since(6), Tag(10_001)]
        public long SavedStable { get; set; } = -1;

        /// <summary>FlyMQ's own: the transactions below <see cref="SavedEnd"/> may not be whole either.</summary>
        [Since(6), Tag(10_002)]
        public bool IsUnproven { get; set; }
    }
}
