using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol;
using FlyMQ.TestKit.Wire;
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
        Assert.True(Fits(400));
        await PassTimeUntilAsync(() => !_guard.IsLow);
    }

    /// <summary>Strangers' handshakes waited for memory that the broker could never have. Meanwhile all producers were slowed down.</summary>
    [Fact]
    public async Task A_claim_above_the_ceiling_is_refused_at_once_and_reported_for_a_minute()
    {
        Assert.False(_guard.HasRefused);

        await Assert.ThrowsAsync<NoMemoryException>(() => _guard.ClaimAsync(1301 * Mebi, CancellationToken.None).AsTask().WaitAsync(TimeSpan.FromSeconds(5)));

        Assert.Equal((false, true), (_guard.IsLow, _guard.HasRefused));
        _time.Advance(MemoryGuard.WarningInterval);
        Assert.False(_guard.HasRefused);
    }

    /// <summary>A stream of newer claims kept an older one waiting until it failed.</summary>
    [Fact]
    public async Task Newer_claims_leave_room_for_one_that_waits_only_for_other_claims()
    {
        _process.NeededMb = 900;
        var running = _guard.TryClaim(100 * Mebi)!;
        var large = _guard.ClaimAsync(350 * Mebi, CancellationToken.None).AsTask();

        await PassTimeUntilAsync(() => !Fits(100), stepMs: 10);

        Assert.True(Fits(25), "A small claim passes.");
        running.Dispose();
        Assert.False(Fits(100));
        await PassTimeUntilAsync(() => large.IsCompleted, stepMs: 10);
        (await large).Dispose();
        Assert.True(Fits(400));
    }

    /// <summary>A request of 68 kB waited eight seconds behind batches of 31 MB. After ten its connection is closed.</summary>
    [Theory]
    [InlineData(200 << 10, true)]
    [InlineData(600 << 10, false)]
    public async Task A_quick_request_leaves_room_for_an_older_claim_only_for_a_moment(int requestBytes, bool passes)
    {
        _process.NeededMb = 900;
        using var running = _guard.TryClaim(100 * Mebi);
        using var gone = new CancellationTokenSource();
        var large = _guard.ClaimAsync(350 * Mebi, gone.Token).AsTask();
        await PassTimeUntilAsync(() => !Fits(100), stepMs: 10);
        var began = _time.GetTimestamp();

        var request = new RequestClaims(_guard, new WorkLimits(Limit, Cores: 2)).ClaimAsync(ApiKey.OffsetFetch, requestBytes, TimeSpan.Zero, gone.Token).AsTask();

        Assert.False(request.IsCompleted);
        await PassTimeUntilAsync(() => request.IsCompleted || _time.GetElapsedTime(began) > MemoryGuard.Patience / 2, stepMs: 10);
        Assert.Equal((passes, false), (request.IsCompletedSuccessfully, large.IsCompleted));
        await gone.CancelAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task No_room_is_kept_for_a_claim_whose_client_has_gone_or_that_does_not_fit_alone(bool goes)
    {
        _process.NeededMb = 900;
        using var running = _guard.TryClaim(100 * Mebi);
        using var gone = new CancellationTokenSource();
        var large = _guard.ClaimAsync(350 * Mebi, gone.Token).AsTask();
        await PassTimeUntilAsync(() => !Fits(100), stepMs: 10);

        if (goes)
        {
            await gone.CancelAsync();
        }
        else
        {
            _process.NeededMb = 951;
        }

        await PassTimeUntilAsync(() => Fits(200), stepMs: 10);
        await gone.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => large);
    }

    /// <summary>Tails and requests grew to their full limits beside a handshake that had claimed all free memory.</summary>
    [Fact]
    public async Task Memory_that_is_claimed_counts_towards_low()
    {
        _process.NeededMb = 100;
        Assert.True(Fits(900));
        Assert.False(_guard.IsLow);

        using (_guard.TryClaim(901 * Mebi))
        {
            var began = _time.GetTimestamp();
            await PassTimeUntilAsync(() => !_guard.IsLow || _time.GetElapsedTime(began) > 3 * MemoryGuard.Calm);
            Assert.Equal((true, 0), (_guard.IsLow, _process.Collections));
        }

        await PassTimeUntilAsync(() => !_guard.IsLow);
    }

    /// <summary>Each Metadata request waited half a second in its turn, so all clients together got two answers a second.</summary>
    [Fact]
    public async Task Work_that_goes_on_anyway_waits_only_a_moment_after_its_wait_in_a_line()
    {
        _process.NeededMb = 1300;

        var claiming = _guard.ClaimOrGoOnAsync(Mebi, waited: TimeSpan.FromSeconds(1), CancellationToken.None).AsTask();
        Assert.False(claiming.IsCompleted);
        _time.Advance(MemoryGuard.LookInterval);

        await claiming.WaitAsync(TimeSpan.FromSeconds(15));
    }

    [Fact]
    public void A_measurement_that_fails_leaves_no_claim_behind()
    {
        _process.Failure = new InsufficientMemoryException();
        Assert.Throws<InsufficientMemoryException>(() => _guard.TryClaim(1000 * Mebi));
        // The timer calls this, where an exception would end the process.
        _guard.Look();

        _process.Failure = null;
        Assert.True(Fits(1300));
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
        var large = heavy.WaitToDecompressAsync(client.Network, copiedBytes: 200 * Mebi, CancellationToken.None).AsTask();

        var small = await heavy.WaitToDecompressAsync(client.Network, copiedBytes: 0, CancellationToken.None).AsTask().WaitAsync(TimeSpan.FromSeconds(15));

        // Now the large one has its memory, and waits for the place.
        _process.NeededMb = 900;
        await PassTimeUntilAsync(() => !Fits(1), stepMs: 10);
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

    [Fact]
    public async Task Garbage_does_not_exhaust_the_memory()
    {
        (_process.NeededMb, _process.GarbageMb) = (1100, 300);
        _guard.Look();

        await PassTimeUntilAsync(() => _process.Collections == 2);

        Assert.False(_guard.HasRefused);
    }

    [Theory]
    [InlineData(1301, 52_428)]
    [InlineData(1351, 13_107)]
    public async Task The_brake_slows_a_flood_by_the_excess_and_lets_another_address_pass(int neededMb, int bytesOfStep)
    {
        const int flood = 30, bytes = 60_000;
        _process.NeededMb = neededMb;
        _guard.Look();
        await PassTimeUntilAsync(() => _guard.IsExhausted);
        var (brake, began) = (new RequestBrake(_guard), _time.GetTimestamp());
        List<Task<bool>> flooding = [.. Enumerable.Range(0, flood).Select(_ => brake.TryPassAsync(bytes, IPAddress.Loopback, CancellationToken.None).AsTask())];
        var other = PassAsync();

        await PassTimeUntilAsync(() => flooding.TrueForAll(request => request.IsCompleted), stepMs: 10);

        Assert.InRange(await other, 0, flood / 3);
        Assert.InRange(_time.GetElapsedTime(began), TimeSpan.FromMilliseconds(10 * (flood * bytes / bytesOfStep)), TimeSpan.MaxValue);

        async Task<int> PassAsync()
        {
            // Together these heartbeats have fewer bytes than one request of the flood.
            await Task.WhenAll(Enumerable.Range(0, 300).Select(_ => brake.TryPassAsync(100, IPAddress.Parse("127.0.0.2"), CancellationToken.None).AsTask())).ConfigureAwait(false);
            return flooding.Count(request => request.IsCompleted);
        }
    }

    [Fact]
    public async Task A_request_that_is_cancelled_leaves_the_brake_before_it_has_earned_its_bytes()
    {
        _process.NeededMb = 1500;
        _guard.Look();
        await PassTimeUntilAsync(() => _guard.IsExhausted);
        var brake = new RequestBrake(_guard);
        using var gone = new CancellationTokenSource();
        // The first has the turn, and needs more than 70 steps. The second waits for the turn.
        Task<bool>[] abandoned = [.. Enumerable.Range(0, 2).Select(_ => brake.TryPassAsync(60_000, IPAddress.Loopback, gone.Token).AsTask())];
        var next = brake.TryPassAsync(100, IPAddress.Loopback, CancellationToken.None).AsTask();

        await gone.CancelAsync();
        _time.Advance(TimeSpan.FromMilliseconds(10));

        var passed = await Task.WhenAll([.. abandoned, next]).WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken);
        Assert.Equal([false, false, true], passed);
    }

    private bool Fits(int mebibytes)
    {
        using var claim = _guard.TryClaim(mebibytes * Mebi);
        return claim is not null;
    }

    private async Task PassTimeUntilAsync(Func<bool> condition, int stepMs = 250) => await Until.TrueAsync(
        () =>
        {
            _time.Advance(TimeSpan.FromMilliseconds(stepMs));
            return Task.FromResult(condition());
        },
        "the guard");
}
