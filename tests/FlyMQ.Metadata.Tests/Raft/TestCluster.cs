using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using DotNext.Net.Cluster.Consensus.Raft;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft;
using FlyMQ.Quorum.Raft.Log;
using FlyMQ.Quorum.Raft.Voting;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Metadata.Tests.Raft;

/// <summary>Three quorums in one process, on simulated disks and a network in memory. A command sets one key.</summary>
internal sealed class TestCluster(Func<RaftOptions, RaftOptions>? change = null, int seed = 1) : IAsyncDisposable
{
    public const string Folder = "/data/metadata";

    public static readonly ImmutableArray<int> Ids = [1, 2, 3];
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly ConcurrentDictionary<int, SimulatedDisk> _disks = new();
    private readonly ConcurrentDictionary<int, Node> _nodes = new();
    private Guards _guards = Guards.All;

    public MemoryNetwork Network { get; } = new();

    /// <summary>Why nodes have ended themselves, but for a loss of power.</summary>
    public ConcurrentQueue<string> Failures { get; } = new();

    public RaftMetadataQuorum this[int id] => _nodes[id].Quorum;

    public static AlterConfigs Set(string key, string value = "1") =>
        new(
            Guid.NewGuid(),
            [
                new ConfigChange(
                    new(ConfigResourceType.Group, key),
                    ReplaceAll: false,
                    [new("key", ConfigOperation.Set, value)]
                ),
            ]
        );

    public static LogEntry Entry(long term, string key, string value = "1") =>
        new(term, CommandCodec.Encode(Set(key, value)));

    public static string[] KeysOf(ClusterImage image) =>
        [.. image.Configs.Keys.Select(resource => resource.Name).Order(StringComparer.Ordinal)];

    public static async Task UntilAsync(Func<bool> condition)
    {
        using var late = new CancellationTokenSource(Patience);
        while (!condition())
        {
            Assert.False(late.IsCancellationRequested, "The condition did not come true.");
            await Task.Delay(5);
        }
    }

    public static MemoryNetwork.Fate DropIf(bool isDropped) =>
        isDropped ? MemoryNetwork.Fate.Drop : MemoryNetwork.Fate.Deliver;

    public SimulatedDisk DiskOf(int id) => _disks.GetOrAdd(id, _ => new SimulatedDisk(new Random((seed * 10) + id)));

    public SharedDisk FilesOf(int id) => _nodes[id].Files;

    public NodeLog LogOf(int id) => _nodes[id].Log;

    public RaftEngine EngineOf(int id) => ((ClusterVoter)this[id].Voter).Engine;

    public RaftMetadataQuorum? Running(int id) => _nodes.GetValueOrDefault(id)?.Quorum;

    public string[] KeysOf(int id) => KeysOf(this[id].Image);

    public async Task StartAsync(params int[] ids)
    {
        foreach (var id in ids)
        {
            var (files, log) = (new SharedDisk(DiskOf(id)), new NodeLog());
            var options = new RaftOptions
            {
                NodeId = id,
                Folder = Folder,
                Files = files,
                Listen = new IPEndPoint(IPAddress.Loopback, 0),
                Voters = Ids.ToImmutableDictionary(
                    node => node,
                    EndPoint (node) => new DnsEndPoint($"node-{node}.invalid", 1)
                ),
                Network = Network.Add(id),
                Guards = _guards,
                ElectionTimeoutMinMs = 250,
                ElectionTimeoutMaxMs = 500,
                RequestTimeoutMs = 250,
                ProposalTimeoutMs = (int)Patience.TotalMilliseconds,
            };
            var quorum = await RaftMetadataQuorum.StartAsync(
                change?.Invoke(options) ?? options,
                TimeProvider.System,
                log,
                Fatal
            );
            _nodes[id] = new Node(quorum, files, log);

            void Fatal(string reason, Exception error)
            {
                if (error is not PowerLossException)
                {
                    Failures.Enqueue($"node {id}: {reason}: {error.Message}");
                }
            }
        }
    }

    /// <summary>Starts nodes whose folders say that they vote, so that they need no third one.</summary>
    public async Task StartAsVotersAsync(params int[] ids)
    {
        // The test may play the other nodes, and answers no questions.
        _guards &= ~Guards.Old;
        foreach (var id in ids)
        {
            DiskOf(id).CreateFolder(Folder);
            LogFile.Create(DiskOf(id), Folder, [new LogRecord.State(new VoterState(Ids) { IsVoter = true })]);
        }

        await StartAsync(ids);
        await UntilAsync(() => ids.All(id => EngineOf(id).Standing == Standing.Voter));
    }

    /// <summary>Starts three new nodes, and waits until all have joined.</summary>
    public async Task FormAsync()
    {
        await StartAsync([.. Ids]);
        await BarrierAsync([.. Ids]);
    }

    public async Task StopAsync(params int[] ids)
    {
        Array.ForEach(ids, Network.Remove);
        foreach (var id in ids)
        {
            Assert.True(_nodes.TryRemove(id, out var node));
            node.Files.Hold(false);
            await node.Quorum.DisposeAsync().AsTask().WaitAsync(Patience);
        }
    }

    public Task LosePowerAsync(params int[] ids)
    {
        Array.ForEach(ids, id => FilesOf(id).LosePower());
        return StopAsync(ids);
    }

    /// <summary>Copies the folder of a stopped node.</summary>
    /// <returns>Puts the copy in the folder's place.</returns>
    public Action Backup(int id)
    {
        var copy = DiskOf(id).Copy();
        return () => _disks[id] = copy;
    }

    public void Wipe(int id) => _disks.TryRemove(id, out _);

    public async Task<int> LeaderAsync()
    {
        var leader = 0;
        await UntilAsync(() => (leader = Ids.FirstOrDefault(id => Running(id)?.LeaderId == id)) != 0);
        return leader;
    }

    public async Task SetAsync(int id, params IEnumerable<string> keys) =>
        Assert.All(await Task.WhenAll(keys.Select(key => this[id].ProposeAsync(Set(key)).AsTask())), result =>
            Assert.True(result.IsOk, result.Message)
        );

    public Task BarrierAsync(params int[] ids) =>
        Task.WhenAll(ids.Select(id => this[id].ReadBarrierAsync().AsTask())).WaitAsync(Patience);

    /// <summary>The keys that all three nodes have, in images with the same bytes.</summary>
    public async Task<string[]> AgreedKeysAsync()
    {
        await BarrierAsync([.. Ids]);
        await UntilAsync(() => Ids.All(id => this[id].Image.Version == this[1].Image.Version));
        Assert.Single(Ids.Select(id => Convert.ToBase64String(ImageCodec.Encode(this[id].Image).Span)).Distinct());
        Assert.Empty(Failures);
        return KeysOf(1);
    }

    /// <summary>The test sends a request in the name of a node.</summary>
    public async Task<RaftAnswer> AskAsync<TRequest>(int from, int to, NodeApi api, TRequest request)
        where TRequest : INodeMessage<TRequest>
    {
        using var patience = new CancellationTokenSource(Patience);
        while (true)
        {
            var answer = await Network.DeliverAsync(new(from, to, api, QuorumWire.Request(Guid.Empty, request)));
            try
            {
                return QuorumWire.ReadAnswer<RaftAnswer>(answer.Span);
            }
            catch (QuorumRefusedException refusal) when (refusal.Message == EngineGate.Refusal)
            {
                // A busy machine looks like a slow disk. A real leader asks again too.
                await Task.Delay(10, patience.Token);
            }
        }
    }

    /// <summary>The test plays the leader of a term.</summary>
    /// <returns>Whether the node took the entries.</returns>
    public async Task<bool> AppendAsync(
        int to,
        long term,
        LogPosition previous,
        long commitIndex,
        params LogEntry[] entries
    ) =>
        (
            await AskAsync(
                to == 3 ? 2 : 3,
                to,
                NodeApi.AppendEntries,
                new AppendRequest(term, previous, commitIndex, entries)
            )
        ).Value != (byte)HeartbeatResult.Rejected;

    /// <inheritdoc cref="AppendAsync"/>
    public async Task<bool> InstallAsync(int to, LogPosition last, ClusterImage image)
    {
        var bytes = ImageCodec.Encode(image);
        var answer = await AskAsync(
            to == 3 ? 2 : 3,
            to,
            NodeApi.SnapshotChunk,
            new SnapshotChunk(last.Term, last, bytes.Length, 0, bytes)
        );
        return answer.Value != (byte)HeartbeatResult.Rejected;
    }

    public async ValueTask DisposeAsync() => await StopAsync([.. _nodes.Keys]);

    private sealed record Node(RaftMetadataQuorum Quorum, SharedDisk Files, NodeLog Log);
}
