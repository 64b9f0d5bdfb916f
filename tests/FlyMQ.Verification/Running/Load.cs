using FlyMQ.Protocol;
using FlyMQ.Verification.Actors;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Measuring;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Transactions;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Running;

/// <summary>The whole load: the broker, those who use it, and those who disturb it.</summary>
internal sealed class Load : IAsyncDisposable
{
    private const int Keepers = 2, MembersOfGroup = 3;
    // Producers get so long to have their last batches answered, and readers to read the rest.
    private static readonly TimeSpan Ending = TimeSpan.FromSeconds(120);

    private readonly LoadOptions _options;
    private readonly BrokerUnderTest? _broker;
    private SmallDisk? _disk;
    private int _lastProducer;

    public Load(LoadOptions options, Action<Finding> found)
    {
        _options = options;
        Topics = new Topics(options.Topics);
        Cluster = options.IsCluster ? new ClusterUnderTest(options, Topics) : null;
        _broker = options.IsCluster ? null : new BrokerUnderTest(options.Binary);
        Findings = new Findings(() => $"{DateTime.UtcNow:HH:mm:ss.fff} {Cluster?.Situation ?? $"life {_broker!.Life} sync={_broker.Sync}"}") { Found = found };
        Context = new LoadContext(Findings, Tally, options.IsCluster);
    }

    public bool TopicsMayExpire => !_options.Avoid.HasFlag(Avoid.Retention);

    public bool IsTiered => _options.IsTiered;

    /// <summary>Null for a single node.</summary>
    public ClusterUnderTest? Cluster { get; }
    public Topics Topics { get; }
    public Tally Tally { get; } = new();
    public Findings Findings { get; }
    public PauseTable Pauses { get; } = new();
    public LoadContext Context { get; }

    /// <summary>Data and log of the broker; deleted at the end unless something is wrong in them.</summary>
    public string Folder => Cluster?.Folder ?? _broker!.Folder;

    /// <summary>Errors that a client meets while a broker starts, ends, or has no room, and after which it tries again.</summary>
    public bool IsPassing(ErrorCode error) => error is ErrorCode.KafkaStorageError or ErrorCode.LeaderNotAvailable or ErrorCode.NotLeaderOrFollower
        or ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId or ErrorCode.RequestTimedOut or ErrorCode.NotEnoughReplicas or ErrorCode.NotController
        || (Cluster is not null && error is ErrorCode.NotEnoughReplicasAfterAppend or ErrorCode.FencedLeaderEpoch or ErrorCode.UnknownLeaderEpoch
            or ErrorCode.OffsetNotAvailable or ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.CoordinatorLoadInProgress);

    /// <summary>Reports an error of a cluster after which a client would not ask again.</summary>
    public void RequireRetriable(ErrorCode error, string wanted)
    {
        if (Cluster is not null && error != ErrorCode.None && !IsPassing(error))
        {
            Report(Wrong.Refused, wanted, $"{error}");
        }
    }

    public int AnyNode(Random random) => Cluster is null ? Route.NoNode : Cluster.AnyMember(random);

    public bool IsLasting(TopicModel topic) => topic.Number < _options.LastingTopics;

    /// <summary>A permit for each keeper, which holds it while it deletes and creates a topic.</summary>
    public SemaphoreSlim TopicChanges { get; } = new(Keepers);

    /// <summary>No topic is deleted or created during <paramref name="work"/>.</summary>
    public async Task WithSteadyTopicsAsync(Func<Task> work)
    {
        await Task.WhenAll(Enumerable.Range(0, Keepers).Select(_ => TopicChanges.WaitAsync())).WaitAsync(Ending);
        try
        {
            await work();
        }
        finally
        {
            TopicChanges.Release(Keepers);
        }
    }

    /// <summary>Keeps the load of a cluster light.</summary>
    /// <param name="times">The mean rest as a multiple of <see cref="LoadOptions.RestMs"/>.</param>
    /// <param name="stop">Ends the rest early.</param>
    public Task RestAsync(Random random, int times, CancellationToken stop)
        => _options.RestMs == 0 ? Task.CompletedTask : Task.WhenAny(Task.Delay(random.Next(2 * times * _options.RestMs), stop));

    public Task RestAsync(Random random, int times = 1) => RestAsync(random, times, CancellationToken.None);

    /// <summary>Waits for a single node. Null if a node of a cluster is away.</summary>
    public async Task<BrokerConnection?> ConnectAsync(string clientId, int node)
    {
        var connection = Cluster is null ? await BrokerConnection.OpenAsync(_broker!, clientId, CancellationToken.None) : await Cluster.TryConnectAsync(node, clientId);
        Interlocked.Add(ref Tally.Connections, connection is null ? 0 : 1);
        return connection;
    }

    /// <summary>Something is wrong that belongs to no partition.</summary>
    public void Report(Wrong kind, string expected, string found) => Findings.Add(new Finding(kind, "", -1, -1, expected, found));

    /// <param name="interrupt">Ends the run early. Records that nobody has read by then are not verified.</param>
    public async Task RunAsync(CancellationToken interrupt = default)
    {
        try
        {
            await RunToTheEndAsync(interrupt);
        }
        catch (OperationCanceledException) when (interrupt.IsCancellationRequested)
        {
            // The findings so far are the result.
        }
    }

    private async Task RunToTheEndAsync(CancellationToken interrupt)
    {
        if (_broker is not null && _options.DiskMegabytes > 0)
        {
            _disk = await SmallDisk.MountAsync(_broker.DataFolder, _options.DiskMegabytes)
                ?? throw new NotSupportedException("this user may not mount a file system in a namespace of its own");
        }

        var random = new Random(_options.Seed);
        IChaos chaos = Cluster is null ? new Chaos(_broker!, _disk, this, _options, random, interrupt) : new ClusterChaos(Cluster, this, _options, random, interrupt);
        if (!await chaos.StartAsync())
        {
            return;
        }

        using var stopProducing = CancellationTokenSource.CreateLinkedTokenSource(interrupt);
        using var stopReading = CancellationTokenSource.CreateLinkedTokenSource(interrupt);
        var keepers = Enumerable.Range(0, Keepers).Select(k => new TopicKeeper(this, k, Keepers, RandomOf(100 + k))).ToList();
        await Task.WhenAll(keepers.Select(k => k.CreateAllAsync())).WaitAsync(interrupt);
        List<Task> readers = [.. Enumerable.Range(0, _options.Readers).Select(r => Task.Run(() => new Reader(this, r, _options.Readers, RandomOf(200 + r)).RunAsync(stopReading.Token)))];
        using var transactions = _options.Avoid.HasFlag(Avoid.Transactions) ? null : new TransactionLoad(this, RandomOf(302), stopReading.Token);
        List<Task> others =
        [
            Task.Run(() => transactions?.RunAsync(stopProducing.Token) ?? Task.CompletedTask),
            .. keepers.Select(k => Task.Run(() => k.RunAsync(stopProducing.Token))),
            Task.Run(() => new RecordDeleter(this, RandomOf(300)).RunAsync(stopProducing.Token)),
            Task.Run(() => new TimeSeeker(this, RandomOf(301)).RunAsync(stopProducing.Token)),
            .. Enumerable.Range(0, _options.Groups).SelectMany(g => StartGroup(g, stopProducing.Token)),
            .. Enumerable.Range(0, _options.Producers).Select(p => Task.Run(() => ProduceAsync(RandomOf(400 + p), stopProducing.Token))),
        ];
        try
        {
            if (await chaos.DisturbAsync(() => others.Concat(readers).FirstOrDefault(t => t.IsFaulted)))
            {
                await stopProducing.CancelAsync();
                await Task.WhenAll(others).WaitAsync(Ending, interrupt);
                // In a new life nothing is under way any more: what is not read now is not there.
                if (await chaos.KillAndStartAsync() && await ReadTheRestAsync(transactions, interrupt) && chaos is ClusterChaos ofCluster)
                {
                    await stopReading.CancelAsync();
                    await Task.WhenAll(readers).WaitAsync(Ending, interrupt);
                    await ofCluster.StopAndCompareAsync();
                }
            }
        }
        catch (TimeoutException)
        {
            Report(Wrong.Unanswered, "all clients to come to an end", $"some that still try after {Ending.TotalSeconds} s");
        }
        finally
        {
            await stopProducing.CancelAsync();
            await stopReading.CancelAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (Cluster?.EndAsync(keep: Findings.Count > 0) ?? _broker!.DisposeAsync());
        if (_disk is not null)
        {
            await _disk.DisposeAsync(keep: Findings.Count > 0);
        }

        if (Findings.Count == 0)
        {
            Directory.Delete(Folder, recursive: true);
        }
    }

    private IEnumerable<Task> StartGroup(int number, CancellationToken stop)
    {
        var random = RandomOf(1000 + number);
        var group = new GroupModel($"group-{number}", [.. Enumerable.Range(0, 5).Select(_ => random.Next(Topics.Count)).Distinct()], Context);
        return Enumerable.Range(0, MembersOfGroup).Select(m =>
        {
            // Groups of dynamic members, of static ones, and of both.
            var instanceId = m < number % (MembersOfGroup + 1) ? $"{group.Name}-{m}" : null;
            return Task.Run(() => new GroupMember(this, group, instanceId, RandomOf(2000 + (number * MembersOfGroup) + m)).RunAsync(stop));
        });
    }

    private async Task ProduceAsync(Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await new Producer(this, ProducerPlan.Choose(random, _options.Avoid), Interlocked.Increment(ref _lastProducer), random).RunAsync(stop);
        }
    }

    private async Task<bool> ReadTheRestAsync(TransactionLoad? transactions, CancellationToken interrupt)
    {
        await (transactions?.VerifyAsync() ?? Task.CompletedTask).WaitAsync(Ending, interrupt);
        var end = DateTime.UtcNow + Ending;
        while (Topics.Present.SelectMany(t => t.Partitions).FirstOrDefault(p => !p.IsSettled || (Cluster is not null && !p.IsReadIn(Cluster.Life))) is { } behind)
        {
            if (DateTime.UtcNow > end)
            {
                behind.Report(Wrong.Unanswered, -1, "all records to be read", $"some missing after {Ending.TotalSeconds} s");
                return false;
            }

            await Task.Delay(20, interrupt);
        }

        return true;
    }

    private Random RandomOf(int actor) => new(unchecked((_options.Seed * 1_000_003) + actor));
}
