using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Guarding;
using FlyMQ.Broker.Tests.Running;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using static FlyMQ.Broker.Tests.Guarding.FakeMemory;

namespace FlyMQ.Broker.Tests.Guarding;

public sealed class MemoryGuardTests : IDisposable
{
    private readonly FakeMemory _process = new();
    private readonly FakeTimeProvider _time = new();
    private readonly MemoryGuard _guard;

    public MemoryGuardTests() => _guard = new MemoryGuard(Limit, _process, _time, NullLogger.Instance);

    public void Dispose() => _guard.Dispose();

    [Fact]
    public void Claims_fill_what_the_process_leaves_and_each_is_given_back_once()
    {
        _process.NeededMb = 900;
        var first = _guard.TryClaim(300 * Mebi)!;

        Assert.Null(_guard.TryClaim(101 * Mebi));
        Assert.NotNull(_guard.TryClaim(100 * Mebi));
        first.Dispose();
        first.Dispose();
        Assert.Null(_guard.TryClaim(301 * Mebi));
        Assert.NotNull(_guard.TryClaim(300 * Mebi));
    }

    [Fact]
    public async Task Threads_that_claim_at_once_never_hold_more_than_fits()
    {
        _process.NeededMb = 1000;
        var (holding, most, claims) = (0, 0, 0);

        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => Task.Factory.StartNew(
            () =>
            {
                while (Volatile.Read(ref claims) < 20_000)
                {
                    using var claim = _guard.TryClaim(100 * Mebi);
                    if (claim is not null)
                    {
                        Interlocked.Increment(ref claims);
                        if (Interlocked.Increment(ref holding) is > 3 and var tooMany)
                        {
                            Volatile.Write(ref most, tooMany);
                        }

                        Thread.Yield();
                        Interlocked.Decrement(ref holding);
                    }
                    else
                    {
                        Thread.Yield();
                    }
                }
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));

        Assert.Equal(0, most);
        Assert.NotNull(_guard.TryClaim(300 * Mebi));
    }

    [Fact]
    public async Task A_claim_gets_the_memory_of_garbage()
    {
        (_process.NeededMb, _process.GarbageMb) = (100, 800);

        var claiming = _guard.ClaimAsync(1000 * Mebi, CancellationToken.None).AsTask();

        await PassTimeUntilAsync(() => claiming.IsCompleted);
        (await claiming).Dispose();
        Assert.Equal(0, _process.GarbageMb);
    }

    [Fact]
    public async Task A_claim_that_never_fits_ends_with_the_figures_and_holds_nothing()
    {
        _process.NeededMb = 900;
        var began = _time.GetTimestamp();

        var claiming = _guard.ClaimAsync(500 * Mebi, CancellationToken.None).AsTask();

        await PassTimeUntilAsync(() => claiming.IsCompleted);
        Assert.InRange(_time.GetElapsedTime(began), MemoryGuard.Patience, TimeSpan.MaxValue);
        Assert.Equal(
            "No memory for a request that may take 500 MiB: the broker uses 900 of 1600 MiB, and other requests may take 0 more.",
            (await Assert.ThrowsAsync<NoMemoryException>(() => claiming)).Message);
        Assert.NotNull(_guard.TryClaim(400 * Mebi));
        await PassTimeUntilAsync(() => !_guard.IsLow);
    }

    /// <summary>The n-th request of a line was closed after n times ten seconds.</summary>
    [Fact]
    public async Task The_wait_in_a_line_counts_against_the_patience()
    {
        _process.NeededMb = 900;

        var claiming = _guard.ClaimAsync(500 * Mebi, waited: MemoryGuard.Patience, CancellationToken.None).AsTask();
        _time.Advance(TimeSpan.FromSeconds(1));

        await Assert.ThrowsAsync<NoMemoryException>(() => claiming.WaitAsync(TimeSpan.FromSeconds(15)));
    }

    [Fact]
    public async Task Limits_are_a_quarter_while_memory_is_low_and_come_back_by_themselves()
    {
        _process.NeededMb = 1000;
        _guard.Look();
        Assert.Equal(400, _guard.LimitNow(400));

        _process.NeededMb = 1001;
        _time.Advance(MemoryGuard.LookInterval);
        _guard.Look();
        Assert.Equal(100, _guard.LimitNow(400));

        _process.NeededMb = 1000;
        await PassTimeUntilAsync(() => _guard.LimitNow(400) == 400);
    }

    /// <summary>Searches and small batches waited ten seconds behind each batch that did not fit.</summary>
    [Fact]
    public async Task Heavy_work_that_waits_for_memory_leaves_its_place_to_work_that_fits()
    {
        _process.NeededMb = 1100;
        var heavy = new HeavyWork(places: 1) { Guard = _guard, OpenedBytes = 100 * Mebi };
        var client = new ClientInfo(1, "clients", new System.Net.IPEndPoint(System.Net.IPAddress.Loopback, 1));
        var large = heavy.WaitToDecompressAsync(client, copiedBytes: 200 * Mebi, CancellationToken.None).AsTask();

        var small = await heavy.WaitToDecompressAsync(client, copiedBytes: 0, CancellationToken.None).AsTask().WaitAsync(TimeSpan.FromSeconds(15));

        // Now the large one has its memory, and waits for the place.
        _process.NeededMb = 900;
        await PassTimeUntilAsync(() => !_guard.IsLow);
        Assert.False(large.IsCompleted);
        small.Dispose();
        (await large.WaitAsync(TimeSpan.FromSeconds(15))).Dispose();
        Assert.NotNull(_guard.TryClaim(400 * Mebi));
    }

    /// <summary>The guard rested while garbage grew beyond the ceiling, until the system killed the broker.</summary>
    [Fact]
    public async Task The_guard_does_not_rest_above_the_ceiling()
    {
        _process.NeededMb = 1100;
        _guard.Look();
        await Until.TrueAsync(() => Task.FromResult(_process.Collections == 1), "the first collection");
        var began = _time.GetTimestamp();

        await Until.TrueAsync(
            () =>
            {
                _process.GarbageMb = 250;
                _time.Advance(TimeSpan.FromMilliseconds(_time.GetElapsedTime(began).TotalMilliseconds < 150 ? 10 : 0));
                return Task.FromResult(_process.Collections > 1);
            },
            "the second collection");
    }

    [Fact]
    public async Task Garbage_is_collected_without_any_request()
    {
        _process.GarbageMb = 1100;
        _guard.Start();

        await PassTimeUntilAsync(() => _process.GarbageMb == 0);
    }

    [Fact]
    public async Task Memory_that_is_needed_is_not_collected_again_and_again()
    {
        _process.NeededMb = 1100;
        var began = _time.GetTimestamp();
        _guard.Look();

        await PassTimeUntilAsync(() => _process.Collections == 3);

        Assert.InRange(_time.GetElapsedTime(began), 2 * MemoryGuard.SlowInterval, TimeSpan.MaxValue);
    }

    private async Task PassTimeUntilAsync(Func<bool> condition) => await Until.TrueAsync(
        () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(250));
            return Task.FromResult(condition());
        },
        "the guard");
}
