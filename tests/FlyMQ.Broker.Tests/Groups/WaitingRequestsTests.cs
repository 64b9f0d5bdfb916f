using System.Net;
using FlyMQ.Broker.Apis.Groups;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>Requests that wait because too much of their shard's log is in memory alone, as their clients see it.</summary>
public sealed class WaitingRequestsTests : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private readonly ShardScene _scene = new();
    private readonly InMemoryMetadataQuorum _metadata = new(1);
    private GroupCoordinator _coordinator = null!;

    public async ValueTask InitializeAsync() => _coordinator = await GroupCoordinatorTests.LeadAsync(_scene, _metadata);

    public async ValueTask DisposeAsync()
    {
        await _coordinator.DisposeAsync();
        await _scene.DisposeAsync();
    }

    [Fact]
    public async Task Commit_of_a_client_that_has_gone_is_not_written_and_its_member_leaves()
    {
        var member = await JoinAsync("g");
        var filling = await FillAsync();
        using var gone = new CancellationTokenSource();
        var waiting = CommitAsync("gone", gone: gone.Token);
        var live = CommitAsync("live");
        var leaving = new LeaveGroupHandler(_coordinator).HandleAsync(new LeaveGroupRequest { GroupId = "g", Members = [new() { MemberId = member }] }, Context(5, gone: gone.Token)).AsTask();
        await SeenAsync();
        await gone.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => leaving);
        _scene.Settles = true;
        Assert.All(await Task.WhenAll([live, .. filling]), error => Assert.Equal(ErrorCode.None, error));
        // Comes after all of them.
        Assert.Equal(ErrorCode.None, await CommitAsync("last"));
        var groups = (await _coordinator.ListAsync(Context(0))).Groups;
        Assert.Equal(["g", "last", "live"], groups.Select(g => g.GroupId).Where(id => id[0] != 'h').Order(StringComparer.Ordinal));
        Assert.Equal("Empty", groups.Single(g => g.GroupId == "g").GroupState);
    }

    /// <summary>The memory of requests has forgotten them by then, because they are decoded.</summary>
    [Theory]
    [InlineData(30 << 20, 0)]
    [InlineData(100, 150_000)]
    public async Task Requests_that_wait_have_a_bound_of_memory_and_those_of_clients_that_have_gone_take_none(int bytes, int elements)
    {
        var filling = await FillAsync();
        using var gone = new CancellationTokenSource();
        Task<ErrorCode>[] first = [.. Enumerable.Range(0, 2).Select(i => CommitAsync($"gone{i}", bytes, elements, gone.Token))];
        Assert.Equal(ErrorCode.CoordinatorNotAvailable, await CommitAsync("live", bytes, elements));
        Assert.All(first, commit => Assert.False(commit.IsCompleted));
        await gone.CancelAsync();
        // There is no room in the log yet.
        Task<ErrorCode> live = Task.FromResult(ErrorCode.None);
        await Until.TrueAsync(
            async () =>
            {
                var waits = true;
                live = _coordinator.AskAsync(
                    "live",
                    static (_, _, _) => ErrorCode.None,
                    error =>
                    {
                        waits = false;
                        return error;
                    },
                    Context(8, bytes, elements)).AsTask();
                await SeenAsync();
                return waits;
            },
            "memory for a request");
        _scene.Settles = true;
        Assert.All(await Task.WhenAll([live, .. filling]), error => Assert.Equal(ErrorCode.None, error));
    }

    // A crowd of clients that ask and go would otherwise keep the shard from the requests of all others.
    [Fact]
    public async Task Join_and_questions_of_clients_that_have_gone_are_not_decided_but_commits_and_heartbeats_are()
    {
        await JoinAsync("g");
        using var gone = new CancellationTokenSource();
        List<string> decided = [];
        List<Task> asked = [];
        Assert.Equal(ErrorCode.None, await _coordinator.AskAsync(
            "g",
            (_, _, _) =>
            {
                // All of these are in the queue when their clients go.
                asked.Add(new JoinGroupHandler(_coordinator).HandleAsync(Joining("new"), Context(3, gone: gone.Token)).AsTask());
                asked.Add(_coordinator.ReadAsync("g", (_, _) => Decided("question"), error => error, Context(3, gone: gone.Token)).AsTask());
                asked.Add(_coordinator.ReadEachAsync(["g"], group => group, (_, _, _) => Decided("questions"), (_, error) => error, Context(3, gone: gone.Token)).AsTask());
                asked.Add(_coordinator.AskEachAsync(["g"], group => group, (_, _, _, _) => Decided("deletions"), (_, error) => error, Context(3, gone: gone.Token)).AsTask());
                asked.Add(_coordinator.ReadAsync("g", (_, _) => Decided("heartbeat"), error => error, Context(3, gone: gone.Token), isForAnswer: false).AsTask());
                asked.Add(CommitAsync("committed", gone: gone.Token));
                gone.Cancel();
                return ErrorCode.None;
            },
            error => error,
            Context(3)));
        foreach (var request in asked)
        {
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => request.WaitAsync(Patience, CancellationToken.None));
        }

        // Comes after all of them.
        Assert.Equal(ErrorCode.None, await _coordinator.ReadAsync("g", (_, _) => Decided("last"), error => error, Context(3)));
        Assert.Equal(["heartbeat", "last"], decided);
        Assert.Equal(["committed", "g"], (await _coordinator.ListAsync(Context(0))).Groups.Select(g => g.GroupId).Order(StringComparer.Ordinal));

        ErrorCode Decided(string request)
        {
            decided.Add(request);
            return ErrorCode.None;
        }
    }

    /// <summary>A commit counted as 2 KB, and kept 90 KB of its connection's tables.</summary>
    [Fact]
    public async Task Requests_that_are_decided_after_their_client_has_gone_keep_nothing_of_its_connection()
    {
        using var goOn = new ManualResetEventSlim();
        using var gone = new CancellationTokenSource();
        var busy = _coordinator.ReadAsync("g", (_, _) => goOn.Wait(2 * Patience), _ => false, Context(0)).AsTask();
        try
        {
            var client = Ask();
            await gone.CancelAsync();
            await Until.TrueAsync(
                () =>
                {
                    GC.Collect();
                    return Task.FromResult(!client.IsAlive);
                },
                "the client to be collected");
        }
        finally
        {
            goOn.Set();
        }

        Assert.True(await busy);
        await Until.TrueAsync(async () => (await _coordinator.ListAsync(Context(0))).Groups is [{ GroupId: "g" }], "the commit");

        WeakReference Ask()
        {
            var context = Context(3, gone: gone.Token);
            var commit = new OffsetCommitRequest { GroupId = "g", GenerationIdOrMemberEpoch = -1, MemberId = "", Topics = [new() { Name = "orders", Partitions = [new() { CommittedOffset = 1 }] }] };
            _ = new OffsetCommitHandler(_coordinator, _metadata, tracing: null).HandleAsync(commit, context).AsTask();
            _ = new HeartbeatHandler(_coordinator).HandleAsync(new HeartbeatRequest { GroupId = "g", MemberId = "m" }, context).AsTask();
            _ = new LeaveGroupHandler(_coordinator).HandleAsync(new LeaveGroupRequest { GroupId = "g", Members = [new() { MemberId = "m" }] }, context).AsTask();
            return new WeakReference(context.Client);
        }
    }

    [Fact]
    public async Task Thousands_of_small_requests_of_one_address_leave_others_a_place_to_wait_for_room()
    {
        var filling = await FillAsync();
        List<Task<ErrorCode>> flood = [.. Enumerable.Range(0, 12_000).Select(_ => Ask(Context(0)))];
        await SeenAsync();
        var other = Ask(new RequestContext(new ClientInfo(2, "clients", new IPEndPoint(IPAddress.Parse("10.0.0.2"), 4242)), 0, "client", CancellationToken.None));
        await SeenAsync();
        _scene.Settles = true;
        Assert.Equal(ErrorCode.None, await other);
        await Task.WhenAll([.. flood, .. filling]);

        Task<ErrorCode> Ask(RequestContext context) => _coordinator.AskAsync($"g{Random.Shared.Next()}", static (_, _, _) => ErrorCode.None, static error => error, context).AsTask();
    }

    private static RequestContext Context(short version, int bytes = 100, int elements = 0, CancellationToken gone = default)
        => new(new ClientInfo(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)), version, "client", gone) { Bytes = bytes, Elements = elements };

    /// <summary>Commits more than the log may have in memory.</summary>
    private async Task<List<Task<ErrorCode>>> FillAsync()
    {
        _scene.Settles = false;
        List<Task<ErrorCode>> commits = [.. Enumerable.Range(0, 10).Select(i => CommitAsync($"h{i}", partitions: 130, metadata: new string('m', 4000)))];
        await SeenAsync();
        return commits;
    }

    /// <summary>Returns when the shard's owner has taken the earlier requests of groups that have one each.</summary>
    private async Task SeenAsync() => Assert.Equal(ErrorCode.None, (await _coordinator.ListAsync(Context(0))).Error);

    private async Task<string> JoinAsync(string group)
    {
        return (await new JoinGroupHandler(_coordinator).HandleAsync(Joining(group), Context(3))).MemberId;
    }

    private static JoinGroupRequest Joining(string group) => new()
    {
        GroupId = group, MemberId = "", SessionTimeoutMs = 10_000, RebalanceTimeoutMs = 60_000, ProtocolType = "consumer", Protocols = [new() { Name = "range", Metadata = [] }],
    };

    private async Task<ErrorCode> CommitAsync(string group, int bytes = 100, int elements = 0, CancellationToken gone = default, int partitions = 1, string metadata = "")
    {
        var request = new OffsetCommitRequest
        {
            GroupId = group, GenerationIdOrMemberEpoch = -1, MemberId = "",
            Topics = [new() { Name = "orders", Partitions = [.. Enumerable.Range(0, partitions).Select(_ => new OffsetCommitRequest.OffsetCommitRequestPartition { CommittedOffset = 1, CommittedMetadata = metadata })] }],
        };
        var handler = new OffsetCommitHandler(_coordinator, _metadata, tracing: null);
        var response = await handler.HandleAsync(request, Context(8, bytes, elements, gone)).AsTask().WaitAsync(Patience, CancellationToken.None);
        return response.Topics[0].Partitions[0].ErrorCode;
    }
}
