using System.Net;
using FlyMQ.Metadata.Tests.Raft;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft;
using FlyMQ.Quorum.Raft.Voting;
using static FlyMQ.Metadata.Tests.Raft.TestCluster;

namespace FlyMQ.Metadata.Tests.Nodes;

public sealed class NodeCallsTests : IAsyncDisposable
{
    private static readonly RaftTls Tls = ClusterSecret.ToTls(ClusterSecret.New());

    private static readonly NodeCall<Question, Question> Adds = NodeCall.Of<Question, Question>(
            NodeApi.LoadShare,
            Patience
        ),
        Hangs = NodeCall.Of<Question, Question>(NodeApi.StoreShare, TimeSpan.FromMilliseconds(100));

    private readonly TaskCompletionSource _arrived = new(),
        _abandoned = new();
    private readonly List<(int Node, string Reason)> _unanswered = [];
    private readonly SocketNodeNetwork[] _networks;
    private readonly NodeCalls _calls;

    public NodeCallsTests()
    {
        var nodes = Ids.ToDictionary(id => id, EndPoint (_) => FreePort.Next());
        _networks = [Start(1), Start(2)];
        _calls = new NodeCalls(1, _networks[0], TimeProvider.System, (node, reason) => _unanswered.Add((node, reason)));
        _calls.Serve(Adds, (asked, caller) => new(new Question(asked.Index + 100 + caller.NodeId)));
        NodeCalls.Serve(_networks[1], Adds, (asked, caller) => new(new Question(asked.Index + 200 + caller.NodeId)));
        NodeCalls.Serve(_networks[1], Hangs, async (asked, caller) =>
        {
            _arrived.SetResult();
            await Task.Delay(Timeout.Infinite, caller.Abandoned).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _abandoned.SetResult();
            return asked;
        });

        SocketNodeNetwork Start(int id) =>
            new(id, nodes, (IPEndPoint)nodes[id], Tls, TimeProvider.System, new LoggedLines());
    }

    public async ValueTask DisposeAsync()
    {
        _calls.Dispose();
        foreach (var network in _networks)
        {
            await network.DisposeAsync();
        }
    }

    [Fact]
    public async Task The_node_that_is_asked_answers_be_it_this_one_or_another()
    {
        Assert.Equal(new(111), await _calls.AskAsync(Adds, 1, new(10), default));
        Assert.Equal(new(211), await _calls.AskAsync(Adds, 2, new(10), default));
        Assert.Equal(
            new(221),
            await NodeCalls.AskOnceAsync(_networks[0], TimeProvider.System, Adds, 2, new(20), default)
        );
    }

    [Fact]
    public async Task A_call_ends_at_its_limit_and_only_a_known_node_is_reported()
    {
        Assert.Null(await _calls.TryAskAsync(Hangs, PartitionImage.NoLeader, new(), default));
        Assert.Equal(new(7), await _calls.TryAskAsync(Hangs, 2, new(), default, unanswered: new(7)));
        Assert.Equal([(2, "no answer within 100 ms")], _unanswered);
    }

    [Fact]
    public async Task A_caller_that_gives_up_is_cancelled_and_so_is_its_handler()
    {
        using var givenUp = new CancellationTokenSource();
        var asking = _calls.TryAskAsync(Hangs with { Limit = Patience }, 2, new(), givenUp.Token).AsTask();
        await _arrived.Task.WaitAsync(Patience);
        await givenUp.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => asking);
        await _abandoned.Task.WaitAsync(Patience);
        Assert.Empty(_unanswered);
    }
}
