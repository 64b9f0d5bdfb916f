namespace FlyMQ.Security.Audit.Writing;

/// <summary>Bounds the memory of administrative changes' events, from before the change until their lines are on disk. The owner's lock protects it.</summary>
/// <param name="limit">See <see cref="AuditOptions.WaitingChangeBytes"/>.</param>
internal sealed class ChangeMemory(long limit)
{
    private const long SmallBytes = 64 << 10;
    private const int EventOverhead = 400, ChangeOverhead = 100, LongTextOverhead = 1500;

    private long _small;
    private long _large;

    /// <summary>The most bytes of one change. Its lines are made all at once.</summary>
    public long MaxOfOne => 8 * limit;

    /// <summary>Whether every change that has taken room has its lines on disk, or was not made.</summary>
    public bool IsUnused => _small == 0 && _large == 0;

    /// <summary>The memory that events and their lines take, about. They share their origin.</summary>
    public static long BytesOf(IReadOnlyList<AuditEvent> events) => events.Count == 0 ? 0 : BytesOf(events[0].Origin.User) + BytesOf(events[0].Origin.ClientId)
        + events.Sum(e => EventOverhead + BytesOf(e.Resource) + e.Changes.Sum(c => ChangeOverhead + BytesOf(c.Key) + BytesOf(c.Old) + BytesOf(c.New)));

    /// <summary>Whether a change has room. One change may be larger than the limit, if no other large one waits.</summary>
    public bool Fits(long bytes) => Used(bytes) == 0 || Used(bytes) + bytes <= limit;

    public void Take(long bytes) => Used(bytes) += bytes;

    public void GiveBack(long bytes) => Used(bytes) -= bytes;

    // A long text counts twice, because the lines hold a copy of it in pieces. They may also hold its short form.
    private static long BytesOf(string? text) => text?.Length > ShortText.MaxCharacters ? (2L * sizeof(char) * text.Length) + LongTextOverhead : sizeof(char) * (text?.Length ?? 0);

    private ref long Used(long bytes) => ref bytes <= SmallBytes ? ref _small : ref _large;
}
