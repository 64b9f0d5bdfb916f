using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Replication.Local;
using FlyMQ.Storage;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>
/// Stands for <c>LocalPartitions</c>: creates, assigns and discards partitions, some time after the image.
/// </summary>
internal sealed class HostedPartitions(BrokerProcess process)
{
    private const int RetryMs = 1000;

    private readonly World _world = process.World;
    private readonly HashSet<int> _underWay = [];
    private readonly ThrottledReplicas _throttled = new(process.Configs, process.Clock);
    private TopicConfig? _config;
    private TopicImage? _topic;
    private PartitionRules _rules = new() { Compact = process.Cluster.Settings.Compaction is not null, Delete = true };

    public PartitionSet Partitions { get; } = new();

    /// <summary>By their index; null for those that are not open.</summary>
    public Partition?[] Open { get; } = new Partition?[process.Cluster.Settings.Partitions];

    /// <summary>The version of the image that the partitions show.</summary>
    public long Version { get; private set; }

    public bool IsIdle => _underWay.Count == 0;

    /// <summary>The logs' configuration. A tiered run may stop their compaction with <c>cleanup.policy</c>.</summary>
    public LogConfig LogConfig =>
        _topic?.Configs.GetValueOrDefault("cleanup.policy") == "delete"
            ? process.Logs.Config with
            {
                Compaction = null,
            }
            : process.Logs.Config;

    private LogStore Store => process.Logs.Store;

    public void Start()
    {
        Apply();
        process.Start(Follow());
    }

    public void Discard(Partition partition, LeaderEpoch epoch) => process.After(_world.Delay(5), () =>
        {
            var index = partition.Id.Partition;
            if (Open[index] != partition || partition.View.LeaderEpoch != epoch || Store.Failure is not null)
            {
                return;
            }

            _world.Count(Happening.Discard);
            _world.Tell($"Node {process.Machine} discards partition {index}.");
            Discard(index);
        });

    private void Discard(int index)
    {
        if (Open[index] is { } partition)
        {
            Open[index] = null;
            Partitions.Remove(partition);
            process.Tiering?.Tiers.Forget(partition);
            process.Fetches.OnAssigned(partition, PartitionImage.NoLeader);
            partition.Close();
        }

        if (Store.Failure is null)
        {
            ChangeFiles(index, () => Store.DiscardAsync([process.Cluster.OwnIdOf(index)]).Done());
        }
    }

    private IEnumerable<Wait> Follow()
    {
        while (true)
        {
            yield return Wait.Until(() => process.Image.Version > Version);
            yield return Wait.For(_world.Chance(20 * _world.SlowShare) ? _world.Random.Next(500) : _world.Delay(3));
            Apply();
        }
    }

    private void Apply()
    {
        var (image, before) = (process.Image, _topic);
        (Version, _topic) = (image.Version, image.TopicOrNull(process.Cluster.OwnTopicId));
        if (_topic is null)
        {
            // A deleted topic's logs stay open for the checks, and upload nothing more.
            Array.ForEach([.. Open.OfType<Partition>()], partition => process.Tiering?.Tiers.Forget(partition));
            return;
        }

        process.Mirroring?.OnChanged();
        _throttled.SetRates(image);
        _config = process.Configs.TopicConfig(image, _topic);
        _rules = _rules with
        {
            MinInSyncReplicas = _config.MinInsyncReplicas,
            AcceptsLoss = _config.UncleanLeaderElection,
        };
        foreach (var partition in Open)
        {
            partition?.Rules = _rules;
        }

        if (!ReferenceEquals(before, _topic))
        {
            Update();
        }
    }

    private void Update()
    {
        if (_topic is null)
        {
            return;
        }

        foreach (var index in Enumerable.Range(0, Open.Length).Where(index => !_underWay.Contains(index)))
        {
            var id = process.Cluster.OwnIdOf(index);
            var state = _topic.Partitions[index];
            if (!state.Replicas.Contains(process.Machine))
            {
                if (Store.Find(id) is { } left)
                {
                    Assert.True(
                        MovedLogs.HasLeft(left.LatestEpoch, state, process.Machine),
                        "A moved log would stay on the disk."
                    );
                    _world.Count(Happening.MovedLogDeleted);
                    Discard(index);
                }

                continue;
            }

            if (Store.Find(id) is { } log)
            {
                var seen = Open[index]?.View.LeaderEpoch ?? LeaderEpoch.None;
                if (MovedLogs.MayHaveMissedCleaning(log, state, process.Machine, seen))
                {
                    Discard(index);
                    continue;
                }

                Assign(Open[index] ??= OpenOn(log), state);
                continue;
            }

            ChangeFiles(
                index,
                () => Store.CreateAsync(SimulatedCluster.TopicName, [id], process.Logs.Config).Done(),
                repeatsItself: false
            );
        }
    }

    /// <param name="repeatsItself">The partition stays under way until a failed change has succeeded.</param>
    private void ChangeFiles(int index, Action change, bool repeatsItself = true)
    {
        _underWay.Add(index);
        process.After(_world.Delay(20), Try);

        void Try()
        {
            if (process.Node.DiskHangs)
            {
                process.After(100, Try);
                return;
            }

            try
            {
                change();
                _underWay.Remove(index);
                Update();
            }
            catch (IOException e) when (process.Disk.Capacity != long.MaxValue || process.Disk.WasFull)
            {
                _world.Tell($"Node {process.Machine} cannot change partition {index} now: {e.Message}");
                if (!repeatsItself)
                {
                    _underWay.Remove(index);
                }

                process.After(RetryMs, repeatsItself ? Try : Update);
            }
        }
    }

    private Partition OpenOn(IPartitionLog log)
    {
        if (process.Cluster.Settings.Fault == PlantedFault.TruncatesToWatermark && log.FenceReason is null)
        {
            log.TruncateAsync(Offset.Max(log.HighWatermark, log.StartOffset)).Done();
        }

        var partition = new Partition(
            new SlowLog(log, process),
            _rules,
            new ProducerOptions(),
            process.Clock,
            process.Log
        );
        Partitions.Add(partition);
        return partition;
    }

    private void Assign(Partition partition, PartitionImage state)
    {
        var balancesLeaders = process.Cluster.Settings.Controller.BalancesLeaders;
        var assignment = ReplicaAssignments.Of(process.Machine, state, balancesLeaders);
        _throttled.Configure(partition, _config!);
        partition.Mirror = ReplicaAssignments.MirrorMarkOf(_topic!, partition.Id.Partition);
        process.Mirroring?.OnChanged();
        if (process.Tiering is { } tiering)
        {
            // The last round's retention was allowed for that moment only.
            partition.Log.Config = LogConfig;
            tiering.Tiers.Configure(partition, _topic!, _config!);
        }

        if (state.Replicas.Length == 1 && !partition.IsReplicated)
        {
            if (state.Leader != process.Machine)
            {
                partition.Resign(state.LeaderEpoch);
            }
            else if (!partition.Lead(state.LeaderEpoch))
            {
                process.After(RetryMs, Update);
            }

            return;
        }

        if (!partition.Assign(assignment))
        {
            process.After(RetryMs, Update);
        }

        process.Fetches.OnAssigned(partition, state.Leader);
    }
}
