using System.Collections.Concurrent;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Tests.Auditing;

/// <summary>An audit trail in memory. A test decides when an event is on disk, and whether it can be written.</summary>
internal sealed class HeldTrail : IAuditTrail
{
    private readonly ConcurrentQueue<AuditEvent> _events = [];

    public IReadOnlyCollection<AuditEvent> Events => _events;

    public string? Refusal { get; set; }

    public string? ProblemOfSize(IReadOnlyList<AuditEvent> events) => null;

    /// <summary>The answer to those who wait for their event. Completed: it is on disk at once.</summary>
    public Task<string?> Written { get; set; } = Task.FromResult<string?>(null);

    /// <summary>False: too many events wait.</summary>
    public bool HasRoom { get; set; } = true;

    public IAuditRoom? TakeRoom(IReadOnlyList<AuditEvent> events, bool freesDisk = false) => HasRoom ? new Room(this, freesDisk) : null;

    public void Record(AuditEvent happened) => _events.Enqueue(happened);

    public ValueTask<string?> RecordOnDiskAsync(AuditEvent happened)
    {
        _events.Enqueue(happened);
        return new ValueTask<string?>(Written);
    }

    /// <summary>The changes of a resource, as texts: type, user, address, API, result, changes.</summary>
    public IReadOnlyList<string> About(string resource) =>
    [
        .. _events.Where(e => e.Resource == resource && e.Type != AuditType.AccessGranted).Select(e =>
            $"{e.Type} {e.Action} by {e.Origin.User}@{e.Origin.ClientIp} {e.Origin.Api}: {e.Result}{string.Concat(e.Changes.Select(c => $" {c.Key} {c.Old ?? "-"}>{c.New ?? "-"}"))}{(e.Error is null ? "" : " " + e.Error)}"),
    ];

    private sealed class Room(HeldTrail trail, bool freesDisk) : IAuditRoom
    {
        public ValueTask<string?> RecordOnDiskAsync(IReadOnlyList<AuditEvent> events)
        {
            events.ToList().ForEach(trail.Record);
            return events.Count == 0 || (freesDisk && trail.Refusal is not null) ? default : new ValueTask<string?>(trail.Written);
        }

        public void Dispose()
        {
        }
    }
}
