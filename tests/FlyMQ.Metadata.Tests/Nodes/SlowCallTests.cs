using System.Buffers;
using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using FlyMQ.Metadata.Tests.Raft;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Nodes;

public sealed class SlowCallTests : IAsyncDisposable
{
    private const NodeApi Api = NodeApi.ReplicaFetch;

    private static readonly TimeSpan Silence = TimeSpan.FromMilliseconds(250);
    private static readonly RaftTls Tls = ClusterSecret.ToTls(ClusterSecret.New());
    private static readonly byte[] Large = RandomNumberGenerator.GetBytes(100_000);

    private readonly SlowLink _link;
    private readonly SocketNodeNetwork _caller;
    private readonly SocketNodeNetwork _callee;
    private readonly INodeConnection _connection;

    public SlowCallTests()
    {
        var (one, two) = (FreePort.Next(), FreePort.Next());
        _link = new SlowLink(two);
        Dictionary<int, EndPoint> nodes = new()
        {
            [1] = one,
            [2] = _link.Address,
            [3] = FreePort.Next(),
        };
        _caller = new SocketNodeNetwork(1, nodes, one, Tls, TimeProvider.System, new LoggedLines());
        _callee = new SocketNodeNetwork(2, nodes, two, Tls, TimeProvider.System, new LoggedLines());
        _callee.Serve(Api, static (_, request, answer) =>
        {
            answer.Write(request.IsEmpty ? Large : SHA256.HashData(request.Span));
            return ValueTask.CompletedTask;
        });
        _connection = _caller.Connect(2);
    }

    public async ValueTask DisposeAsync()
    {
        _connection.Dispose();
        await _caller.DisposeAsync();
        await _callee.DisposeAsync();
        await _link.DisposeAsync();
    }

    [Fact]
    public async Task An_answer_arrives_that_takes_several_times_the_allowed_silence()
    {
        _link.AnswerRate = Large.Length;

        Assert.Equal(Large, await AskUntilAnsweredAsync([]));
    }

    [Fact]
    public async Task A_request_arrives_that_a_proxy_holds_for_longer_than_the_allowed_silence()
    {
        _link.RequestRate = 2 * Large.Length;

        Assert.Equal(SHA256.HashData(Large), await AskUntilAnsweredAsync(Large));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_call_fails_after_the_allowed_silence_and_the_next_one_succeeds(bool isConnected)
    {
        if (isConnected)
        {
            await AskUntilAnsweredAsync([]);
        }

        _link.AnswerRate = 0;
        var watch = Stopwatch.StartNew();
        await Assert.ThrowsAsync<IOException>(() =>
            _connection.AskAsync(Api, default, Silence, default).AsTask().WaitAsync(Patience)
        );
        Assert.True(watch.Elapsed >= Silence);

        _link.AnswerRate = SlowLink.Unlimited;
        Assert.Equal(Large, await AskUntilAnsweredAsync([]));
    }

    [Fact]
    public async Task A_cancellation_is_no_failure_of_the_node()
    {
        await AskUntilAnsweredAsync([]);
        _link.AnswerRate = 0;
        using var giveUp = new CancellationTokenSource();
        var asked = _connection.AskAsync(Api, default, Patience, giveUp.Token).AsTask();

        await giveUp.CancelAsync();

        var error = await Assert.ThrowsAsync<OperationCanceledException>(() => asked);
        Assert.Equal(giveUp.Token, error.CancellationToken);
        _link.AnswerRate = SlowLink.Unlimited;
        Assert.Equal(Large, await AskUntilAnsweredAsync([]));
    }

    // On a busy machine the proxy falls silent too.
    private async Task<byte[]> AskUntilAnsweredAsync(byte[] request)
    {
        for (var watch = Stopwatch.StartNew(); ; )
        {
            try
            {
                return (await _connection.AskAsync(Api, request, Silence, default)).ToArray();
            }
            catch (IOException) when (watch.Elapsed < Patience) { }
        }
    }
}
