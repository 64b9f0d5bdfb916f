namespace FlyMQ.Security.Audit.Reading;

/// <summary>The events that somebody asks for. A property that is null matches every event.</summary>
public sealed record AuditQuery
{
    /// <summary>A type, <c>auth.failure</c>, or a whole category, <c>auth</c>. Without it, all events but the trail's checkpoints.</summary>
    public string? Type { get; init; }

    public string? User { get; init; }

    /// <summary>Type and name, <c>Topic:orders</c>, or the name alone.</summary>
    public string? Resource { get; init; }

    /// <summary><c>success</c>, <c>failure</c> or <c>denied</c>.</summary>
    public string? Result { get; init; }

    public string? ClientIp { get; init; }

    /// <summary>The earliest time.</summary>
    public DateTimeOffset? Start { get; init; }

    /// <summary>The time before which the events happened.</summary>
    public DateTimeOffset? End { get; init; }
}
