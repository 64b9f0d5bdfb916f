using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using FlyMQ.Base.Buffers;
using FlyMQ.Metadata.Tests.Raft;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Nodes;

public sealed class SocketNetworkTests : IAsyncDisposable
{
    private const NodeApi Api = NodeApi.ReplicaFetch;

    private static readonly RaftTls Tls = ClusterSecret.ToTls(ClusterSecret.New());

    private readonly IPEndPoint[] _addresses = [FreePort.Next(), FreePort.Next(), FreePort.Next()];
    private readonly List<SocketNodeNetwork> _networks = [];
    private readonly LoggedLines _log = new();

    public async ValueTask DisposeAsync()
    {
        foreach (var network in _networks)
        {
            await network.DisposeAsync();
        }
    }

    [Fact]
    public async Task Large_frames_travel_both_ways_in_buffers_that_are_reused_and_then_given_back()
    {
        var (one, two) = (Start(1), Start(2));
        two.Serve(Api, Echo);
        using var connection = await ConnectAsync(one);
        var bytes = new byte[5 << 20];
        new Random(1).NextBytes(bytes);

        var first = await connection.AskAsync(Api, bytes, default);
        Assert.True(first.Span[0] == 1 && first.Span[1..].SequenceEqual(bytes));
        var second = await connection.AskAsync(Api, bytes.AsMemory(1), default);
        Assert.True(second.Span[1..].SequenceEqual(bytes.AsSpan(1)));
        Assert.Same(ArrayOf(first), ArrayOf(second));

        await UntilAsync(() =>
        {
            _networks.ForEach(network => network.Sweep());
            return one.BufferBytes + two.BufferBytes < 100_000;
        });
        Assert.Equal([1, 7], (await connection.AskAsync(Api, new byte[] { 7 }, default)).ToArray());

        static byte[]? ArrayOf(ReadOnlyMemory<byte> memory) =>
            MemoryMarshal.TryGetArray(memory, out var segment) ? segment.Array : [];
    }

    [Fact]
    public async Task Small_and_large_frames_in_any_order_arrive_whole()
    {
        var (one, two) = (Start(1), Start(2));
        two.Serve(Api, Echo);
        using var connection = await ConnectAsync(one);
        var (random, bytes) = (new Random(2), new byte[600_000]);
        random.NextBytes(bytes);
        int[] edges = [40, 16 << 10, GatheringStream.LargeFrameBytes, 256 << 10, 512 << 10];

        for (var i = 0; i < 200; i++)
        {
            var sent = bytes.AsMemory(i, edges[random.Next(edges.Length)] + random.Next(-30, 30));
            var answer = await connection.AskAsync(Api, sent, default);
            Assert.True(answer.Span[1..].SequenceEqual(sent.Span), $"frame {i} of {sent.Length} bytes");
        }
    }

    [Fact]
    public async Task A_handler_learns_that_its_sender_has_gone_and_the_sender_connects_again()
    {
        var (one, two) = (Start(1), Start(2));
        two.Serve(Api, Echo);
        var (began, ended) = (new TaskCompletionSource(), new TaskCompletionSource());
        two.Serve(NodeApi.BrokerHeartbeat, async (peer, _, _) =>
        {
            using var closed = peer.Closed.Register(ended.SetResult);
            began.SetResult();
            await ended.Task;
        });
        using var connection = await ConnectAsync(one);
        using var giveUp = new CancellationTokenSource();
        var asked = connection.AskAsync(NodeApi.BrokerHeartbeat, default, giveUp.Token).AsTask();

        await began.Task.WaitAsync(Patience);
        await giveUp.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => asked);
        await ended.Task.WaitAsync(Patience);
        Assert.Equal([1], await EchoAsync(connection));
    }

    [Fact]
    public async Task A_request_fails_at_its_sender_while_nobody_listens_or_serves_it_or_when_its_handler_throws()
    {
        using var connection = Start(1).Connect(2);
        await Assert.ThrowsAsync<IOException>(() => connection.AskAsync(Api, default, default).AsTask());

        var two = Start(2);
        two.Serve(Api, Echo);
        Assert.Equal([1], await EchoAsync(connection));
        var unserved = await Assert.ThrowsAsync<IOException>(() =>
            connection.AskAsync(NodeApi.AuditQuery, default, default).AsTask()
        );
        Assert.EndsWith("does not serve AuditQuery yet", unserved.Message, StringComparison.Ordinal);

        two.Serve(NodeApi.AuditQuery, (_, _, _) => throw new InvalidOperationException("a fault"));
        await Assert.ThrowsAsync<IOException>(() => connection.AskAsync(NodeApi.AuditQuery, default, default).AsTask());
        Assert.Equal("The request AuditQuery of node 1 failed, and its connection is closed", Assert.Single(_log));
        Assert.Equal([1], await EchoAsync(connection));
    }

    [Fact]
    public async Task Silent_strangers_lose_their_connections_and_keep_no_node_out()
    {
        var (one, two) = (Start(1), Start(2));
        two.Serve(Api, Echo);
        var strangers = Enumerable
            .Range(0, 3 * PendingHandshakes.Limit)
            .Select(_ => new TcpClient(AddressFamily.InterNetwork))
            .ToList();
        try
        {
            foreach (var stranger in strangers)
            {
                await stranger.ConnectAsync(_addresses[1]);
            }

            using var connection = await ConnectAsync(one);
            Assert.InRange(
                strangers.Count(stranger => !stranger.Client.Poll(0, SelectMode.SelectRead)),
                0,
                PendingHandshakes.Limit
            );
        }
        finally
        {
            strangers.ForEach(stranger => stranger.Dispose());
        }
    }

    private static ValueTask Echo(INodePeer peer, ReadOnlyMemory<byte> request, IBufferWriter<byte> answer)
    {
        answer.Write([(byte)peer.NodeId]);
        answer.Write(request.Span);
        return ValueTask.CompletedTask;
    }

    private static async Task<INodeConnection> ConnectAsync(SocketNodeNetwork from)
    {
        var connection = from.Connect(2);
        Assert.Equal([1], await EchoAsync(connection));
        return connection;
    }

    // A handshake may time out on a busy machine.
    private static async Task<byte[]> EchoAsync(INodeConnection connection)
    {
        for (var tries = 1; ; tries++)
        {
            try
            {
                return (await connection.AskAsync(Api, default, default)).ToArray();
            }
            catch (IOException) when (tries < 5) { }
        }
    }

    private SocketNodeNetwork Start(int id)
    {
        var nodes = Ids.ToDictionary(
            node => node,
            EndPoint (node) => new DnsEndPoint("localhost", _addresses[node - 1].Port)
        );
        _networks.Add(new SocketNodeNetwork(id, nodes, _addresses[id - 1], Tls, TimeProvider.System, _log));
        return _networks[^1];
    }
}
