using System.Diagnostics;
using System.Net;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Faults;
using FlyMQ.Verification.Measuring;
using FlyMQ.Verification.Running;
using Partition = FlyMQ.Protocol.Messages.Cluster.MetadataResponse.MetadataResponsePartition;

namespace FlyMQ.Verification.Tests;

/// <summary>
/// A cluster in namespaces for a test of one fault. The test runs again in a process of its own, which is in the
/// load's namespace. A test that fails leaves the nodes' folders and logs behind.
/// </summary>
internal sealed class FaultScene
{
    /// <summary>The tests of this collection run one after the other, because each needs the machine.</summary>
    public const string Collection = "faults";

    private const long Week = 7 * 24 * 3600 * 1000;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(45);
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly List<MeasuredTopic> _topics = [];
    private readonly Dictionary<int, Task> _routes = [];
    private readonly Random _random;
    private long _faultBegan;

    private FaultScene(int seed, bool clocksCanJump)
    {
        _random = new Random(seed);
        LoadOptions options = new()
        {
            Duration = TimeSpan.Zero,
            Seed = seed,
            SyncModes = ["commit"],
            DiskMegabytes = 256,
            IsCluster = true,
            HasPrivateNetwork = true,
            ClocksCanJump = clocksCanJump,
            Binary = BrokerBinary.Path,
        };
        Cluster = new ClusterUnderTest(options, new Topics(0));
    }

    /// <summary>Null in the outer process.</summary>
    public static CancellationToken? Interrupt { get; set; }

    public ClusterUnderTest Cluster { get; }

    /// <summary>The logs since the last fault began.</summary>
    public NodeLogs Logs { get; private set; } = null!;

    public int Controller => Cluster.Routes.Controller;

    public int NotController => Cluster.OthersThan(Controller).First();

    /// <param name="prepare">Changes the cluster before it starts.</param>
    public static async Task RunAsync(
        Func<FaultScene, Task> test,
        Action<ClusterUnderTest>? prepare = null,
        bool clocksCanJump = false
    )
    {
        if (Interrupt is null)
        {
            await RunInsideAsync();
            return;
        }

        var seed = Random.Shared.Next(1_000_000);
        var scene = new FaultScene(seed, clocksCanJump);
        var hasPassed = false;
        try
        {
            prepare?.Invoke(scene.Cluster);
            await scene.Cluster.PrepareAsync();
            scene.Start([.. scene.Cluster.Members]);
            var logs = scene.Logs = new NodeLogs(scene.Cluster);
            await scene.HealAsync();
            await test(scene);
            await scene.HealAsync();
            await scene.RequireAllRecordsAsync();
            Assert.All(logs.Controllers.GroupBy(controller => controller.Term), term => Assert.Single(term));
            hasPassed = true;
        }
        finally
        {
            await scene.EndAsync(keep: !hasPassed && !Interrupt.Value.IsCancellationRequested, seed);
        }
    }

    public static Task HoldAsync(int seconds) => Task.Delay(TimeSpan.FromSeconds(seconds), Interrupt!.Value);

    /// <param name="flaw">Null once all is as wanted.</param>
    public static async Task UntilAsync(string wanted, Func<Task<string?>> flaw, TimeSpan? patience = null)
    {
        for (var clock = Stopwatch.StartNew(); await flaw() is { } found; await Task.Delay(50, Interrupt!.Value))
        {
            Assert.True(
                clock.Elapsed < (patience ?? Patience),
                $"Expected {wanted}, found {found} after {clock.Elapsed.TotalSeconds:0} s."
            );
        }
    }

    /// <summary>Writes one batch with acks=all.</summary>
    public static Task WriteAsync(PartitionClient partition, int records, int padding = 0) =>
        UntilAsync("an acknowledgement", async () =>
            await partition.WriteAsync(acks: -1, records, padding) is not ErrorCode.None and var error
                ? $"{error}"
                : null
        );

    public void Start(params int[] nodes)
    {
        foreach (var node in nodes)
        {
            Cluster.Start(node, _random);
            if (!_routes.ContainsKey(node))
            {
                _routes[node] = Cluster.Routes.FollowAsync(node);
            }
        }
    }

    public async Task StopAsync(int node) => Assert.Null(await Cluster[node].StopAsync());

    /// <param name="replicas">The nodes of each partition, the preferred leader first.</param>
    public async Task<MeasuredTopic> CreateAsync(params int[][] replicas)
    {
        var topic = new MeasuredTopic(Cluster, $"topic-{_topics.Count}", replicas);
        _topics.Add(topic);
        await UntilAsync("a new topic", () => topic.TryCreateAsync(retentionMs: Week));
        await HealAsync();
        return topic;
    }

    /// <summary>Creates a topic, and returns once its steady producers have had acknowledgements.</summary>
    public async Task<MeasuredTopic> ProduceAsync(params int[][] replicas)
    {
        var topic = await CreateAsync(replicas);
        topic.StartProducing();
        await UntilFlowingAsync(topic);
        return topic;
    }

    /// <summary>The replicas of a partition that this node leads.</summary>
    public int[] LedBy(int node) => [node, .. Cluster.OthersThan(node)];

    /// <summary>Marks the moment from which pauses, logs and changes count.</summary>
    public void NoteFault(string what)
    {
        Cluster.Note(what);
        Cluster.Routes.Changes.Reset();
        (Logs, _faultBegan) = (new NodeLogs(Cluster), Stopwatch.GetTimestamp());
    }

    public Task<IAsyncDisposable> BeginAsync(Fault fault, int node)
    {
        NoteFault($"{fault} of node {node}, controller {Controller}");
        return PartialFaults.BeginAsync(Cluster, fault, node, _random);
    }

    public static Task UntilFlowingAsync(MeasuredTopic topic)
    {
        var since = Stopwatch.GetTimestamp();
        // More than a slow disk lets pass between two of its stalls.
        return UntilAsync("records to flow", () => Task.FromResult(topic.FindStall(since, records: 30)));
    }

    public void PrintPause(MeasuredTopic topic) =>
        Console.WriteLine(
            $"longest pause: {topic.PausesSince(_faultBegan).Max(pause => pause.Length).TotalSeconds:0.0} s"
        );

    /// <summary>Waits until these nodes tell of all the test's partitions what is wanted.</summary>
    public Task UntilAllAsync(
        string wanted,
        IEnumerable<int> nodes,
        Func<Partition, bool> isRight,
        TimeSpan? patience = null
    ) =>
        UntilToldAsync(
            wanted,
            nodes,
            told => _topics.Select(topic => FlawOf(told, topic, isRight)).FirstOrDefault(flaw => flaw is not null),
            patience
        );

    public Task UntilToldAsync(
        string wanted,
        IEnumerable<int> nodes,
        Func<MetadataResponse, string?> flaw,
        TimeSpan? patience = null
    )
    {
        var since = Stopwatch.GetTimestamp();
        return UntilAsync(
            wanted,
            () => Task.FromResult(nodes.Select(FlawAt).FirstOrDefault(found => found is not null)),
            patience
        );

        string? FlawAt(int node) =>
            (Cluster.Routes.ToldBy(node, since) is { } told ? flaw(told) : "no answer") is { } found
                ? $"{found} at node {node}"
                : null;
    }

    public Task UntilReplacedAsync(int node) =>
        UntilAllAsync($"other leaders than node {node}", Cluster.OthersThan(node), partition =>
            partition.LeaderId >= 0 && partition.LeaderId != node
        );

    public async Task HealAsync(TimeSpan? patience = null)
    {
        await UntilToldAsync("all nodes and a controller", Cluster.Members, told =>
            told.Brokers.Count == Cluster.Members.Count && told.ControllerId >= 0
                ? null
                : $"{told.Brokers.Count} brokers and controller {told.ControllerId}"
        );
        await UntilAllAsync(
            "leaders and full ISRs",
            Cluster.Members,
            partition => partition.LeaderId >= 0 && partition.IsrNodes.Count == partition.ReplicaNodes.Count,
            patience
        );
        await Task.WhenAll(Cluster.Members.Select(node => UntilReadyAsync(node, HttpStatusCode.OK)));
        Cluster.NoteHealed();
    }

    public Task UntilReadyAsync(int node, HttpStatusCode wanted) =>
        UntilAsync($"{wanted} from /ready of node {node}", async () =>
        {
            using var answer = await Http.GetAsync(
                $"http://{Cluster[node].Host}:{Cluster[node].HealthPort}/ready",
                Interrupt!.Value
            );
            return answer.StatusCode == wanted
                ? null
                : $"{answer.StatusCode} {await answer.Content.ReadAsStringAsync()}";
        });

    /// <summary>Stops the steady producers, and compares what the leaders have with what was acknowledged.</summary>
    public async Task RequireAllRecordsAsync()
    {
        foreach (var topic in _topics)
        {
            await topic.StopProducingAsync();
            await UntilAsync("every acknowledged record", topic.FindLossAsync);
        }
    }

    private static string? FlawOf(MetadataResponse told, MeasuredTopic topic, Func<Partition, bool> isRight) =>
        told.Topics.Find(other => other.Name == topic.Name) is not { Partitions.Count: > 0 } found ? $"no {topic.Name}"
        : found.Partitions.Find(partition => !isRight(partition)) is { } wrong
            ? $"{topic.Name}-{wrong.PartitionIndex} with leader {wrong.LeaderId} and ISR {string.Join(',', wrong.IsrNodes)}"
        : null;

    private static async Task RunInsideAsync()
    {
        var test = TestContext.Current;
        using var output = new StringWriter();
        string[] arguments =
        [
            "-noColor",
            "-noLogo",
            "-method",
            $"{test.TestClass!.TestClassName}.{test.TestMethod!.MethodName}",
        ];
        var code = await PrivateNetwork.RunInsideAsync(arguments, output, test.CancellationToken);
        Assert.SkipWhen(code == PrivateNetwork.Skipped, $"{output}");
        Assert.True(code == 0, $"{output}");
        Assert.Contains("Total: 1,", $"{output}", StringComparison.Ordinal);
        test.TestOutputHelper?.WriteLine($"{output}");
    }

    private async Task EndAsync(bool keep, int seed)
    {
        try
        {
            await Task.WhenAll(_topics.Select(topic => topic.DisposeAsync().AsTask()));
        }
        finally
        {
            await Cluster.EndAsync(keep);
        }

        if (keep)
        {
            Console.WriteLine($"seed {seed}, evidence in {Cluster.Folder}");
            return;
        }

        Directory.Delete(Cluster.Folder, recursive: true);
    }
}
