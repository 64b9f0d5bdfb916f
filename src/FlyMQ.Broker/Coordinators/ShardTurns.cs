using System.Net;
using System.Runtime.InteropServices;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Requests that wait for their shard. Groups take turns in rounds, so each of the others waits for one request of a group, however many that group has. The requests of a group stay in order. An
/// address that has had its time in a round waits for the next, because one client can have hundreds of groups with costly requests. Touched by the shard's owner only.
/// </summary>
internal sealed class ShardTurns<TShard>
{
    private static readonly TimeSpan TimeOfAddress = TimeSpan.FromMilliseconds(5);

    // The requests about no entry are one group more.
    private readonly Dictionary<string, Queue<ShardWork<TShard>>> _ofEntry = new(StringComparer.Ordinal);

    // Each entry that has requests is in one of these three. Those that were put off are first in the next round.
    private readonly Queue<string> _round = new(), _putOff = new(), _next = new();

    private readonly Dictionary<IPAddress, TimeSpan> _usedInRound = [];

    public int Count { get; private set; }

    /// <summary>The memory of all requests that wait.</summary>
    public long Bytes { get; private set; }

    public void Add(in ShardWork<TShard> request)
    {
        var entry = request.Entry ?? "";
        if (!_ofEntry.TryGetValue(entry, out var requests))
        {
            _ofEntry[entry] = requests = new Queue<ShardWork<TShard>>();
            _next.Enqueue(entry);
        }

        requests.Enqueue(request);
        Count++;
        Bytes += request.Bytes;
    }

    public ShardWork<TShard> Take()
    {
        while (true)
        {
            if (_round.Count == 0)
            {
                BeginRound();
            }

            var entry = _round.Dequeue();
            var requests = _ofEntry[entry];
            if (requests.Peek().Network is { } network && _usedInRound.GetValueOrDefault(network) >= TimeOfAddress)
            {
                _putOff.Enqueue(entry);
                continue;
            }

            var request = Take(requests);
            EndTurn(entry, requests);
            return request;
        }
    }

    /// <summary>Notes how long the owner has worked on a request.</summary>
    public void Charge(in ShardWork<TShard> request, TimeSpan time)
    {
        if (_round.Count > 0 && request.Network is { } network)
        {
            CollectionsMarshal.GetValueRefOrAddDefault(_usedInRound, network, out _) += time;
        }
    }

    /// <summary>Whether a request about an entry is among them.</summary>
    public bool HasOf(string entry) => _ofEntry.ContainsKey(entry);

    /// <summary>Takes out some requests. The others stay in order.</summary>
    public List<ShardWork<TShard>> TakeAll(Func<ShardWork<TShard>, bool> which)
    {
        var taken = new List<ShardWork<TShard>>();
        BeginRound();
        while (_round.TryDequeue(out var entry))
        {
            var requests = _ofEntry[entry];
            for (var left = requests.Count; left > 0; left--)
            {
                if (which(requests.Peek()))
                {
                    taken.Add(Take(requests));
                }
                else
                {
                    requests.Enqueue(requests.Dequeue());
                }
            }

            EndTurn(entry, requests);
        }

        return taken;
    }

    private void BeginRound()
    {
        _usedInRound.Clear();
        while (_putOff.TryDequeue(out var entry) || _next.TryDequeue(out entry))
        {
            _round.Enqueue(entry);
        }
    }

    private ShardWork<TShard> Take(Queue<ShardWork<TShard>> requests)
    {
        var request = requests.Dequeue();
        Count--;
        Bytes -= request.Bytes;
        return request;
    }

    private void EndTurn(string entry, Queue<ShardWork<TShard>> requests)
    {
        if (requests.Count > 0)
        {
            _next.Enqueue(entry);
        }
        else
        {
            _ofEntry.Remove(entry);
        }
    }
}
