using System.Diagnostics.CodeAnalysis;

namespace FlyMQ.Coordination.Groups;

/// <summary>The groups of a shard that have neither members nor offsets. Nothing makes a client come back, so the oldest is forgotten when there are too many.</summary>
internal sealed class UnusedGroups(int maxBytes)
{
    /// <summary>The memory of a group without members, apart from its texts.</summary>
    public const int OverheadBytes = 2300;

    private readonly Queue<(string Group, int Bytes)> _groups = new();
    private long _bytes;

    public bool HasSurplus => _bytes > maxBytes;

    /// <param name="group">May be used later, and added again.</param>
    /// <param name="textLength">The characters that are kept because of it.</param>
    public void Add(string group, int textLength)
    {
        var bytes = OverheadBytes + (sizeof(char) * textLength);
        _groups.Enqueue((group, bytes));
        _bytes += bytes;
    }

    /// <summary>Takes the oldest group while there are too many. It may have been used since.</summary>
    public bool TryTakeSurplus([MaybeNullWhen(false)] out string group)
    {
        if (!HasSurplus)
        {
            group = null;
            return false;
        }

        (group, var bytes) = _groups.Dequeue();
        _bytes -= bytes;
        return true;
    }
}
