using FlyMQ.Metadata.Control;

namespace FlyMQ.Cluster.Tests.Controlling;

/// <summary>The watch looks every 100 ms.</summary>
public class DiskWatchTests
{
    private readonly DiskWatch _watch = new(new ControllerOptions());
    private long _nowMs;
    private long _written;

    [Fact]
    public void A_disk_that_always_has_work_and_always_moves_is_not_slow()
    {
        Write(times: 600, eachMs: 100);

        Assert.Equal(default, _watch.Delay);
    }

    [Fact]
    public void Slow_writes_add_up_and_are_forgotten_while_the_disk_keeps_up()
    {
        Write(times: 1, eachMs: 100);
        Write(times: 3, eachMs: 1100);
        Assert.Equal(new DiskDelay(PendingMs: 0, LastSlowMs: 1000, SlowForMs: 3000), _watch.Delay);

        Write(times: 30, eachMs: 100);
        Assert.Equal(default, _watch.Delay);
    }

    [Fact]
    public void A_process_that_has_stood_still_does_not_blame_its_disk()
    {
        Write(times: 1, eachMs: 100);

        _watch.Look(_written, isWaiting: true, probeMs: 60_000, _nowMs + 60_000);

        Assert.Equal(500, _watch.Delay.PendingMs);
    }

    [Fact]
    public void The_probe_finds_a_disk_that_hangs_while_the_store_is_idle()
    {
        for (; _nowMs <= 3000; _nowMs += 100)
        {
            _watch.Look(_written, isWaiting: false, probeMs: _nowMs, _nowMs);
        }

        Assert.Equal(new DiskDelay(PendingMs: 3000, LastSlowMs: 0, SlowForMs: 3000), _watch.Delay);
    }

    private void Write(int times, int eachMs)
    {
        for (var ms = 100; ms <= times * eachMs; ms += 100)
        {
            _written += ms % eachMs == 0 ? 1 : 0;
            _watch.Look(_written, isWaiting: true, probeMs: 0, _nowMs += 100);
        }
    }
}
