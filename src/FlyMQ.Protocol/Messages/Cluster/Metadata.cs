namespace FlyMQ.Protocol.Messages.Cluster;

/// <summary>Brokers, topics, partitions and their leaders. Null topics (empty in version 0) mean all of them.</summary>
[ApiRequest(ApiKey.Metadata, 0, 13, FlexibleSince = 9)]
public sealed partial class MetadataRequest
{
    [NullableSince(1)]
    public List<MetadataRequestTopic>? Topics { get; set; }

    [Since(4)]
    public bool AllowAutoTopicCreation { get; set; } = true;

    [Since(8), Until(10)]
    public bool IncludeClusterAuthorizedOperations { get; set; }

    [Since(8)]
    public bool IncludeTopicAuthorizedOperations { get; set; }

    /// <summary>FlyMQ's own: a mirror's question to the schema registry. Kafka skips it.</summary>
    [Since(9), Tag(10_000), Ignorable]
    public byte[] SchemaQuestion { get; set; } = [];

    /// <summary>FlyMQ's own: a mirror asks for the ids that topics have had in other clusters. Kafka skips it.</summary>
    [Since(9), Tag(10_001), Ignorable]
    public bool IncludeOriginIds { get; set; }

    /// <summary>FlyMQ's own: a promoted mirror asks which topics are copies of the cluster with this id. Kafka skips it.</summary>
    [Since(9), Tag(10_002), Ignorable]
    public string CopiesOf { get; set; } = "";

    /// <summary>FlyMQ's own: a mirror asks whether the cluster has come from this version in <see cref="SeenRun"/>. Kafka skips it.</summary>
    [Since(9), Tag(10_003), Ignorable]
    public long SeenVersion { get; set; } = -1;

    [Since(9), Tag(10_004), Ignorable]
    public Guid SeenRun { get; set; }

    public sealed partial class MetadataRequestTopic
    {
        [Since(10), Ignorable]
        public Guid TopicId { get; set; }

        [NullableSince(10)]
        public string? Name { get; set; }
    }
}

[ApiResponse]
public sealed partial class MetadataResponse
{
    [Since(3)]
    public int ThrottleTimeMs { get; set; }

    public List<MetadataResponseBroker> Brokers { get; set; } = [];

    [Since(2)]
    public string? ClusterId { get; set; }

    [Since(1)]
    public int ControllerId { get; set; } = -1;

    public List<MetadataResponseTopic> Topics { get; set; } = [];

    [Since(13)]
    public ErrorCode ErrorCode { get; set; }

    [Since(8), Until(10)]
    public int ClusterAuthorizedOperations { get; set; } = int.MinValue;

    /// <summary>FlyMQ's own: the answer to <see cref="MetadataRequest.SchemaQuestion"/>.</summary>
    [Since(9), Tag(10_000)]
    public byte[] SchemaAnswer { get; set; } = [];

    /// <summary>FlyMQ's own: the answer to <see cref="MetadataRequest.CopiesOf"/>, among <see cref="Topics"/>.</summary>
    [Since(9), Tag(10_002)]
    public List<string> Copies { get; set; } = [];

    /// <summary>FlyMQ's own, like the next three: the answer to <see cref="MetadataRequest.SeenVersion"/>.</summary>
    [Since(9), Tag(10_003)]
    public long PresentVersion { get; set; } = -1;

    [Since(9), Tag(10_004)]
    public Guid PresentRun { get; set; }

    [Since(9), Tag(10_005)]
    public bool ContinuesSeen { get; set; }

    /// <summary>The quorum has not answered, so the broker may be behind.</summary>
    [Since(9), Tag(10_006)]
    public bool MayBeBehind { get; set; }

    public sealed partial class MetadataResponseBroker
    {
        public int NodeId { get; set; }

        public string Host { get; set; } = "";

        public int Port { get; set; }

        [Since(1)]
        public string? Rack { get; set; }
    }

    public sealed partial class MetadataResponseTopic
    {
        public ErrorCode ErrorCode { get; set; }

        [NullableSince(12)]
        public string? Name { get; set; }

        [Since(10)]
        public Guid TopicId { get; set; }

        [Since(1)]
        public bool IsInternal { get; set; }

        public List<MetadataResponsePartition> Partitions { get; set; } = [];

        [Since(8)]
        public int TopicAuthorizedOperations { get; set; } = int.MinValue;

        /// <summary>FlyMQ's own: the answer to <see cref="MetadataRequest.IncludeOriginIds"/>, if all topics are asked for.</summary>
        [Since(9), Tag(10_000)]
        public List<Guid> OriginIds { get; set; } = [];
    }

    public sealed partial class MetadataResponsePartition
    {
        public ErrorCode ErrorCode { get; set; }

        public int PartitionIndex { get; set; }

        public int LeaderId { get; set; }

        [Since(7)]
        public int LeaderEpoch { get; set; } = -1;

        public List<int> ReplicaNodes { get; set; } = [];

        public List<int> IsrNodes { get; set; } = [];

        [Since(5)]
        public List<int> OfflineReplicas { get; set; } = [];
    }
}
