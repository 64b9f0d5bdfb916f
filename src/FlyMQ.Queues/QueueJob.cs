using System.Text;
using FlyMQ.Queues.Sessions;

namespace FlyMQ.Queues;

/// <summary>
/// A record that this consumer has locked. Answer it once, from any thread: accept, release or reject it. Until then its
/// lock is renewed. Answers that are given at about the same time share a request.
/// </summary>
public sealed class QueueJob
{
    internal QueueJob(ShareSession session, RecordLock recordLock) => (Session, Lock) = (session, recordLock);

    /// <summary>The topic that holds the record.</summary>
    public string Topic { get; internal init; } = "";

    /// <summary>The partition that holds the record.</summary>
    public int Partition => Lock.Partition.Partition;

    /// <summary>The record's offset in its partition.</summary>
    public long Offset => Lock.First;

    /// <summary>Milliseconds since 1970, or -1 if the producer gave none.</summary>
    public long TimestampMs { get; internal init; }

    /// <summary>The key, or null if the record has none.</summary>
    public byte[]? Key { get; internal init; }

    /// <summary>The value, or null for a tombstone.</summary>
    public byte[]? Value { get; internal init; }

    /// <summary>The headers in their order. A name may occur more than once.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>> Headers { get; internal init; } = [];

    /// <summary><see cref="Key"/> decoded as UTF-8.</summary>
    public string? KeyText => Key is null ? null : Encoding.UTF8.GetString(Key);

    /// <summary><see cref="Value"/> decoded as UTF-8.</summary>
    public string? ValueText => Value is null ? null : Encoding.UTF8.GetString(Value);

    /// <summary>1 for the first delivery. The broker may not count a delivery that a change of leader has cut short.</summary>
    public int DeliveryCount { get; internal init; }

    /// <summary>
    /// Is cancelled when the consumer learns that it has lost the job, which another worker may then get: the lock has
    /// run out, the leader or the connection has changed, or the consumer has ended.
    /// </summary>
    public CancellationToken LockLost => Session.LockLostOf(Lock);

    internal ShareSession Session { get; }

    internal RecordLock Lock { get; }

    /// <summary>Says that the job is done.</summary>
    /// <returns>
    /// True when the broker has stored the answer. False if the lock was lost or the broker has not confirmed the
    /// answer, so that the job may be delivered again.
    /// </returns>
    /// <exception cref="InvalidOperationException">The job has been answered before.</exception>
    public Task<bool> AcceptAsync() => Session.AnswerAsync(Lock, AcknowledgeType.Accept);

    /// <summary>Gives the job back for another try. At the group's delivery limit the broker gives it up instead.</summary>
    /// <inheritdoc cref="AcceptAsync" path="/returns|/exception"/>
    public Task<bool> ReleaseAsync() => Session.AnswerAsync(Lock, AcknowledgeType.Release);

    /// <summary>Gives the job up. It becomes a dead letter if the group has a topic for those.</summary>
    /// <inheritdoc cref="AcceptAsync" path="/returns|/exception"/>
    public Task<bool> RejectAsync() => Session.AnswerAsync(Lock, AcknowledgeType.Reject);

    /// <summary>The record's place, such as <c>orders-0@17</c>.</summary>
    public override string ToString() => $"{Topic}-{Partition}@{Offset}";
}
