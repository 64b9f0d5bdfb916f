using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Fetching;

/// <summary>
/// Counts the partitions that all waiting fetches hold, for as long as their clients want to wait, and bounds them. Fetches of up to 50 partitions may always wait, unless connections have used up
/// their memory. Those of up to 1,000 have a limit together, and larger ones another, so that few wide fetches do not take the places of many ordinary ones. Safe to call from any thread.
/// </summary>
/// <remarks>
/// The clients of an address may hold as many places as are free. So one address takes half of them, two take a third each, and there are always some for the next one. Places are never
/// promised for longer than a few seconds: when more addresses come, those that hold more than is free have to ask again.
/// </remarks>
/// <param name="max">The most partitions of each of the two kinds.</param>
/// <param name="memory">Is told what the partitions take.</param>
public sealed class WaitingPartitions(int max, ConnectionMemory memory)
{
    /// <summary>About the memory of a partition in a waiting fetch.</summary>
    private const int BytesOfPartition = 400;

    private const int AlwaysAllowed = 50, AllowedWhenFull = 5, Ordinary = 1000, MaxPartitions = 500_000;

    private readonly Places _ordinary = new(max), _wide = new(max);

    /// <summary>Each kind may take an eighth of the connections' memory.</summary>
    public WaitingPartitions(ConnectionMemory memory)
        : this((int)Math.Min(MaxPartitions, memory.Limit / 8 / BytesOfPartition), memory)
    {
    }

    /// <summary>The most places that one fetch can get.</summary>
    public int MaxPerFetch => max / 2;

    /// <summary>Another count, for another kind of wait.</summary>
    public WaitingPartitions WithSameLimits() => new(max, memory);

    /// <summary>Asks for the places of a fetch that is about to wait. Dispose the result when it no longer waits.</summary>
    /// <returns>Null when there is no room.</returns>
    public Wait? TryEnter(IPAddress client, int partitions)
    {
        var places = partitions <= (memory.IsFull ? AllowedWhenFull : AlwaysAllowed) ? null : partitions <= Ordinary ? _ordinary : _wide;
        if (places?.TryTake(client, partitions) == false)
        {
            return null;
        }

        memory.Add((long)partitions * BytesOfPartition);
        return new Wait(memory, places, client, partitions);
    }

    /// <summary>The places of one waiting fetch. Dispose it once.</summary>
    public sealed class Wait(ConnectionMemory memory, Places? places, IPAddress client, int partitions) : IDisposable
    {
        /// <summary>False when the clients of the same address hold more places than are free.</summary>
        public bool MayGoOn => places?.MayKeep(client) ?? true;

        public void Dispose()
        {
            memory.Add(-(long)partitions * BytesOfPartition);
            places?.GiveBack(client, partitions);
        }
    }

    public sealed class Places(int max)
    {
        private readonly Lock _lock = new();
        private readonly Dictionary<IPAddress, int> _taken = [];
        private int _free = max;

        public bool TryTake(IPAddress client, int count)
        {
            lock (_lock)
            {
                var taken = _taken.GetValueOrDefault(client) + count;
                if (taken > _free)
                {
                    return false;
                }

                _taken[client] = taken;
                _free -= count;
                return true;
            }
        }

        public bool MayKeep(IPAddress client)
        {
            lock (_lock)
            {
                return _taken.GetValueOrDefault(client) <= _free;
            }
        }

        public void GiveBack(IPAddress client, int count)
        {
            lock (_lock)
            {
                _free += count;
                _taken.AddTo(client, -count);
            }
        }
    }
}
