namespace FlyMQ.Security.Audit;

/// <summary>Room in the trail's queue for the events of one administrative change. Disposal gives back a room that was not used.</summary>
public interface IAuditRoom : IDisposable
{
    /// <summary>Records what the change did. Call it once, and acknowledge the change after it completes.</summary>
    /// <param name="events">The events that the room was taken for, or some of them.</param>
    /// <returns>The answer of <see cref="IAuditTrail.RecordOnDiskAsync"/>, for all events together.</returns>
    ValueTask<string?> RecordOnDiskAsync(IReadOnlyList<AuditEvent> events);
}
