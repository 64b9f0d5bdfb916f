using System.Collections.Concurrent;
using System.Net;
using FlyMQ.Base.Threads;
using FlyMQ.Broker.Limits;

namespace FlyMQ.Broker.Tests.Dispatch;

/// <summary>190 connections with thousands of pipelined fetches filled the thread pool's queue. A new client waited for 14 seconds.</summary>
public sealed class ThreadSharesTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task The_connections_of_an_address_wait_for_its_place_in_their_order_and_another_address_does_not()
    {
        var busy = new ThreadShares(places: 1);
        using var goOn = new ManualResetEventSlim();
        var ran = new ConcurrentQueue<int>();
        List<Task> hostile = [RunAsync(IPAddress.Loopback, () => goOn.Wait(Patience)), .. Enumerable.Range(0, 100).Select(i => RunAsync(IPAddress.Loopback, () => ran.Enqueue(i)))];
        await RunAsync(IPAddress.IPv6Loopback, () => ran.Enqueue(-1)).WaitAsync(Patience);
        goOn.Set();
        await Task.WhenAll(hostile).WaitAsync(Patience);
        Assert.Equal(Enumerable.Range(-1, 101), ran);

        async Task RunAsync(IPAddress from, Action work)
        {
            await busy.YieldAsync(from);
            work();
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("long", "sizes")]
    public async Task No_connection_is_left_waiting_when_lines_come_and_go(bool hasOwnThreads)
    {
        var busy = new ThreadShares(places: 2, hasOwnThreads ? new WorkThreads("shared", maxThreads: 3) : null);
        var turns = await Task.WhenAll(Enumerable.Range(0, 8).Select(connection => Task.Run(async () =>
        {
            var turn = 0;
            for (; turn < 20_000; turn++)
            {
                await busy.YieldAsync(connection % 2 == 0 ? IPAddress.Loopback : IPAddress.IPv6Loopback);
                await Task.Yield();
            }

            return turn;
        }))).WaitAsync(4 * Patience);
        Assert.All(turns, count => Assert.Equal(20_000, count));
    }
}
