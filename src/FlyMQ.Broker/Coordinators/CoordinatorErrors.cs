using FlyMQ.Protocol;

namespace FlyMQ.Broker.Coordinators;

/// <summary>Errors of a partition in the words that clients of a coordinator understand and retry, as in Kafka.</summary>
internal static class CoordinatorErrors
{
    public static ErrorCode ToClient(ErrorCode error) => error switch
    {
        ErrorCode.NotLeaderOrFollower or ErrorCode.KafkaStorageError => ErrorCode.NotCoordinator,
        ErrorCode.RequestTimedOut or ErrorCode.NotEnoughReplicas or ErrorCode.NotEnoughReplicasAfterAppend => ErrorCode.CoordinatorNotAvailable,
        ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge => ErrorCode.UnknownServerError,
        _ => error,
    };
}
