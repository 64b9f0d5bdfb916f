namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// The requests that nodes send each other. No client listener accepts them. Numbers are never reused.
/// </summary>
public enum NodeApi : short
{
    // 0 to 19 belong to the connection itself and to the metadata quorum.
    Hello = 0,

    /// <summary>A starting node asks another whether it is new, and for its term.</summary>
    Standing = 1,

    PreVote = 2,
    Vote = 3,
    AppendEntries = 4,
    SnapshotChunk = 5,

    /// <summary>A node gives the leader a command, or asks it for a read barrier.</summary>
    Propose = 6,

    /// <summary>A node asks another for the checksum of its image at an index.</summary>
    ImageChecksum = 7,

    /// <summary>A node without a vote waits for committed entries.</summary>
    FollowMetadata = 8,

    /// <summary>A node without metadata asks a voter for its image.</summary>
    CopyImage = 9,

    /// <summary>A node asks the leader how far the others have copied its log.</summary>
    QuorumStatus = 10,

    /// <summary>A node asks another for the highest <c>metadata.version</c> that it reads.</summary>
    MetadataVersion = 11,

    /// <summary>From its answer on, the connection carries many calls at once, each in a <c>CallFrame</c>.</summary>
    Multiplex = 12,

    /// <summary>A broker tells the controller that it lives.</summary>
    BrokerHeartbeat = 20,

    /// <summary>A follower asks a leader for the records of all partitions that it follows there.</summary>
    ReplicaFetch = 21,

    /// <summary>A coordinator tells another node where its groups stand.</summary>
    GroupPositions = 22,

    /// <summary>A node reads another node's audit trail.</summary>
    AuditQuery = 23,

    /// <summary>A partition's leader asks a coordinator whether a transaction includes the partition.</summary>
    VerifyTransaction = 50,

    /// <summary>A coordinator has the leader of some partitions write a transaction's marker.</summary>
    WriteMarkers = 51,

    /// <summary>A node that stops has another one record that in its audit trail.</summary>
    RecordLeave = 30,

    /// <summary>A node asks a coordinator to send what has changed of its groups now.</summary>
    RefreshPositions = 31,

    /// <summary>A replica that has caught up asks when the records that it copied had arrived.</summary>
    ArrivalTimes = 32,

    /// <summary>A node has another one answer a Kafka request for a user of its admin API.</summary>
    AdminRequest = 60,

    /// <summary>A node asks another for figures that its admin API shows.</summary>
    AdminReport = 61,

    /// <summary>A partition's leader asks a coordinator for a share group's state, and fences earlier leaders.</summary>
    LoadShare = 80,

    /// <summary>A partition's leader has a coordinator store a share group's state.</summary>
    StoreShare = 81,

    /// <summary>A node has the leader of a dead-letter topic's partition append a batch.</summary>
    WriteDeadLetters = 82,

    /// <summary>A coordinator asks a leader where the logs of some partitions start and end.</summary>
    LogBounds = 83,

    /// <summary>A node has a partition's leader deliver finished records to a share group again.</summary>
    RedriveShare = 84,

    /// <summary>A node has a partition's leader redrive or discard dead jobs of a share group.</summary>
    ChangeDeadJobs = 85,

    /// <summary>A coordinator has a partition's leader load a share group that has unwritten dead letters.</summary>
    OpenShare = 89,

    /// <summary>The controller has a node take a step of a savepoint, for a catalog in the bucket.</summary>
    Savepoint = 90,
}
