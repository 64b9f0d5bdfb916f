using System.Net;

namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// The connections whose peers have not proved yet that they are nodes. A new one is always let in. When there are
/// too many, the address with the most loses its oldest, so strangers cannot keep a node out. Safe to call from any
/// thread.
/// </summary>
internal sealed class PendingHandshakes
{
    public const int Limit = 32;

    private readonly Lock _lock = new();
    private readonly List<(IPAddress Address, NodeLink Link)> _pending = [];

    public void Add(IPAddress address, NodeLink link)
    {
        NodeLink? displaced = null;
        lock (_lock)
        {
            _pending.Add((address, link));
            if (_pending.Count > Limit)
            {
                var crowd = _pending.CountBy(pending => pending.Address).MaxBy(count => count.Value).Key;
                var oldest = _pending.FindIndex(pending => pending.Address.Equals(crowd));
                displaced = _pending[oldest].Link;
                _pending.RemoveAt(oldest);
            }
        }

        displaced?.Close();
    }

    public void Remove(NodeLink link)
    {
        lock (_lock)
        {
            _pending.RemoveAll(pending => pending.Link == link);
        }
    }
}
