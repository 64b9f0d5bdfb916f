namespace FlyMQ.Security.Audit;

/// <summary>A setting that an event changed. Null stands for a setting that was not there before, or is not there afterwards. Never give secrets.</summary>
public readonly record struct AuditChange(string Key, string? Old, string? New)
{
    /// <summary>The texts are further pieces of the change before, which was too long.</summary>
    internal bool Continues { get; init; }
}
