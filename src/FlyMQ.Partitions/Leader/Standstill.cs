using FlyMQ.Records;

namespace FlyMQ.Partitions.Leader;

/// <summary>The time for which a follower has asked from an offset at which its leader can give it no records.</summary>
public struct Standstill
{
    /// <summary>A cut or a new beginning takes far less.</summary>
    private const int LongMs = 10_000;

    private Offset? _end;
    private long _dueMs;

    /// <summary>Notes a fetch. True once for each offset, when the follower has stood there for long.</summary>
    public bool HasLasted(Offset end, long nowMs)
    {
        if (_end != end)
        {
            (_end, _dueMs) = (end, nowMs + LongMs);
        }

        if (nowMs < _dueMs)
        {
            return false;
        }

        _dueMs = long.MaxValue;
        return true;
    }
}
