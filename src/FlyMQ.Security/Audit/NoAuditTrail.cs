namespace FlyMQ.Security.Audit;

/// <summary>The trail of a broker with <c>audit.enabled=false</c>.</summary>
public sealed class NoAuditTrail : IAuditTrail, IAuditRoom
{
    public static readonly NoAuditTrail Instance = new();

    private NoAuditTrail()
    {
    }

    public string? Refusal => null;

    public string? ProblemOfSize(IReadOnlyList<AuditEvent> events) => null;

    public void Record(AuditEvent happened)
    {
    }

    public ValueTask<string?> RecordOnDiskAsync(AuditEvent happened) => default;

    public IAuditRoom? TakeRoom(IReadOnlyList<AuditEvent> events, bool freesDisk = false) => this;

    ValueTask<string?> IAuditRoom.RecordOnDiskAsync(IReadOnlyList<AuditEvent> events) => default;

    void IDisposable.Dispose()
    {
    }
}
