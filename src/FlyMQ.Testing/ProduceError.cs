namespace FlyMQ.Testing;

/// <summary>
/// Errors with which a produce can be made to fail. The numbers are Kafka's error codes, and any other of those may be
/// cast to this type.
/// </summary>
public enum ProduceError
{
    /// <summary>UNKNOWN_SERVER_ERROR. Clients give up.</summary>
    UnknownServerError = -1,

    /// <summary>NOT_LEADER_OR_FOLLOWER. Clients fetch metadata and try again.</summary>
    NotLeaderOrFollower = 6,

    /// <summary>REQUEST_TIMED_OUT. The records are stored all the same. Clients try again.</summary>
    RequestTimedOut = 7,

    /// <summary>MESSAGE_TOO_LARGE. Clients give up, or split the batch.</summary>
    MessageTooLarge = 10,

    /// <summary>NOT_ENOUGH_REPLICAS. Clients try again.</summary>
    NotEnoughReplicas = 19,

    /// <summary>NOT_ENOUGH_REPLICAS_AFTER_APPEND. The records are stored all the same. Clients try again.</summary>
    NotEnoughReplicasAfterAppend = 20,

    /// <summary>TOPIC_AUTHORIZATION_FAILED. Clients give up.</summary>
    TopicAuthorizationFailed = 29,

    /// <summary>INVALID_PRODUCER_EPOCH. A transactional producer has to abort, or is fenced.</summary>
    InvalidProducerEpoch = 47,

    /// <summary>KAFKA_STORAGE_ERROR. Clients try again.</summary>
    KafkaStorageError = 56,

    /// <summary>INVALID_RECORD. Clients give up.</summary>
    InvalidRecord = 87,
}
