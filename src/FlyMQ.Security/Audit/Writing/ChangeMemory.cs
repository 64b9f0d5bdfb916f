namespace FlyMQ.Security.Audit.Writing;

/// <summary>Bounds the memory of administrative changes' events, from before the change until their lines are on disk. The owner's lock protects it.</summary>
internal sealed class ChangeMemory
{
    /// <summary>The bytes of all large changes together. Small changes have as much again, so that large ones do not keep them out.</summary>
    public const long Limit = 64 << 20;

    private const long SmallBytes = 64 << 10;
    private const int EventOverhead = 400, ChangeOverhead = 100;

    private long _small;
    private long _large;

    /// <summary>Whether every change that has taken room has its lines on disk, or was not made.</summary>
    public bool IsUnused => _small == 0 && _large == 0;

    /// <summary>The memory that events take, about. They share their origin.</summary>
    public static long BytesOf(IReadOnlyList<AuditEvent> events) => events.Sum(e =>
        EventOverhead + (sizeof(char) * (long)e.Resource.Length) + e.Changes.Sum(c => ChangeOverhead + (sizeof(char) * ((long)c.Key.Length + (c.Old?.Length ?? 0) + (c.New?.Length ?? 0)))));

    /// <summary>Whether a change has room. One change may be larger than the limit, if no other large one waits.</summary>
    public bool Fits(long bytes) => Used(bytes) == 0 || Used(bytes) + bytes <= Limit;

    public void Take(long bytes) => Used(bytes) += bytes;

    public void GiveBack(long bytes) => Used(bytes) -= bytes;

    private ref long Used(long bytes) => ref bytes <= SmallBytes ? ref _small : ref _large;
}
