using System.Diagnostics.CodeAnalysis;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.ClientMetrics;

/// <summary>
/// The clients that are remembered, the one heard from last at the end; bounded, and without those that have been silent for too long. Touched under the lock of
/// <see cref="ClientTelemetry"/> only.
/// </summary>
internal sealed class ClientInstances(int max, TimeProvider time)
{
    // Silent clients are looked for when another one comes, but not each time.
    private static readonly TimeSpan LookEvery = TimeSpan.FromSeconds(1);

    private readonly Dictionary<Guid, LinkedListNode<ClientInstance>> _byId = new(SeededComparer<Guid>.Instance);
    private readonly LinkedList<ClientInstance> _byLastHeard = [];
    private long? _looked;

    public IReadOnlyCollection<ClientInstance> All => _byLastHeard;

    /// <summary>Series of all of them.</summary>
    public int SeriesCount { get; private set; }

    public bool TryFind(Guid id, [NotNullWhen(true)] out ClientInstance? instance)
    {
        instance = _byId.GetValueOrDefault(id)?.Value;
        return instance is not null;
    }

    /// <summary>The one with this identity, which is made when it is not there.</summary>
    /// <returns>And whether another one had to go for it.</returns>
    public (ClientInstance Instance, bool Evicted) Hear(ClientIdentity identity, ClientSubscription subscription, long now)
    {
        var id = identity.InstanceId;
        Expire(now);
        var evicted = false;
        if (_byId.TryGetValue(id, out var node))
        {
            _byLastHeard.Remove(node);
        }
        else
        {
            if (_byId.Count >= max)
            {
                Remove(_byLastHeard.First!);
                evicted = true;
            }

            node = new LinkedListNode<ClientInstance>(new ClientInstance(identity, time));
            _byId.Add(id, node);
        }

        _byLastHeard.AddLast(node);
        Change(node.Value, instance => instance.Hear(subscription, now));
        return (node.Value, evicted);
    }

    /// <summary>Runs a change of a client that may change its number of series.</summary>
    public void Change(ClientInstance instance, Action<ClientInstance> change)
    {
        SeriesCount -= instance.SeriesCount;
        change(instance);
        SeriesCount += instance.SeriesCount;
    }

    /// <summary>Forgets clients that have been silent for too long.</summary>
    public void Expire(long now)
    {
        if (_looked is { } looked && time.GetElapsedTime(looked, now) < LookEvery)
        {
            return;
        }

        _looked = now;
        for (var node = _byLastHeard.First; node is not null;)
        {
            var next = node.Next;
            if (node.Value.IsDead(now))
            {
                Remove(node);
            }

            node = next;
        }
    }

    private void Remove(LinkedListNode<ClientInstance> node)
    {
        // A waiting push may keep the instance in memory.
        Change(node.Value, static instance => instance.ForgetSeries());
        _byLastHeard.Remove(node);
        _byId.Remove(node.Value.Identity.InstanceId);
    }
}
