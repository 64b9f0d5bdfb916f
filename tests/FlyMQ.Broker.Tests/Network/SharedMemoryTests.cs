using System.Net;
using FlyMQ.Broker.Limits;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>The memory that large requests and responses of all connections share.</summary>
public class SharedMemoryTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly RequestMemory _memory = new(limit: 1000);
    private int _addresses;

    [Fact]
    public async Task Responses_that_nobody_reads_wait_for_room()
    {
        var first = await _memory.HoldAsync(800, client: null, CancellationToken.None);
        var second = _memory.HoldAsync(800, client: null, CancellationToken.None);
        Assert.False(second.IsCompleted, $"{_memory.Used} of {_memory.Limit} bytes are held");
        // Each that waits has its objects in memory: there is an end to that too.
        await Assert.ThrowsAsync<CloseConnectionException>(async () => await _memory.HoldAsync(800, client: null, CancellationToken.None));
        first.Dispose();
        (await second).Dispose();
        Assert.Equal((0, 0), (_memory.Used, _memory.Waiting));
    }

    [Fact]
    public async Task A_response_above_the_ceiling_is_refused_even_when_it_is_alone()
    {
        var memory = new RequestMemory(limit: 1000) { MaxResponseBytes = 5000 };
        (await memory.HoldAsync(5000, client: null, CancellationToken.None)).Dispose();

        var refusal = await Assert.ThrowsAsync<CloseConnectionException>(async () => await memory.HoldAsync(5001, client: null, CancellationToken.None));
        Assert.Equal("The response would have 5001 bytes; the broker's memory allows 5000. Ask for less in one request.", refusal.Message);
    }

    /// <summary>A hundred producers on slow links each got a third of their request in. Then they finished one at a time, and most of them timed out.</summary>
    [Fact]
    public void Slow_clients_that_want_more_memory_than_there_is_still_send_side_by_side()
    {
        const int clients = 100, requestsOfClient = 3, pieces = 30;
        var all = Enumerable.Range(0, clients).Select(_ => (Share: _memory.Begin(IPAddress.Loopback, pieces), Room: Task.CompletedTask, Sent: 0)).ToArray();
        var ticks = 0;
        for (; all.Any(client => client.Sent < requestsOfClient * pieces); ticks++)
        {
            // In a tick, each client that the broker reads from sends a byte.
            foreach (ref var client in all.AsSpan())
            {
                if (client.Sent == requestsOfClient * pieces || !client.Room.IsCompleted)
                {
                    continue;
                }

                if (++client.Sent % pieces != 0)
                {
                    client.Room = client.Share.GrowAsync(1, CancellationToken.None).AsTask();
                    continue;
                }

                client.Share.Complete();
                client.Share.Dispose();
                client.Share = _memory.Begin(IPAddress.Loopback, pieces);
            }
        }

        // The address has room for 16 whole requests.
        Assert.InRange(ticks, 0, 3 * clients * requestsOfClient * pieces / 16 / 2);
    }

    [Theory]
    [InlineData(12, 12)]
    [InlineData(125, 2000)]
    public async Task A_request_that_waited_holds_room_for_its_missing_bytes_only_if_it_has_sent_a_part_of_them(int sent, int held)
    {
        var memory = new RequestMemory(limit: 64_000);
        List<RequestMemory.Share> burst = [];
        for (var room = Task.CompletedTask; room.IsCompleted; room = burst[^1].GrowAsync(8000, CancellationToken.None).AsTask())
        {
            burst.Add(memory.Begin(IPAddress.Loopback, 100_000));
        }

        using var request = memory.Begin(IPAddress.Loopback, 2000);
        var waiting = request.GrowAsync(sent, CancellationToken.None);
        Assert.False(waiting.IsCompleted);
        // The passing request stays, or this one would pass in its place.
        burst.Where(share => !share.HoldsUpAll).Reverse().ToList().ForEach(share => share.Dispose());

        await waiting;
        Assert.Equal(held, request.Bytes);
    }

    /// <summary>Two slow readers of 68 MB each closed the connection of every wide fetch and of every leader of a large group.</summary>
    [Fact]
    public async Task Slow_readers_leave_room_for_ordinary_responses_to_other_addresses()
    {
        IPAddress slow = IPAddress.Parse("10.0.0.1"), other = IPAddress.Parse("10.0.0.2");
        List<RequestMemory.Share> held = [await _memory.HoldAsync(800, slow, CancellationToken.None)];
        var waiting = _memory.HoldAsync(800, slow, CancellationToken.None);
        await Assert.ThrowsAsync<CloseConnectionException>(async () =>
        {
            while (held.Count < 100)
            {
                held.Add(await _memory.HoldAsync(10, slow, CancellationToken.None));
            }
        });

        held.Add(await _memory.HoldAsync(15, other, CancellationToken.None));
        Assert.Equal(800 + 60 + 15, _memory.Used);
        held.ForEach(share => share.Dispose());
        (await waiting).Dispose();
        Assert.Equal((0, 0), (_memory.Used, _memory.Waiting));
    }

    /// <summary>Four slow produces of 89 MB kept every other producer of large requests waiting for minutes.</summary>
    [Fact]
    public async Task An_address_whose_requests_are_handled_slowly_leaves_room_to_others()
    {
        var greedy = Enumerable.Range(0, 10).Select(_ => Task.Run(() => ReceiveAsync(IPAddress.Loopback, pieces: 40))).ToList();
        await FlyMQ.TestKit.Wire.Until.TrueAsync(() => Task.FromResult(_memory.Waiting > 0 && _memory.Waiting + greedy.Count(request => request.IsCompleted) == 10), "the requests that have to wait");
        Assert.InRange(_memory.Used, 400, 900);

        // More than there is room for at once.
        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => Task.Run(async () => (await ReceiveAsync(IPAddress.Any, pieces: 9)).Dispose()))).WaitAsync(Patience);
        await foreach (var request in Task.WhenEach(greedy))
        {
            (await request).Dispose();
        }

        Assert.Equal((0, 0), (_memory.Used, _memory.Waiting));
    }

    [Fact]
    public async Task Ordinary_requests_go_on_while_several_addresses_hold_more_than_the_limit()
    {
        List<RequestMemory.Share> held = [];
        while (held.Count < 3)
        {
            held.Add(await ReceiveAsync(NextAddress(), pieces: 40).WaitAsync(Patience));
        }

        var large = ReceiveAsync(NextAddress(), pieces: 40);
        Assert.True(held[0].HoldsUpOtherAddresses);
        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => Task.Run(async () => (await ReceiveAsync(IPAddress.Loopback, pieces: 1)).Dispose()))).WaitAsync(Patience);
        Assert.Equal((false, 1200), (large.IsCompleted, _memory.Used));
    }

    /// <summary>There was no room and nobody could pass, for as long as the two addresses liked.</summary>
    [Fact]
    public async Task Ordinary_requests_go_on_while_one_address_keeps_a_complete_request_and_another_stalls_as_it_passes()
    {
        IPAddress one = NextAddress(), other = NextAddress();
        using var half = await ReceiveAsync(one, pieces: 49, staysAway: true);
        using var quarter = await ReceiveAsync(other, pieces: 24, staysAway: true);
        using var complete = await ReceiveAsync(one, pieces: 40);
        using var passing = await ReceiveAsync(other, pieces: 20, staysAway: true);

        // Together they need more than their share of the reserve.
        await Task.WhenAll(Enumerable.Range(0, 40).Select(_ => Task.Run(async () => (await ReceiveAsync(IPAddress.Loopback, pieces: 3)).Dispose()))).WaitAsync(Patience);
        Assert.Equal((1330, 0), (_memory.Used, _memory.Waiting));
        var reserved = await ReceiveAsync(IPAddress.Loopback, pieces: 3);
        Assert.Equal((0, true), (reserved.Bytes, reserved.HoldsAny));
        reserved.Dispose();
        Assert.False(reserved.HoldsAny);
    }

    /// <summary>The last 3 MB of a slow produce took the address's whole share of the reserve. An ordinary producer on the same host then waited for seconds.</summary>
    [Fact]
    public async Task The_end_of_a_large_request_leaves_the_reserve_to_ordinary_requests_of_its_address()
    {
        var handled = await ReceiveAsync(IPAddress.Loopback, pieces: 40);
        // Ten pieces fill the address's half of the memory. The other six would fit its half of the reserve.
        var large = ReceiveAsync(IPAddress.Loopback, pieces: 16);
        await FlyMQ.TestKit.Wire.Until.TrueAsync(() => Task.FromResult(large.IsCompleted || _memory.Waiting == 1), "the large request at the end of its room");

        using (var ordinary = _memory.Begin(IPAddress.Loopback, size: 10))
        {
            Assert.True(ordinary.GrowAsync(10, CancellationToken.None).AsTask().IsCompleted);
        }

        handled.Dispose();
        (await large.WaitAsync(Patience)).Dispose();
        Assert.Equal((0, 0), (_memory.Used, _memory.Waiting));
    }

    [Fact]
    public async Task Requests_of_any_size_from_several_addresses_all_arrive_within_the_bound()
    {
        await Task.WhenAll(Enumerable.Range(0, 30).Select(client => Task.Run(async () =>
        {
            var random = new Random(client);
            for (var i = 0; i < 100; i++)
            {
                using var request = await ReceiveAsync(new IPAddress(client % 5), random.Next(1, 41), staysAway: random.Next(10) == 0);
                Assert.InRange(_memory.Used, 0, 1000 + 125 + (3 * 400));
                await Task.Yield();
            }
        }))).WaitAsync(Patience);
        Assert.Equal((0, 0), (_memory.Used, _memory.Waiting));
    }

    // Requests may arrive faster than they are handled. One that still arrives may pass the limit, but not one after the other.
    [Fact]
    public async Task Requests_that_are_handled_hold_up_those_that_arrive()
    {
        var handled = new List<RequestMemory.Share>();
        for (var i = 0; i < 2; i++)
        {
            var share = _memory.Begin(NextAddress());
            await share.GrowAsync(800, CancellationToken.None);
            share.Complete();
            handled.Add(share);
        }

        using var next = _memory.Begin(NextAddress());
        var growing = next.GrowAsync(800, CancellationToken.None).AsTask();
        Assert.False(growing.IsCompleted, $"{_memory.Used} bytes are held, and {_memory.Limit} are the limit");
        handled[0].Dispose();
        await growing;
        handled[1].Dispose();
    }

    /// <summary>Their clients did not read earlier answers, and each of them took another 100 MB.</summary>
    [Fact]
    public async Task A_complete_request_that_is_not_handled_yet_lets_no_other_of_its_address_pass()
    {
        using var first = await ReceiveAsync(IPAddress.Loopback, pieces: 80);
        using var second = _memory.Begin(IPAddress.Loopback);
        var growing = second.GrowAsync(800, CancellationToken.None).AsTask();
        Assert.Equal((false, true, false), (growing.IsCompleted, _memory.HasWaitingRequests, first.HoldsUpOtherAddresses));
        first.Dispose();
        await growing.WaitAsync(Patience);
    }

    /// <summary>Other addresses waited 15 s for each large produce.</summary>
    [Fact]
    public async Task An_address_that_fills_its_share_and_the_responses_and_stalls_while_it_passes_leaves_room()
    {
        using var partial = await ReceiveAsync(IPAddress.Loopback, pieces: 49, staysAway: true);
        using var passing = await ReceiveAsync(IPAddress.Loopback, pieces: 50, staysAway: true);
        using var unread = await _memory.HoldAsync(500, IPAddress.Loopback, CancellationToken.None);
        (await ReceiveAsync(IPAddress.Any, pieces: 20).WaitAsync(Patience)).Dispose();
    }

    [Fact]
    public async Task A_response_past_the_limit_goes_alone()
    {
        var before = await _memory.HoldAsync(10, client: null, CancellationToken.None);
        var large = _memory.HoldAsync(5000, client: null, CancellationToken.None);
        Assert.False(large.IsCompleted);
        before.Dispose();
        (await large).Dispose();
        Assert.Equal(0, _memory.Used);
    }

    [Fact]
    public async Task Responses_that_nobody_reads_stop_no_requests()
    {
        using var read = await _memory.HoldAsync(400, client: null, CancellationToken.None);
        var response = _memory.HoldAsync(500, client: null, CancellationToken.None);
        Assert.False(response.IsCompleted, "Responses take more than half.");

        // One may go on without room, so two show that there is some.
        using var first = _memory.Begin(NextAddress());
        using var second = _memory.Begin(NextAddress());
        Assert.True(first.GrowAsync(300, CancellationToken.None).IsCompletedSuccessfully && second.GrowAsync(300, CancellationToken.None).IsCompletedSuccessfully, "A request waits behind a response.");
        read.Dispose();
        (await response).Dispose();
    }

    [Fact]
    public async Task Responses_do_not_wait_for_requests_that_arrive_slowly()
    {
        using var request = _memory.Begin(NextAddress());
        await request.GrowAsync(1000, CancellationToken.None);
        var response = _memory.HoldAsync(500, client: null, CancellationToken.None);
        Assert.True(response.IsCompletedSuccessfully);
        (await response).Dispose();
    }

    private IPAddress NextAddress() => new(++_addresses);

    /// <summary>Receives a request in pieces of ten bytes.</summary>
    /// <param name="staysAway">The last piece never comes.</param>
    private async Task<RequestMemory.Share> ReceiveAsync(IPAddress client, int pieces, bool staysAway = false)
    {
        var share = _memory.Begin(client, 10 * pieces);
        for (var i = 0; i < pieces; i++)
        {
            await share.GrowAsync(10, CancellationToken.None);
            await Task.Yield();
        }

        if (!staysAway)
        {
            share.Complete();
        }

        return share;
    }
}
