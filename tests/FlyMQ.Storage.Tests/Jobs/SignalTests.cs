using FlyMQ.Base.Jobs;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests.Jobs;

public sealed class SignalTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task Signals_during_the_work_end_one_wait_and_the_time_ends_the_next()
    {
        var signal = new Signal(_time);
        signal.Set();
        signal.Set();

        Assert.True(signal.WaitAsync(Minute, CancellationToken.None).IsCompletedSuccessfully);
        var second = signal.WaitAsync(Minute, CancellationToken.None);
        Assert.False(second.IsCompleted);
        _time.Advance(Minute);
        await second.WaitAsync(Minute);
    }

    [Fact]
    public async Task A_cancelled_wait_throws()
    {
        using var stop = new CancellationTokenSource();
        var waiting = new Signal(_time).WaitAsync(Minute, stop.Token);

        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
    }

    [Fact]
    public async Task Two_loops_that_wake_each_other_lose_no_signal()
    {
        var (ping, pong) = (new Signal(_time), new Signal(_time));
        ping.Set();

        await Task.WhenAll(Task.Run(() => PlayAsync(ping, pong)), Task.Run(() => PlayAsync(pong, ping)))
            .WaitAsync(Minute);

        static async Task PlayAsync(Signal own, Signal other)
        {
            for (var i = 0; i < 10_000; i++)
            {
                await own.WaitAsync(Timeout.InfiniteTimeSpan, CancellationToken.None);
                other.Set();
            }
        }
    }
}
