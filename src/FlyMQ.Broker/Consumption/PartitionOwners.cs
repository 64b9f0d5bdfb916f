using System.Collections.Concurrent;
using FlyMQ.Broker.Requests;
using FlyMQ.Coordination.Groups;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Broker.Consumption;

/// <summary>
/// Which members of which groups read a partition, as the last completed generation of each group has it. Changed by the groups' shards when a group's record is
/// applied, under a lock; looked up by fetches, without one and without allocation.
/// </summary>
public sealed class PartitionOwners : IConsumptionAttribution
{
    /// <summary>The most owners of a partition that are told apart. Each change copies them.</summary>
    private const int MaxOwners = 1000;

    /// <summary>The most groups with one client id that are told apart by their connections. The work of a fetch grows with the square of it.</summary>
    private const int MaxNamesakes = 8;

    /// <summary>The most owners that a fetch looks through for one partition. If more have its client id and host, it is counted for none of them.</summary>
    private const int MaxCompared = 32;

    private readonly Lock _changing = new();
    private readonly ConcurrentDictionary<(string Topic, int Partition), Owners> _owners = new();
    private readonly Dictionary<string, List<(string Topic, int Partition)>> _ofGroup = new(StringComparer.Ordinal);

    /// <summary>Where members began to fetch.</summary>
    public FetchStarts Starts { get; init; } = new();

    /// <summary>How members have fetched since.</summary>
    public FetchTrails Trails { get; init; } = new();

    public FetchOwner Of(string topic, int partition, string? clientId, string clientHost, FetchingClient client)
    {
        if (!_owners.TryGetValue((topic, partition), out var owners))
        {
            return FetchOwner.Nobody(UnattributedReason.NoGroup);
        }

        var candidates = owners.CandidatesFor(clientId, clientHost);
        if (owners.Others > 0 || candidates.Length > MaxCompared)
        {
            return FetchOwner.Nobody(UnattributedReason.SeveralGroups);
        }

        if (OwnerFor(candidates, clientId, clientHost, client) is { } own)
        {
            return FetchOwner.To(own.Label);
        }

        string? found = null;
        foreach (var owner in candidates)
        {
            if (!owner.Is(clientId, clientHost) || owner.Label == found)
            {
                continue;
            }

            if (found is not null)
            {
                return FetchOwner.Nobody(UnattributedReason.SeveralGroups);
            }

            found = owner.Label;
        }

        return found is null ? FetchOwner.Nobody(UnattributedReason.OtherClient) : FetchOwner.To(found);
    }

    public FetchTrail? Fetches(string topic, TopicIdPartition id, string? clientId, string clientHost, FetchingClient client, Offset from)
    {
        client.Fetches();
        if (!_owners.TryGetValue((topic, id.Partition), out var owners))
        {
            return null;
        }

        var candidates = owners.CandidatesFor(clientId, clientHost);
        if (candidates.Length > MaxCompared && candidates[^1].HasFetched)
        {
            // The last candidate is the newest. If it has fetched, an earlier call has marked all the others.
            return null;
        }

        if (owners.Others == 0)
        {
            Conclude(candidates, clientId, clientHost, client);
        }

        var own = candidates.Length > MaxCompared ? null : OwnerFor(candidates, clientId, clientHost, client);
        own?.IsReadBy(client);
        var (matches, trail) = (0, (FetchTrail?)null);
        foreach (var owner in candidates)
        {
            if (own is null ? owner.Is(clientId, clientHost) : owner == own)
            {
                if (!owner.HasFetched)
                {
                    Begin(owner, id, from);
                }

                if (++matches > 1)
                {
                    trail?.MayHaveFetched(client);
                    owner.Trail?.MayHaveFetched(client);
                }

                trail = owner.Trail;
            }
        }

        trail = matches == 1 ? trail : null;
        trail?.Fetched(client, from.Value);
        return trail;
    }

    /// <summary>True if a fetch of the group's member would leave its mark in <see cref="Trails"/>.</summary>
    public bool SeesFetchesOf(string group, string topic, int partition) =>
        _owners.TryGetValue((topic, partition), out var owners)
        && Array.Find(owners.Known, owner => owner.Group == group) is { } own
        && Array.FindAll(owners.Known, owner => owner.Key == own.Key).Length <= MaxCompared
        && (!own.HasFetched || own.Trail is not null);

    /// <summary>Replaces the partitions that belong to a group.</summary>
    /// <param name="group">Its id.</param>
    /// <param name="label">The name under which it is counted.</param>
    /// <param name="assigned">The partitions that its members read.</param>
    public void Set(string group, string label, IEnumerable<AssignedPartition> assigned)
    {
        // All shards share the lock, and a group may have ten thousand partitions. Each partition's owners are copied once.
        var byPartition = assigned.Distinct().ToLookup(one => (one.Topic, one.Partition));
        lock (_changing)
        {
            Forget(group);
            List<(string, int)>? partitions = null;
            foreach (var partition in byPartition)
            {
                var owners = _owners.GetValueOrDefault(partition.Key) ?? new Owners([], 0);
                Owner[] added = [.. partition.Select(one => new Owner(group, label, one.ClientId, one.ClientHost))];
                var room = Math.Min(added.Length, MaxOwners - owners.Known.Length);
                _owners[partition.Key] = new Owners(room == 0 ? owners.Known : Merged(owners.Known, added[..room]), owners.Others + added.Length - room);
                (partitions ??= []).AddRange(Enumerable.Repeat(partition.Key, added.Length));
            }

            if (partitions is not null)
            {
                _ofGroup[group] = partitions;
            }
        }
    }

    /// <summary>The group has nothing any more.</summary>
    public void Remove(string group)
    {
        lock (_changing)
        {
            Forget(group);
            Starts.ForgetGroup(group);
            Trails.ForgetGroup(group);
        }
    }

    /// <summary>
    /// Finds a connection's group where several have the same client id on one host. It is the only one that has the partition, or the only one whose member is not reading it over another
    /// connection.
    /// </summary>
    private static void Conclude(ReadOnlySpan<Owner> candidates, string? clientId, string clientHost, FetchingClient client)
    {
        var (possible, free) = (0, 0);
        (Owner? Possible, Owner? Free) last = default;
        foreach (var owner in candidates)
        {
            if (owner.Is(clientId, clientHost))
            {
                (possible, last.Possible) = (possible + 1, owner);
                if (possible > MaxNamesakes)
                {
                    return;
                }

                (free, last.Free) = owner.Reader is not null ? (free, last.Free) : (free + 1, owner);
            }
        }

        if (possible == 1)
        {
            client.Conclude(last.Possible!.Group);
        }
        else if (free == 1 && client.IsUnknown)
        {
            client.Conclude(last.Free!.Group, ReadersOf([.. candidates], clientId, clientHost));
        }
    }

    private static IEnumerable<FetchingClient> ReadersOf(Owner[] candidates, string? clientId, string clientHost) =>
        candidates.Where(owner => owner.Is(clientId, clientHost)).Select(owner => owner.Reader).OfType<FetchingClient>();

    private static Owner? OwnerFor(ReadOnlySpan<Owner> candidates, string? clientId, string clientHost, FetchingClient client)
    {
        var group = client.Group;
        foreach (var owner in group is null ? [] : candidates)
        {
            if (owner.Group == group && owner.Is(clientId, clientHost))
            {
                return owner;
            }
        }

        return null;
    }

    // Keeps the order of their keys. Among equal keys the added ones come last.
    private static Owner[] Merged(Owner[] known, Owner[] added)
    {
        var merged = new Owner[known.Length + added.Length];
        var (copied, at) = (0, 0);
        foreach (var owner in added.OrderBy(owner => owner.Key))
        {
            var before = CountBelow(known, owner.Key + 1L) - copied;
            known.AsSpan(copied, before).CopyTo(merged.AsSpan(at));
            (copied, at) = (copied + before, at + before);
            merged[at++] = owner;
        }

        known.AsSpan(copied).CopyTo(merged.AsSpan(at));
        return merged;
    }

    private static int CountBelow(Owner[] sorted, long key) => ~sorted.AsSpan().BinarySearch(new Below(key));

    private void Begin(Owner owner, TopicIdPartition id, Offset from)
    {
        lock (_changing)
        {
            // A group that has gone meanwhile must leave nothing here.
            if (_ofGroup.ContainsKey(owner.Group))
            {
                Starts.Note(owner.Group, id, from);
                owner.Trail = Trails.FindOrAdd(owner.Group, id);
            }

            owner.HasFetched = true;
        }
    }

    // Under the lock.
    private void Forget(string group)
    {
        if (!_ofGroup.Remove(group, out var partitions))
        {
            return;
        }

        foreach (var (key, entries) in partitions.CountBy(key => key))
        {
            var owners = _owners[key];
            var known = Array.Exists(owners.Known, o => o.Group == group) ? Array.FindAll(owners.Known, o => o.Group != group) : owners.Known;
            var left = new Owners(known, owners.Others - (entries - (owners.Known.Length - known.Length)));
            if (left.Known.Length + left.Others > 0)
            {
                _owners[key] = left;
            }
            else
            {
                _owners.TryRemove(key, out _);
            }
        }
    }

    /// <summary>The owners of one partition.</summary>
    /// <param name="Known">Those that are told apart, in the order of their keys.</param>
    /// <param name="Others">The number of those that came when there were too many.</param>
    private sealed record Owners(Owner[] Known, int Others)
    {
        /// <summary>The owners with a client's id and host, and maybe some others. A fetch has hundreds of partitions, and runs on the thread of the sockets.</summary>
        public ReadOnlySpan<Owner> CandidatesFor(string? clientId, string clientHost)
        {
            if (Known.Length <= MaxNamesakes)
            {
                return Known;
            }

            var key = Owner.KeyOf(clientId, clientHost);
            return Known.AsSpan(CountBelow(Known, key)..CountBelow(Known, key + 1L));
        }
    }

    /// <summary>Lies between the owners with a smaller key and all others.</summary>
    private readonly struct Below(long key) : IComparable<Owner>
    {
        public int CompareTo(Owner? other) => other!.Key < key ? 1 : -1;
    }

    /// <summary>A member's client, in one generation of its group.</summary>
    private sealed class Owner(string group, string label, string clientId, string clientHost)
    {
        private volatile bool _hasFetched;
        private FetchingClient? _reader;

        public string Group => group;

        public string Label => label;

        public int Key { get; } = KeyOf(clientId, clientHost);

        /// <summary>True once it was seen where the client fetches from.</summary>
        public bool HasFetched
        {
            get => _hasFetched;
            set => _hasFetched = value;
        }

        /// <summary>Set with <see cref="HasFetched"/>, if there is room.</summary>
        public FetchTrail? Trail { get; set; }

        /// <summary>The member's own connection, while it is known and open.</summary>
        public FetchingClient? Reader => Volatile.Read(ref _reader) is { IsGone: false, Group: not null } reader ? reader : null;

        public void IsReadBy(FetchingClient client)
        {
            // A member reads a partition over one connection. Of two that seem to be its own, one is not.
            if (Volatile.Read(ref _reader) != client && Interlocked.Exchange(ref _reader, client) is { IsGone: false } other && other != client)
            {
                other.Doubt();
                client.Doubt();
            }
        }

        public bool Is(string? id, string host) => Compared(id).SequenceEqual(clientId) && clientHost == host;

        /// <summary>A hash of a client's id and host. Its seed is random, so clients cannot choose it.</summary>
        public static int KeyOf(string? id, string host) => HashCode.Combine(string.GetHashCode(Compared(id)), host);

        private static ReadOnlySpan<char> Compared(ReadOnlySpan<char> id) => id[..Math.Min(id.Length, AssignedPartition.MaxClientIdLength)];
    }
}
