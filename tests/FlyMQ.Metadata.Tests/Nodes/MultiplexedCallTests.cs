using System.Buffers;
using System.Net;
using System.Security.Cryptography;
using System.Threading.Channels;
using FlyMQ.Metadata.Tests.Raft;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Nodes;

public sealed class MultiplexedCallTests : IAsyncDisposable
{
    private const NodeApi Waits = NodeApi.WriteMarkers,
        Echoes = NodeApi.VerifyTransaction,
        Throws = NodeApi.AdminReport;

    private static readonly RaftTls Tls = ClusterSecret.ToTls(ClusterSecret.New());

    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Channel<INodePeer> _arrived = Channel.CreateUnbounded<INodePeer>();
    private readonly IPEndPoint _calleeAddress = FreePort.Next();
    private readonly LoggedLines _log = new();
    private readonly Dictionary<int, EndPoint> _nodes;
    private readonly SlowLink _link;
    private readonly SocketNodeNetwork _caller;
    private readonly IMultiplexedConnection _connection;
    private SocketNodeNetwork _callee;

    public MultiplexedCallTests()
    {
        var own = FreePort.Next();
        _link = new SlowLink(_calleeAddress);
        _nodes = new()
        {
            [1] = own,
            [2] = _link.Address,
            [3] = FreePort.Next(),
        };
        _caller = new SocketNodeNetwork(1, _nodes, own, Tls, TimeProvider.System, _log);
        _callee = StartCallee();
        _connection = _caller.Multiplex(nodeId: 2);
    }

    public async ValueTask DisposeAsync()
    {
        _connection.Dispose();
        await _caller.DisposeAsync();
        await _callee.DisposeAsync();
        await _link.DisposeAsync();
    }

    [Fact]
    public async Task Calls_that_wait_delay_no_other_and_each_gets_its_own_answer()
    {
        var requests = Enumerable.Range(0, 300).Select(RandomNumberGenerator.GetBytes).ToList();
        var waiting = requests.ConvertAll(request => AskAsync(Waits, request));
        await ArrivalsAsync(requests.Count);

        await EchoAsync(bytes: 200_000);

        Assert.DoesNotContain(waiting, call => call.IsCompleted);
        _released.SetResult();
        Assert.Equal(requests, await Task.WhenAll(waiting));
    }

    [Fact]
    public async Task A_cancellation_or_a_failure_ends_only_its_own_call()
    {
        using var giveUp = new CancellationTokenSource();
        var cancelled = AskAsync(Waits, [1], giveUp.Token);
        var handlerEnded = Task.Delay(Timeout.Infinite, (await ArrivalsAsync(1))[0].Closed);
        var kept = AskAsync(Waits, [2]);

        await giveUp.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => handlerEnded.WaitAsync(Patience));
        Assert.EndsWith("could not answer AdminReport", await FailureAsync(AskAsync(Throws, [])));
        Assert.EndsWith("does not serve AuditQuery yet", await FailureAsync(AskAsync(NodeApi.AuditQuery, [])));
        Assert.Contains("The request AdminReport of node 1 failed", _log);
        _released.SetResult();
        Assert.Equal([2], await kept);
    }

    [Fact]
    public async Task The_end_of_a_node_fails_its_calls_and_its_next_process_is_reached()
    {
        var waiting = AskAsync(Waits, [1]);
        var peer = (await ArrivalsAsync(1))[0];

        await _callee.DisposeAsync();
        _callee = StartCallee();

        await FailureAsync(waiting);
        Assert.True(peer.Closed.IsCancellationRequested);
        await EchoAsync();
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task A_connection_that_does_not_confirm_a_cancellation_is_replaced()
    {
        using var giveUp = new CancellationTokenSource();
        var (cancelled, other) = (AskAsync(Waits, [1], giveUp.Token), AskAsync(Waits, [2]));
        await ArrivalsAsync(2);
        _link.AnswerRate = 0;

        await giveUp.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        await FailureAsync(other);
        _link.AnswerRate = SlowLink.Unlimited;
        await EchoAsync();
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task A_call_beyond_the_bound_fails_at_once_and_the_others_go_on()
    {
        await EchoAsync();
        var waiting = Enumerable.Range(0, MultiplexedLink.MaxCalls).Select(_ => AskAsync(Waits, [7])).ToList();
        await ArrivalsAsync(waiting.Count);

        Assert.StartsWith("16384 calls wait for ", await FailureAsync(AskAsync(Echoes, [])));

        _released.SetResult();
        Assert.All(await Task.WhenAll(waiting), answer => Assert.Equal([7], answer));
        await EchoAsync();
    }

    private static async Task<string> FailureAsync(Task call) =>
        (await Assert.ThrowsAsync<IOException>(() => call)).Message;

    private async Task<byte[]> AskAsync(NodeApi api, byte[] request, CancellationToken cancellation = default) =>
        (await _connection.AskAsync(api, request, cancellation).WaitAsync(Patience, CancellationToken.None)).ToArray();

    private async Task EchoAsync(int bytes = 10)
    {
        var request = RandomNumberGenerator.GetBytes(bytes);
        Assert.Equal(request, await AskAsync(Echoes, request));
    }

    private Task<List<INodePeer>> ArrivalsAsync(int count) =>
        _arrived.Reader.ReadAllAsync().Take(count).ToListAsync().AsTask().WaitAsync(Patience);

    private SocketNodeNetwork StartCallee()
    {
        var callee = new SocketNodeNetwork(2, _nodes, _calleeAddress, Tls, TimeProvider.System, _log);
        callee.Serve(Throws, static (_, _, _) => throw new InvalidOperationException("A defect."));
        callee.Serve(Echoes, static (_, request, answer) =>
        {
            answer.Write(request.Span);
            return ValueTask.CompletedTask;
        });
        callee.Serve(Waits, async (peer, request, answer) =>
        {
            _arrived.Writer.TryWrite(peer);
            await _released.Task.WaitAsync(peer.Closed);
            answer.Write(request.Span);
        });
        return callee;
    }
}
