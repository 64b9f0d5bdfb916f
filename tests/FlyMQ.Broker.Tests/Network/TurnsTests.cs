using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Tests.Network;

public class TurnsTests
{
    private readonly Turns _turns = new();
    private readonly List<int> _served = [];

    [Fact]
    public async Task Turns_go_to_the_smallest_and_the_longest_waiting_request_alternately()
    {
        var first = await _turns.TakeAsync(1_000_000, IPAddress.Loopback, CancellationToken.None);
        var others = new[] { 900_000, 800_000, 700_000, 70_000, 80_000 }.Select(ServeAsync).ToList();
        Assert.Empty(_served);
        first.Dispose();
        await Task.WhenAll(others);
        Assert.Equal([70_000, 900_000, 80_000, 800_000, 700_000], _served);
    }

    [Fact]
    public async Task Large_request_has_its_turn_while_small_ones_keep_coming()
    {
        var current = await _turns.TakeAsync(70_000, IPAddress.Loopback, CancellationToken.None);
        var large = _turns.TakeAsync(500_000, IPAddress.Loopback, CancellationToken.None).AsTask();
        for (var i = 0; i < 2; i++)
        {
            var small = _turns.TakeAsync(70_000, IPAddress.Loopback, CancellationToken.None).AsTask();
            current.Dispose();
            current = await await Task.WhenAny(large, small).WaitAsync(TimeSpan.FromSeconds(10));
        }

        Assert.True(large.IsCompletedSuccessfully, "only small requests had a turn");
    }

    [Fact]
    public async Task A_client_waits_for_few_requests_of_another_address_however_many_and_small_they_are()
    {
        var first = await _turns.TakeAsync(1, IPAddress.Loopback, CancellationToken.None);
        var all = Enumerable.Range(1, 1000).Select(ServeAsync).ToList();
        all.Add(OtherAsync());
        first.Dispose();
        await Task.WhenAll(all);
        Assert.InRange(_served.IndexOf(5000), 0, 3);
        Assert.Equal(Enumerable.Range(1, 1000), _served.Where(bytes => bytes != 5000));

        async Task OtherAsync()
        {
            using var turn = await _turns.TakeAsync(5000, IPAddress.IPv6Loopback, CancellationToken.None);
            _served.Add(5000);
        }
    }

    [Fact]
    public void Requests_of_one_address_to_one_API_leave_room_in_line_for_others()
    {
        var turns = new RequestTurns(256 << 20);
        Assert.Throws<CloseConnectionException>(() => Enumerable.Range(0, 1000).Select(_ => Enter(IPAddress.Loopback, ApiKey.ListOffsets)).ToList());
        Assert.NotNull(Enter(IPAddress.Loopback, ApiKey.OffsetCommit));
        Assert.NotNull(Enter(IPAddress.IPv6Loopback, ApiKey.ListOffsets));

        MemoryBudget.Share? Enter(IPAddress client, ApiKey api) => turns.LineOf(api, 100_000)!.Value.Enter(100_000, client, api);
    }

    [Fact]
    public async Task Clients_that_have_gone_have_no_turn()
    {
        using var gone = new CancellationTokenSource();
        var first = await _turns.TakeAsync(1_000_000, IPAddress.Loopback, CancellationToken.None);
        var left = _turns.TakeAsync(1, IPAddress.Loopback, gone.Token).AsTask();
        var stayed = ServeAsync(70_000);
        await gone.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => left);
        first.Dispose();
        await stayed;
        Assert.Equal([70_000], _served);
        (await _turns.TakeAsync(1, IPAddress.Loopback, CancellationToken.None)).Dispose();
    }

    [Fact]
    public async Task Request_of_some_thousand_names_does_not_wait_for_one_of_a_million()
    {
        var turns = new RequestTurns(256 << 20);
        using var million = await turns.LineOf(ApiKey.CreateTopics, 7 << 20)!.Value.Turns.TakeAsync(7 << 20, IPAddress.Loopback, CancellationToken.None);
        var thousands = turns.LineOf(ApiKey.CreateTopics, 70_000)!.Value.Turns.TakeAsync(70_000, IPAddress.Loopback, CancellationToken.None).AsTask();
        Assert.True(thousands.IsCompletedSuccessfully);
        (await thousands).Dispose();
    }

    [Fact]
    public async Task Request_that_waits_at_its_names_keeps_only_those_of_its_kind_waiting()
    {
        var turns = new RequestTurns(256 << 20);
        using var search = await turns.LineOf(ApiKey.ListOffsets, 70_000)!.Value.Turns.TakeAsync(70_000, IPAddress.Loopback, CancellationToken.None);
        Assert.False(turns.LineOf(ApiKey.ListOffsets, 70_000)!.Value.Turns.TakeAsync(70_000, IPAddress.Loopback, CancellationToken.None).IsCompleted);
        foreach (var other in (ApiKey[])[ApiKey.SyncGroup, ApiKey.Metadata, ApiKey.OffsetFetch])
        {
            (await turns.LineOf(other, 70_000)!.Value.Turns.TakeAsync(70_000, IPAddress.Loopback, CancellationToken.None).AsTask().WaitAsync(TimeSpan.FromSeconds(10))).Dispose();
        }
    }

    [Fact]
    public void Small_requests_start_at_once_only_if_they_are_known_to_cost_little()
    {
        var turns = new RequestTurns(256 << 20);
        var lines = Enum.GetValues<ApiKey>().ToLookup(api => turns.LineOf(api, 100)?.Turns);
        Assert.Equal([ApiKey.Fetch, ApiKey.OffsetCommit, ApiKey.Heartbeat, ApiKey.SaslHandshake, ApiKey.ApiVersions, ApiKey.SaslAuthenticate, ApiKey.ShareFetch, ApiKey.ShareAcknowledge], lines[null]);
        Assert.All(lines.Where(line => line.Key is not null), line => Assert.Single(line));
    }

    [Fact]
    public void Only_requests_that_wait_for_other_clients_or_are_tiny_may_wait_without_being_counted()
    {
        var turns = new RequestTurns(256 << 20);
        foreach (var bytes in (int[])[1025, 70_000, 7 << 20])
        {
            Assert.Equal(
                [ApiKey.JoinGroup, ApiKey.SyncGroup],
                Enum.GetValues<ApiKey>().Where(api => api is not (ApiKey.Fetch or ApiKey.ShareFetch) && turns.LineOf(api, bytes) is { WaitingHandlers: null }));
            // Their lines never stand still, and a tiny request waits for no larger one.
            var mayStandStill = Enum.GetValues<ApiKey>().Select(api => turns.LineOf(api, bytes)).Where(line => line?.WaitingHandlers is not null).Select(line => line!.Value.Turns).ToList();
            Assert.DoesNotContain(turns.LineOf(ApiKey.SyncGroup, bytes)!.Value.Turns, mayStandStill);
            Assert.DoesNotContain(turns.LineOf(ApiKey.Metadata, 1024)!.Value.Turns, mayStandStill);
        }
    }

    [Theory]
    [InlineData(ApiKey.OffsetCommit, 200_000, false)]
    [InlineData(ApiKey.Fetch, 20_000, true)]
    [InlineData(ApiKey.LeaveGroup, 100, false)]
    [InlineData(ApiKey.CreateTopics, 100, false)]
    [InlineData(ApiKey.Metadata, 100, true)]
    public void What_a_client_changes_before_it_goes_keeps_its_place(ApiKey api, int bytes, bool isDropped) =>
        Assert.Equal(isDropped, new RequestTurns(256 << 20).LineOf(api, bytes)!.Value.EndsWithClient);

    private async Task ServeAsync(int bytes)
    {
        using var turn = await _turns.TakeAsync(bytes, IPAddress.Loopback, CancellationToken.None);
        _served.Add(bytes);
    }
}
