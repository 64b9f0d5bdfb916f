using FlyMQ.ShareGroups.Leaders;

namespace FlyMQ.ShareGroups.Sessions;

/// <summary>
/// A node's shares, in the order in which their turns have begun. While memory lacks, one whose turn is over gives way
/// to one that waits. Safe to use from any thread.
/// </summary>
internal sealed class ShareTurns(TimeSpan turn, TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly LinkedList<(LedShare Share, long Began)> _line = [];
    private readonly Dictionary<LedShare, LinkedListNode<(LedShare, long)>> _places = [];

    public void Add(LedShare share)
    {
        lock (_gate)
        {
            _places.Add(share, _line.AddLast((share, time.GetTimestamp())));
        }
    }

    public void Remove(LedShare share)
    {
        lock (_gate)
        {
            if (_places.Remove(share, out var place))
            {
                _line.Remove(place);
            }
        }
    }

    /// <summary>The first share, if its turn is over. It gets another, in case it cannot give way.</summary>
    public LedShare? TakeOverdue()
    {
        lock (_gate)
        {
            if (_line.First is not { } first || time.GetElapsedTime(first.Value.Began) < turn)
            {
                return null;
            }

            _line.Remove(first);
            first.ValueRef.Began = time.GetTimestamp();
            _line.AddLast(first);
            return first.Value.Share;
        }
    }
}
