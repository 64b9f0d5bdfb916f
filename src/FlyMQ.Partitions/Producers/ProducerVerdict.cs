using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Producers;

/// <param name="Original">Set when the batch is a duplicate of one that is in the log.</param>
internal readonly record struct ProducerVerdict(ErrorCode Error, string? Message, AppendedBatch? Original)
{
    public static readonly ProducerVerdict Accept;

    public static readonly ProducerVerdict MayHaveOvertaken =
        Reject(ErrorCode.NotLeaderOrFollower, "The partition has a new leader, which lacks this producer's earlier batches. They have to be sent again first.");

    /// <summary>Set with DUPLICATE_SEQUENCE_NUMBER. The batch's first copy lies somewhere below this offset.</summary>
    public Offset? StoredBelow { get; private init; }

    public bool IsDuplicate => Original is not null || StoredBelow is not null;

    public static ProducerVerdict Duplicate(in AppendedBatch original) => new(ErrorCode.None, null, original);

    /// <summary>The batch is stored, and its offsets are forgotten.</summary>
    public static ProducerVerdict OldDuplicate(Offset storedBelow) =>
        new(ErrorCode.DuplicateSequenceNumber, "The batch is stored already. Its offsets are no longer known.", null) { StoredBelow = storedBelow };

    public static ProducerVerdict Reject(ErrorCode error, string message) => new(error, message, null);
}
