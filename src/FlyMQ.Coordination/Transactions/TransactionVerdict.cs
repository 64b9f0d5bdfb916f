using FlyMQ.Protocol;

namespace FlyMQ.Coordination.Transactions;

/// <summary>The coordinator's answer to a request about one transactional id.</summary>
/// <param name="Producer">The identity that the producer goes on with; None after an error.</param>
/// <param name="Number">The number of the id's latest transaction.</param>
public readonly record struct TransactionVerdict(ErrorCode Error, ProducerIdentity Producer, long Number = 0)
{
    /// <summary>Only the client can end this CONCURRENT_TRANSACTIONS, so its request must not wait in the broker.</summary>
    public bool WaitsForClient { get; init; }

    public static TransactionVerdict Refused(ErrorCode error) => new(error, ProducerIdentity.None);
}
