using System.Net;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Network;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>The memory that large requests and responses of all connections share.</summary>
public class SharedMemoryTests
{
    private readonly RequestMemory _memory = new(limit: 1000);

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

    [Fact]
    public async Task Requests_that_hold_all_memory_leave_room_for_ordinary_requests_of_other_addresses()
    {
        using var handled = _memory.Begin(IPAddress.Loopback, 2000);
        await handled.GrowAsync(2000, CancellationToken.None);
        handled.StopGrowing();
        handled.BeginHandling();
        using var large = _memory.Begin(IPAddress.Any, 100);
        Assert.False(large.GrowAsync(5, CancellationToken.None).IsCompleted);

        using (var ordinary = _memory.Begin(IPAddress.Any, 15))
        {
            Assert.True(ordinary.GrowAsync(10, CancellationToken.None).IsCompletedSuccessfully && ordinary.GrowAsync(5, CancellationToken.None).IsCompletedSuccessfully);
            Assert.Equal((15, 2015), (ordinary.Held, _memory.Used));
        }

        Assert.Equal(2000, _memory.Used);
    }

    // Requests may arrive faster than they are handled. The oldest that still arrives may pass the limit, but not one after the other.
    [Fact]
    public async Task Requests_that_are_handled_hold_up_those_that_arrive()
    {
        var handled = new List<RequestMemory.Share>();
        for (var i = 0; i < 2; i++)
        {
            var share = _memory.Begin();
            await share.GrowAsync(800, CancellationToken.None);
            share.StopGrowing();
            share.BeginHandling();
            handled.Add(share);
        }

        using var next = _memory.Begin();
        var growing = next.GrowAsync(800, CancellationToken.None).AsTask();
        Assert.False(growing.IsCompleted, $"{_memory.Used} bytes are held, and {_memory.Limit} are the limit");
        handled[0].Dispose();
        await growing;
        handled[1].Dispose();
    }

    // Its client may not read them, and others must not wait for that.
    [Fact]
    public async Task Requests_that_wait_for_earlier_answers_hold_up_nobody()
    {
        for (var i = 0; i < 3; i++)
        {
            var share = _memory.Begin();
            await share.GrowAsync(800, CancellationToken.None).AsTask().WaitAsync(TimeSpan.FromSeconds(10));
            share.StopGrowing();
        }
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
    public async Task Responses_that_nobody_reads_leave_half_of_the_memory_to_requests()
    {
        using var read = await _memory.HoldAsync(400, client: null, CancellationToken.None);
        var response = _memory.HoldAsync(500, client: null, CancellationToken.None);
        Assert.False(response.IsCompleted, "Responses take more than half.");

        // The oldest may go on without room, so the second shows that there is some.
        using var oldest = _memory.Begin();
        using var request = _memory.Begin();
        Assert.True(request.GrowAsync(600, CancellationToken.None).IsCompletedSuccessfully, "A request waits behind a response.");
        read.Dispose();
        (await response).Dispose();
    }

    [Fact]
    public async Task A_response_past_the_limit_leaves_half_of_the_memory_to_requests_too()
    {
        using var large = await _memory.HoldAsync(5000, client: null, CancellationToken.None);
        using var oldest = _memory.Begin();
        using var request = _memory.Begin();
        Assert.True(request.GrowAsync(500, CancellationToken.None).IsCompletedSuccessfully);
        Assert.False(request.GrowAsync(1, CancellationToken.None).IsCompleted);
    }

    [Fact]
    public async Task Responses_do_not_wait_for_requests_that_arrive_slowly()
    {
        using var request = _memory.Begin();
        await request.GrowAsync(1000, CancellationToken.None);
        var response = _memory.HoldAsync(500, client: null, CancellationToken.None);
        Assert.True(response.IsCompletedSuccessfully);
        (await response).Dispose();
    }
}
