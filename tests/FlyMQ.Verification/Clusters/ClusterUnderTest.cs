using System.Collections.Concurrent;
using System.Net;
using System.Security.Cryptography;
using FlyMQ.TestKit.Processes;
using FlyMQ.Verification.Faults;
using FlyMQ.Verification.Running;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Clusters;

/// <summary>Broker processes with their folders, disks and network. One task changes them, and all may connect.</summary>
internal sealed class ClusterUnderTest
{
    public const int Size = 3;

    private static readonly (int File, int Journal)[] Journals = [(1 << 20, 2 << 20), (4 << 20, 16 << 20)];

    private readonly LoadOptions _options;
    private readonly ConcurrentDictionary<int, BrokerUnderTest> _nodes = [];
    private readonly List<BrokerUnderTest> _machines = [];
    private readonly Dictionary<BrokerUnderTest, string> _lists = [];
    private readonly Dictionary<int, SmallDisk> _disks = [];
    private readonly string _secret = RandomNumberGenerator.GetHexString(64);
    private volatile int[] _members = [];
    private volatile bool _hasEnded;
    private volatile int _life = 1;
    private volatile int _healedLife;
    private volatile string _lastNote = "start";

    public ClusterUnderTest(LoadOptions options, Topics topics)
    {
        _options = options;
        Settings = new(options.Settings);
        Folder = Directory.CreateTempSubdirectory("flymq-verify-").FullName;
        Network = options.HasPrivateNetwork ? new PrivateNetwork() : null;
        foreach (var node in options.BeginsAlone ? [Ids[0]] : Ids)
        {
            Add(node, options.Binary);
        }

        Routes = new Routes(this, topics);
    }

    /// <summary>The voters.</summary>
    public static IReadOnlyList<int> Ids { get; } = [.. Enumerable.Range(1, Size)];

    /// <summary>The nodes that belong to the cluster now, running or not.</summary>
    public IReadOnlyList<int> Members => _members;

    public string AdminPassword { get; } = RandomNumberGenerator.GetHexString(32);

    /// <summary>Holds a folder for each node, and <c>faults.log</c>.</summary>
    public string Folder { get; }

    /// <summary>Null on loopback.</summary>
    public PrivateNetwork? Network { get; }

    public Routes Routes { get; }

    /// <summary>Keys that the nodes get at their next starts, in addition to the usual ones or in their place.</summary>
    public Dictionary<string, string> Settings { get; }

    /// <summary>How often each <see cref="Fault"/> was made.</summary>
    public long[] Faults { get; } = new long[Enum.GetValues<Fault>().Length];

    /// <summary>A life of the cluster ends when all nodes are killed. No request outlasts that.</summary>
    public int Life => _life;

    /// <summary>The last life in which all replicas were in sync. Earlier lives' records are committed or gone for good.</summary>
    public int HealedLife => _healedLife;

    public bool HasEnded => _hasEnded;

    public string Situation => $"life {Life}, fault {Faults.Sum()}: {_lastNote}";

    private string[] HeapLimit =>
        _options.HeapBytes > 0 ? ["env", $"DOTNET_GCHeapHardLimit={_options.HeapBytes:X}"] : [];

    public BrokerUnderTest this[int node] => _nodes[node];

    /// <summary>Null if the nodes use the machine's disk.</summary>
    public SmallDisk? DiskOf(int node) => _disks.GetValueOrDefault(node);

    /// <summary>A node's data folder, as this process sees it.</summary>
    public string DataOf(int node) => Path.Combine(DiskOf(node)?.Seen ?? this[node].DataFolder, "data");

    /// <summary>Null if the nodes have the machine's clock.</summary>
    public FalseClock? ClockOf(int node) => _options.ClocksCanJump ? new FalseClock(this[node].Folder) : null;

    public IEnumerable<int> OthersThan(int node) => Members.Where(id => id != node);

    public int ClusterPortOf(int node) => this[node].Port + 1;

    public int AnyMember(Random random) => random.GetItems(_members, 1)[0];

    /// <summary>Gives an id an empty folder and new ports. A process that had the id must have ended.</summary>
    public void Add(int node, string binary)
    {
        var folder = Path.Combine(Folder, _nodes.ContainsKey(node) ? $"node-{node}-replacement" : $"node-{node}");
        var host = Network is null ? "127.0.0.1" : PrivateNetwork.HostOf(node);
        _machines.Add(_nodes[node] = new BrokerUnderTest(binary, folder, host));
        _members = [.. _nodes.Keys.Order()];
    }

    public void Remove(int node)
    {
        _nodes.TryRemove(node, out _);
        _members = [.. _nodes.Keys.Order()];
    }

    public async Task PrepareAsync()
    {
        foreach (var node in Members)
        {
            await (Network?.AddAsync(node) ?? Task.CompletedTask);
            if (_options.DiskMegabytes > 0)
            {
                _disks[node] = await SmallDisk.MountAsync(this[node].DataFolder, _options.DiskMegabytes, canHang: true)
                    ?? throw new NotSupportedException(
                        "this user may not mount a file system in a namespace of its own"
                    );
            }
        }
    }

    /// <summary>Deletes the data of all nodes, which have ended, and runs <c>flymq restore</c> on a new folder of one.</summary>
    /// <returns>The lines that it prints.</returns>
    public async Task<IReadOnlyList<string>> RestoreAsync(int node, string from, Random random)
    {
        foreach (var machine in _machines.Where(machine => Directory.Exists(machine.DataFolder)))
        {
            Directory.Delete(machine.DataFolder, recursive: true);
        }

        Note($"all folders are lost, and node {node} is restored");
        var flags = SettingsOf(node, Journals[0], random).Select(each => $"--{each.Key}={each.Value}");
        string[] arguments = ["restore", $"--from={from}", $"--data_dir={DataOf(node)}", .. flags];
        var run = (await ProgramRun.OfAsync(this[node].Binary, arguments, limit: TimeSpan.FromMinutes(3))).Succeeded();
        return [.. run.Lines, .. run.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries)];
    }

    /// <summary>Starts a node and does not wait for it.</summary>
    public void Start(int node, Random random)
    {
        var journal = Journals[random.Next(Journals.Length)];
        var sync = _options.SyncModes[random.Next(_options.SyncModes.Count)];
        this[node]
            .Start(
                [
                    .. DiskOf(node)?.Enter ?? [],
                    .. Network?.Enter(node) ?? [],
                    .. ClockOf(node)?.Enter() ?? [],
                    .. HeapLimit,
                ],
                sync,
                SettingsOf(node, journal, random)
            );
    }

    private Dictionary<string, string> SettingsOf(int node, (int File, int Journal) sizes, Random random)
    {
        var (file, journal) = sizes;
        Dictionary<string, string> settings = new()
        {
            ["node.id"] = $"{node}",
            ["security.allow_anonymous"] = Network is null ? "false" : "true",
            ["security.admin_password"] = AdminPassword,
            ["storage.journal_file_bytes"] = $"{file}",
            ["storage.journal_bytes"] = $"{journal}",
            ["storage.retention_check_interval_ms"] = "2000",
            ["storage.min_free_bytes"] = random.Next(2) == 0 ? "0" : "16777216",
            // With few commands between snapshots, a node that returns is sent one.
            ["metadata.snapshot_every_commands"] = random.Next(2) == 0 ? "20" : "10000",
            ["audit.on_failure"] = DiskOf(node) is null ? "block" : "continue",
            ["groups.initial_rebalance_delay_ms"] = "0",
            ["transactions.topic_num_partitions"] = "6",
            ["offsets.topic_num_partitions"] = "5",
        };
        if (Members.Count > 1)
        {
            // A node keeps its first list, also when a voter has moved since.
            _lists.TryAdd(this[node], string.Join(',', Ids.Select(id => $"{id}={this[id].Host}:{ClusterPortOf(id)}")));
            (settings["cluster.nodes"], settings["cluster.secret"]) = (_lists[this[node]], _secret);
        }

        foreach (var (key, value) in Settings)
        {
            settings[key] = value;
        }

        return settings;
    }

    public async Task KillAllAsync()
    {
        await Task.WhenAll(Members.Select(node => this[node].KillAsync()));
        Interlocked.Increment(ref _life);
    }

    public void NoteHealed()
    {
        _healedLife = Life;
        Note("healed");
    }

    /// <summary>Writes a line to <c>faults.log</c>. Findings name the last one.</summary>
    public void Note(string what)
    {
        _lastNote = what;
        File.AppendAllText(Path.Combine(Folder, "faults.log"), $"{DateTime.UtcNow:HH:mm:ss.fff} {Situation}\n");
    }

    /// <returns>Null if the node is away.</returns>
    /// <exception cref="OperationCanceledException">The run is over, and the ports may be somebody else's.</exception>
    public async Task<BrokerConnection?> TryConnectAsync(int node, string clientId)
    {
        if (HasEnded)
        {
            throw new OperationCanceledException();
        }

        if (!_nodes.TryGetValue(node, out var broker))
        {
            return null;
        }

        var (life, address) = (Life, new IPEndPoint(IPAddress.Parse(broker.Host), broker.Port));
        var connection = await BrokerConnection.TryOpenAsync(address, node, life, clientId);
        if (Life == life)
        {
            return connection;
        }

        connection?.Dispose();
        return null;
    }

    /// <summary>Ends the processes. The folder stays.</summary>
    /// <param name="keep">Whether the files of the disks in memory are copied into the folder.</param>
    public async ValueTask EndAsync(bool keep)
    {
        _hasEnded = true;
        await Task.WhenAll(_disks.Values.Select(disk => disk.ThawAsync()));
        foreach (var machine in _machines)
        {
            await machine.DisposeAsync();
        }

        foreach (var disk in _disks.Values)
        {
            disk.MakeRoom();
            await disk.DisposeAsync(keep);
        }

        await (Network?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}
