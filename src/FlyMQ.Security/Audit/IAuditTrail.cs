namespace FlyMQ.Security.Audit;

/// <summary>The record of who did what. Safe to call from any thread; no call waits for the disk before it returns.</summary>
public interface IAuditTrail
{
    /// <summary>
    /// The reason why administrative changes are refused at the moment: the trail cannot be written, and <c>audit.on_failure</c> is <c>block</c>. Null while they are
    /// allowed. Ask before the change, and answer with the reason instead of making it.
    /// </summary>
    string? Refusal { get; }

    /// <summary>Records an event that nobody waits for. Repeated failures and denials become one line with a count.</summary>
    void Record(AuditEvent happened);

    /// <summary>Takes room for all events of an administrative change. Take it before the change is made, so that the trail need not drop any of them.</summary>
    /// <param name="events">The events that the change will have at most.</param>
    /// <param name="freesDisk">The change makes room on the disk. It is treated as with <c>audit.on_failure=continue</c>, because the trail may need that room.</param>
    /// <returns>Null when too many events wait, these are too large, or the broker stops. The change must not be made then. The broker's own changes always get room.</returns>
    IAuditRoom? TakeRoom(IReadOnlyList<AuditEvent> events, bool freesDisk = false);

    /// <summary>The reason why <see cref="TakeRoom"/> will never have room for these events; null if it may.</summary>
    string? ProblemOfSize(IReadOnlyList<AuditEvent> events);

    /// <summary>Records one of the broker's own few changes, which are never refused. A client's change needs <see cref="TakeRoom"/>.</summary>
    /// <returns>
    /// Null once the event's line is on disk, or as soon as it cannot be written if <c>audit.on_failure</c> is <c>continue</c>. Else the reason why it could not be
    /// written: the change is made, but must not be acknowledged. The trail keeps the event and tries again.
    /// </returns>
    ValueTask<string?> RecordOnDiskAsync(AuditEvent happened);
}
