using System.Net;
using System.Runtime.InteropServices;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Requests that wait for their shard. Each address has a line for each group, in which its requests stay in order. The lines take turns in rounds, one request at a time. An address that has had
/// its time in a round waits for the next, because one client can have hundreds of groups with costly requests.
/// A group's appends have the same limit, because a group can have hundreds of addresses and fill the log. Touched by the shard's owner only.
/// </summary>
internal sealed class ShardTurns<TShard>
{
    private static readonly TimeSpan TimeInRound = TimeSpan.FromMilliseconds(5);

    // The requests about no entry are one group more.
    private readonly Dictionary<(string Entry, IPAddress? Network), Line> _lines = [];

    // Each line is in one of these three. Those that were put off are first in the next round.
    private readonly Queue<Line> _round = new(), _putOff = new(), _next = new();

    private readonly Dictionary<IPAddress, TimeSpan> _usedByAddress = [];

    // The key is a hash, because a name may take 64 KB, and an idle shard keeps its last keys. Entries with equal hashes share their time.
    private readonly Dictionary<int, TimeSpan> _usedByAppends = [];

    /// <summary>The number of each entry's requests that its deadlines wait for.</summary>
    private readonly Dictionary<string, int> _awaited = new(StringComparer.Ordinal);

    /// <summary>Work that waits for the requests before it, in whichever lines they are.</summary>
    private readonly Dictionary<string, Held> _held = new(StringComparer.Ordinal);

    private long _added;

    public int Count { get; private set; }

    public void Add(in ShardWork<TShard> request, bool isAwaited = true)
    {
        var key = (Entry: request.Entry ?? "", request.Network);
        if (!_lines.TryGetValue(key, out var line))
        {
            _lines[key] = line = new Line(key);
            _next.Enqueue(line);
        }

        line.Requests.Enqueue(new Waiting(request, ++_added, isAwaited));
        if (isAwaited)
        {
            _awaited.AddTo(key.Entry, 1);
        }

        Count++;
    }

    /// <summary>Adds work that comes after all awaited requests of its entry. The entry must have such a request (<see cref="HasOf"/>). Does nothing if such work waits already.</summary>
    public void AddBehind(in ShardWork<TShard> work) => _held.TryAdd(work.Entry!, new Held(work, _added) { Before = _awaited[work.Entry!] });

    public ShardWork<TShard> Take()
    {
        while (true)
        {
            if (_round.Count == 0)
            {
                BeginRound();
            }

            var line = _round.Dequeue();
            if (HasHadItsTime(line))
            {
                _putOff.Enqueue(line);
                continue;
            }

            var request = Take(line);
            EndTurn(line);
            return request;
        }
    }

    /// <summary>Notes how long the owner has worked on a request.</summary>
    public void Charge(in ShardWork<TShard> request, TimeSpan time, bool hasAppended)
    {
        if (_round.Count > 0 && request.Network is { } network)
        {
            CollectionsMarshal.GetValueRefOrAddDefault(_usedByAddress, network, out _) += time;
            if (hasAppended)
            {
                CollectionsMarshal.GetValueRefOrAddDefault(_usedByAppends, HashOf(request.Entry), out _) += time;
            }
        }
    }

    /// <summary>Whether a request is among them that an entry's deadlines wait for, such as a member's heartbeat.</summary>
    public bool HasOf(string entry) => _awaited.ContainsKey(entry);

    /// <summary>Takes out some requests. The others stay in order.</summary>
    public List<ShardWork<TShard>> TakeAll(Func<ShardWork<TShard>, bool> which)
    {
        var taken = new List<ShardWork<TShard>>();
        BeginRound();
        while (_round.TryDequeue(out var line))
        {
            var kept = new List<Waiting>();
            while (line.Requests.TryPeek(out var first))
            {
                if (which(first.Request))
                {
                    taken.Add(Take(line));
                }
                else
                {
                    kept.Add(line.Requests.Dequeue());
                }
            }

            kept.ForEach(line.Requests.Enqueue);
            EndTurn(line);
        }

        return taken;
    }

    // The limit on a group's appends does not apply to a heartbeat. Otherwise each append from another address would delay it by a round.
    private bool HasHadItsTime(Line line) => line.Key.Network is { } network
        && (_usedByAddress.GetValueOrDefault(network) >= TimeInRound || (line.Requests.Peek().Request.MayAppend && _usedByAppends.GetValueOrDefault(line.EntryHash) >= TimeInRound));

    private static int HashOf(string? entry) => StringComparer.Ordinal.GetHashCode(entry ?? "");

    private void BeginRound()
    {
        _usedByAddress.Clear();
        _usedByAppends.Clear();
        while (_putOff.TryDequeue(out var line) || _next.TryDequeue(out line))
        {
            _round.Enqueue(line);
        }
    }

    private ShardWork<TShard> Take(Line line)
    {
        var (request, number, isAwaited) = line.Requests.Dequeue();
        Count--;
        if (!isAwaited)
        {
            return request;
        }

        var entry = line.Key.Entry;
        _awaited.AddTo(entry, -1);
        if (_held.TryGetValue(entry, out var held) && number <= held.After && --held.Before == 0)
        {
            _held.Remove(entry);
            Add(held.Work);
        }

        return request;
    }

    private void EndTurn(Line line)
    {
        if (line.Requests.Count > 0)
        {
            _next.Enqueue(line);
        }
        else
        {
            _lines.Remove(line.Key);
            _lines.ShrinkIfSparse();
            // A queue may be empty now and full in the next round. So the number of lines decides its size.
            foreach (var queue in (ReadOnlySpan<Queue<Line>>)[_round, _putOff, _next])
            {
                if (SparseTables.IsSparse(_lines.Count, queue.Capacity))
                {
                    queue.TrimExcess();
                }
            }
        }
    }

    private readonly record struct Waiting(ShardWork<TShard> Request, long Number, bool IsAwaited);

    private sealed class Line((string Entry, IPAddress? Network) key)
    {
        public (string Entry, IPAddress? Network) Key => key;

        public int EntryHash { get; } = HashOf(key.Entry);

        public Queue<Waiting> Requests { get; } = new();
    }

    /// <param name="Work">The work that waits.</param>
    /// <param name="After">The number of the last request that came before it.</param>
    private sealed record Held(ShardWork<TShard> Work, long After)
    {
        /// <summary>How many requests it still waits for.</summary>
        public int Before { get; set; }
    }
}
