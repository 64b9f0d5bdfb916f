using FlyMQ.Metadata;

namespace FlyMQ.Replication.Local;

/// <summary>
/// The changes of the metadata that the node has yet to follow, merged into one. Clients can commit changes faster than the node applies them to thousands of partitions. A queue would grow
/// without end, and keep every image. Any thread may call it.
/// </summary>
internal sealed class PendingChanges
{
    private readonly Lock _gate = new();
    private Merged? _pending;

    /// <returns>True if no change was pending. Then the caller has to see to it that somebody takes this one.</returns>
    public bool Add(ClusterChange change)
    {
        lock (_gate)
        {
            var isFirst = _pending is null;
            _pending ??= new Merged(change.Before);
            _pending.After = change.After;
            _pending.ConfiguresBroker |= change.Configs.Any(resource => resource.Type == ConfigResourceType.Broker);
            foreach (var topic in change.Topics)
            {
                _pending.Topics.TryAdd(topic, change.After.Version);
            }

            return isFirst;
        }
    }

    /// <summary>Called once for each <see cref="Add"/> that has returned true.</summary>
    public Merged Take()
    {
        lock (_gate)
        {
            (var taken, _pending) = (_pending!, null);
            return taken;
        }
    }

    internal sealed class Merged(ClusterImage before)
    {
        public ClusterImage Before { get; } = before;

        public ClusterImage After { get; set; } = before;

        /// <summary>The topics that were created, changed or deleted, each with the version of its first change. The changes take turns at the files (<see cref="TopicFiles"/>).</summary>
        public Dictionary<Guid, long> Topics { get; } = [];

        /// <summary>A broker's settings have changed. They are the defaults of every topic.</summary>
        public bool ConfiguresBroker { get; set; }
    }
}
