using System.Diagnostics.CodeAnalysis;

namespace FlyMQ.Coordination.Groups;

/// <summary>
/// What clients of a shard asked for last and do not use: ids of members, or groups. Nothing makes a client come back, so when too much is remembered, the oldest is forgotten.
/// </summary>
internal sealed class Unused<T>(int maxBytes)
{
    private const int OverheadBytes = 1000, OverheadBytesOfGroup = 2300;

    private readonly Queue<(T Item, int Bytes)> _items = new();
    private long _bytes;

    public bool HasSurplus => _bytes > maxBytes;

    /// <param name="item">May be used later, and added again.</param>
    /// <param name="textLength">The characters that are kept because of it.</param>
    /// <param name="keepsGroup">True if a whole group stays in memory only because of it.</param>
    public void Add(T item, int textLength, bool keepsGroup)
    {
        var bytes = (keepsGroup ? OverheadBytesOfGroup : OverheadBytes) + (sizeof(char) * textLength);
        _items.Enqueue((item, bytes));
        _bytes += bytes;
    }

    /// <summary>Takes the oldest item while there are too many. It may have been used since.</summary>
    public bool TryTakeSurplus([MaybeNullWhen(false)] out T item)
    {
        if (!HasSurplus)
        {
            item = default;
            return false;
        }

        (item, var bytes) = _items.Dequeue();
        _bytes -= bytes;
        return true;
    }
}
