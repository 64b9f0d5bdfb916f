using System.Collections.Immutable;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tests.Raft;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft;
using FlyMQ.Quorum.Raft.Log;
using FlyMQ.Quorum.Raft.Voting;
using Microsoft.Extensions.Logging.Abstractions;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Nodes;

/// <summary>Quorums on real sockets and files.</summary>
public sealed class SocketClusterTests : IAsyncDisposable
{
    private static readonly string Secret = ClusterSecret.New();

    private readonly TempFolder _folder = new();
    private readonly ImmutableDictionary<int, EndPoint> _voters = Ids.ToImmutableDictionary(
        id => id,
        EndPoint (_) => FreePort.Next()
    );
    private readonly List<RaftMetadataQuorum> _started = [];

    public async ValueTask DisposeAsync()
    {
        foreach (var quorum in _started)
        {
            await quorum.DisposeAsync();
        }

        _folder.Dispose();
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Three_nodes_go_on_without_any_one_of_them(bool hasTls)
    {
        var change = (RaftOptions options) => hasTls ? options : options with { Tls = null };
        RaftMetadataQuorum[] nodes =
        [
            await StartAsync(1, change),
            await StartAsync(2, change),
            await StartAsync(3, change),
        ];
        await Task.WhenAll(nodes.Select(JoinedAsync));

        foreach (var id in hasTls ? Ids : [1])
        {
            await nodes[id - 1].DisposeAsync();
            Assert.True((await nodes[id % 3].ProposeAsync(Set($"without-{id}"))).IsOk);
            await JoinedAsync(nodes[id - 1] = await StartAsync(id, change));
            Assert.Equal(Ids.Take(id).Select(away => $"without-{away}"), KeysOf(nodes[id - 1].Image));
        }
    }

    [Fact]
    public async Task A_node_with_another_secret_is_told_so_and_so_are_the_others()
    {
        var (one, _) = (await StartAsync(1), await StartAsync(2));
        var three = await StartAsync(3, options => options with { Tls = ClusterSecret.ToTls(ClusterSecret.New()) });

        await RefusedAsync(
            three,
            $"Node 3 fits neither of the other nodes. Node 1: {_voters[1]} does not know this node's cluster secret"
        );
        await UntilAsync(() =>
            one.WaitsFor!.Contains(
                $"node 3. Node 3: {_voters[3]} does not know this node's cluster secret",
                StringComparison.Ordinal
            )
        );
    }

    [Fact]
    public async Task Nodes_that_enforce_access_rules_refuse_a_new_node_that_does_not_but_no_member()
    {
        var checking = (RaftOptions options) => options with { ChecksAccess = true };
        var (one, _) = (await StartAsync(1, checking), await StartAsync(2, checking));
        var three = await StartAsync(3);
        await RefusedAsync(three, "node 3 needs authorization.enabled=true as node 1 has it");
        await three.DisposeAsync();

        three = await StartAsync(3, checking);
        await Task.WhenAll(JoinedAsync(one), JoinedAsync(three));
        var founding = new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), ClusterFeatures.Levels);
        Assert.True((await three.ProposeAsync(founding)).IsOk);
        await three.ReadBarrierAsync();
        await three.DisposeAsync();

        three = await StartAsync(3);
        await JoinedAsync(three);
        Assert.Equal(one.Image.ClusterId, three.Image.ClusterId);
    }

    [Fact]
    public async Task A_node_with_another_list_is_shown_both()
    {
        _ = (await StartAsync(1), await StartAsync(2));
        var others = _voters.Remove(3).Add(4, _voters[3]);
        var four = await StartAsync(3, options => options with { NodeId = 4, Voters = others });

        var both = $"1={_voters[1]},2={_voters[2]}";
        await RefusedAsync(
            four,
            $"Node 1: its cluster.nodes is {both},3={_voters[3]}, and this node's is {both},4={_voters[3]}."
        );
    }

    [Fact]
    public async Task A_voter_moves_to_another_address_once_its_old_process_is_gone_and_that_one_cannot_come_back()
    {
        var (oldFolder, newFolder, address) = (Guid.NewGuid(), Guid.NewGuid(), FreePort.Next());
        var old = (RaftOptions options) => options with { DirectoryId = oldFolder };
        var moved = (RaftOptions options) =>
            options with
            {
                DirectoryId = newFolder,
                Listen = address,
                Address = address,
            };
        var (one, two, three) = (await StartAsync(1), await StartAsync(2), await StartAsync(3, old));
        await RegisterAsync(three, oldFolder);
        await three.DisposeAsync();

        three = await StartAsync(3, moved);
        await RegisterAsync(three, newFolder);
        await Task.WhenAll(JoinedAsync(one), JoinedAsync(two));
        await RefusedAsync(await StartAsync(3, old), $"node 3 was replaced by the one at {address}");

        // Node 2 still has the old list.
        await one.DisposeAsync();
        await two.DisposeAsync();
        two = await StartAsync(2);
        Assert.True((await two.ProposeAsync(Set("moved"))).IsOk);
        await JoinedAsync(three);
        Assert.Equal(["moved"], KeysOf(three.Image));

        static async Task RegisterAsync(RaftMetadataQuorum node, Guid folder)
        {
            await JoinedAsync(node);
            var command = new RegisterBroker(Guid.NewGuid(), 3, Guid.NewGuid(), [], null, StartFenced: true);
            Assert.True(
                (
                    await node.ProposeAsync(command with { DirectoryId = folder, Address = node.Nodes!.AddressOf(3) })
                ).IsOk
            );
        }
    }

    [Fact, Trait("long", "quorum")]
    public async Task A_restored_copy_dials_no_node_of_its_original()
    {
        var addresses = _voters.Add(4, FreePort.Next()).Add(5, FreePort.Next());
        var original = await StartAllAsync([1, 2, 3, 4, 5], addresses);
        // Nodes without a vote know each other by their registrations alone.
        await UntilAsync(() => original[3].Nodes!.AddressOf(5) == $"{addresses[5]}");
        Assert.Empty(await NodeVersions.ObstaclesAsync(original[0].Nodes!, 1, TimeProvider.System, default));
        var elsewhere = addresses.ToImmutableDictionary(node => node.Key, EndPoint (_) => FreePort.Next());
        await Task.WhenAll(original.Select(node => node.DisposeAsync().AsTask()));
        List<TcpListener> left = [];
        try
        {
            foreach (var (id, address) in addresses)
            {
                Directory.Move(FolderOf(address), FolderOf(elsewhere[id]));
                left.Add(new TcpListener((IPEndPoint)address));
                left[^1].Start();
            }

            foreach (var node in await StartAllAsync([1, 2, 4], elsewhere))
            {
                Assert.Equal(
                    ["Node 3 is down, or runs an earlier release.", "Node 5 is down, or runs an earlier release."],
                    await NodeVersions.ObstaclesAsync(node.Nodes!, 1, TimeProvider.System, default)
                );
            }

            Assert.DoesNotContain(left, listener => listener.Pending());
        }
        finally
        {
            left.ForEach(listener => listener.Dispose());
        }
    }

    [Fact]
    public async Task Of_two_processes_with_one_id_the_one_at_the_wrong_address_gives_way()
    {
        // The second machine was given the first one's line.
        var second = await StartAsync(1, options => options with { Listen = (IPEndPoint)_voters[2] });
        await RefusedAsync(
            second,
            $"This process cannot be node 1: it listens at {_voters[2]}, which cluster.nodes gives to node 2."
        );

        var one = await StartAsync(1);
        await UntilAsync(() =>
            one.WaitsFor!.Contains($"Node 2: the process at {_voters[2]} has node.id 1", StringComparison.Ordinal)
        );

        var elsewhere = await StartAsync(1, options => options with { Listen = FreePort.Next() });
        await RefusedAsync(
            elsewhere,
            $"This process cannot be node 1: another process with node.id 1 runs at {_voters[1]}."
        );

        var beside = await Assert.ThrowsAsync<ClusterFormationException>(() => StartAsync(1));
        Assert.EndsWith(
            "Another process on this machine may have node.id 1 too.",
            beside.Message,
            StringComparison.Ordinal
        );
    }

    [Theory, InlineData("the secret"), InlineData("another secret"), InlineData("no certificate"), InlineData("no TLS")]
    public async Task Only_a_peer_with_the_secret_can_vote_or_propose(string has)
    {
        RaftMetadataQuorum[] nodes = [await StartAsync(1), await StartAsync(2), await StartAsync(3)];
        await Task.WhenAll(nodes.Select(JoinedAsync));
        var own = ClusterSecret.ToTls(has == "the secret" ? Secret : ClusterSecret.New());
        // The stranger believes any server, so that only the server's check can stop it.
        var trusting = new SslClientAuthenticationOptions
        {
            TargetHost = own.Client.TargetHost,
            CertificateChainPolicy = own.Client.CertificateChainPolicy,
            ClientCertificateContext = has == "no certificate" ? null : own.Client.ClientCertificateContext,
            RemoteCertificateValidationCallback = (_, certificate, _, _) => certificate is not null,
        };
        var tls = has == "no TLS" ? null : own with { Client = trusting };
        await using var stranger = new SocketNodeNetwork(
            3,
            _voters,
            new IPEndPoint(IPAddress.Loopback, 0),
            tls,
            TimeProvider.System,
            NullLogger.Instance
        );
        using var connection = stranger.Connect(1);

        var vote = QuorumWire.Request(Guid.Empty, new VoteRequest(1000, new LogPosition(1000, 999)));
        var proposal = QuorumWire.Request(
            Guid.Empty,
            new ProposeRequest(CommandCodec.Encode(Set("intruder")), IsVital: false)
        );
        var failures = new[]
        {
            await Record.ExceptionAsync(() => connection.AskAsync(NodeApi.Propose, proposal, default).AsTask()),
            await Record.ExceptionAsync(() => connection.AskAsync(NodeApi.Vote, vote, default).AsTask()),
        };

        if (has == "the secret")
        {
            Assert.Contains(null, failures);
            return;
        }

        Assert.All(failures, failure => Assert.IsAssignableFrom<IOException>(failure));
        await JoinedAsync(nodes[0]);
        Assert.Empty(KeysOf(nodes[0].Image));
        Assert.InRange(nodes[0].Term, 1, 999);
    }

    private static Task JoinedAsync(RaftMetadataQuorum node) => node.ReadBarrierAsync().AsTask().WaitAsync(Patience);

    private static async Task RefusedAsync(RaftMetadataQuorum node, string cause) =>
        Assert.Contains(
            cause,
            (await Assert.ThrowsAsync<ClusterFormationException>(() => JoinedAsync(node))).Message,
            StringComparison.Ordinal
        );

    private string FolderOf(EndPoint listen) => Path.Combine(_folder.Path, $"{((IPEndPoint)listen).Port}");

    /// <summary>Starts and registers nodes. The first three addresses are the voters'.</summary>
    private async Task<List<RaftMetadataQuorum>> StartAllAsync(int[] ids, ImmutableDictionary<int, EndPoint> addresses)
    {
        List<RaftMetadataQuorum> nodes = [];
        foreach (var id in ids)
        {
            var (voters, own) = (addresses.RemoveRange([4, 5]), (IPEndPoint)addresses[id]);
            nodes.Add(
                await StartAsync(1, options =>
                    options with
                    {
                        NodeId = id,
                        Voters = voters,
                        Listen = own,
                        Address = own,
                    }
                )
            );
        }

        await JoinedAsync(nodes[0]);
        Assert.True(
            (
                await nodes[0]
                    .ProposeAsync(new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), ClusterFeatures.Levels))
            ).IsOk
        );
        foreach (var node in nodes)
        {
            await JoinedAsync(node);
            var command = new RegisterBroker(Guid.NewGuid(), node.NodeId, Guid.NewGuid(), [], null, StartFenced: false);
            Assert.True((await node.ProposeAsync(command with { Address = $"{addresses[node.NodeId]}" })).IsOk);
        }

        await Task.WhenAll(nodes.Select(JoinedAsync));
        return nodes;
    }

    private async Task<RaftMetadataQuorum> StartAsync(int id, Func<RaftOptions, RaftOptions>? change = null)
    {
        var options = new RaftOptions
        {
            NodeId = id,
            Folder = "",
            Listen = (IPEndPoint)_voters[id],
            Voters = _voters,
            Tls = ClusterSecret.ToTls(Secret),
            ProposalTimeoutMs = (int)Patience.TotalMilliseconds,
        };
        options = change?.Invoke(options) ?? options;
        options = options with { Folder = FolderOf(options.Listen) };
        _started.Add(
            await RaftMetadataQuorum.StartAsync(
                options,
                TimeProvider.System,
                NullLoggerFactory.Instance,
                (reason, error) =>
                    Assert.True(error is NodeMismatchException { IsReplaced: true }, $"{reason}: {error}")
            )
        );
        return _started[^1];
    }
}
