using System.Runtime.CompilerServices;
using FlyMQ.Broker.ClientMetrics;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Telemetry;

namespace FlyMQ.Broker.Tests.Telemetry;

/// <summary>The bounds on names that clients make up. The names leave with their clients.</summary>
public sealed class BoundsTests
{
    [Theory]
    [InlineData("1000", 60)]
    [InlineData("60000", 180)]
    public async Task A_client_that_is_silent_for_three_intervals_or_a_minute_is_forgotten(string intervalMs, int seconds)
    {
        var bench = new TelemetryBench();
        bench.Configure("all", ("metrics", "*"), ("interval.ms", intervalMs));
        var (id, subscription) = await bench.TellAsync(Otlp.MetricsData(Otlp.Total("m", 1)));
        bench.Time.Advance(TimeSpan.FromSeconds(seconds - 1));
        Assert.Equal(["m=1"], bench.Shown(id));
        // Heard from again: it begins anew.
        Assert.Equal(ErrorCode.None, await bench.PushAsync(id, subscription, Otlp.MetricsData(Otlp.Total("m", 2))));
        bench.Time.Advance(TimeSpan.FromSeconds(seconds - 1));
        Assert.Equal(["m=2"], bench.Shown(id));
        bench.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Empty(bench.Telemetry.Clients());
    }

    [Fact]
    public async Task The_one_that_was_silent_for_longest_makes_room_for_a_new_one_and_comes_back_with_its_next_push()
    {
        var bench = new TelemetryBench(new TelemetryLimits { MaxClients = 3, MaxSeries = 100 });
        bench.Configure("all", ("metrics", "*"), ("interval.ms", "1000"));
        var data = Otlp.MetricsData(Otlp.Total("m", 1));
        var first = await bench.TellAsync(data);
        var second = await bench.TellAsync(data);
        await bench.TellAsync(data);
        bench.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(ErrorCode.None, await bench.PushAsync(first.Id, first.Subscription, data));
        await bench.TellAsync(data);
        Assert.Equal(3, bench.Telemetry.Clients().Count);
        Assert.Equal(["m=1"], bench.Shown(first.Id));
        Assert.Empty(bench.Shown(second.Id));
        Assert.Equal(1, bench.Telemetry.Counters.Evicted);
        Assert.Equal(ErrorCode.None, await bench.PushAsync(second.Id, second.Subscription, data));
        Assert.Equal(["m=1"], bench.Shown(second.Id));
    }

    /// <summary>No limit counted them any more, and thousands of pushes can wait.</summary>
    [Fact]
    public async Task A_waiting_push_does_not_keep_the_series_of_its_evicted_client()
    {
        var heavy = new HeavyWork(places: 1);
        var bench = new TelemetryBench(new TelemetryLimits { MaxClients = 1 }, heavy);
        bench.Configure("all", ("metrics", "*"), ("interval.ms", "1000"));
        var data = Otlp.MetricsData(Otlp.Total("m", 1));
        var (id, subscription) = await bench.TellAsync(data);
        var series = SeriesOf(bench);
        bench.Time.Advance(TimeSpan.FromSeconds(1));
        Task<ErrorCode> waiting;
        using (await heavy.WaitToReadMetricsAsync(TelemetryBench.From("other").Client.Network, TestContext.Current.CancellationToken))
        {
            waiting = bench.PushAsync(id, subscription, data);
            await bench.AskAsync();

            GC.Collect();
            Assert.Equal((false, false), (waiting.IsCompleted, series.IsAlive));
        }

        Assert.Equal(ErrorCode.None, await waiting);

        [MethodImpl(MethodImplOptions.NoInlining)]
        static WeakReference SeriesOf(TelemetryBench bench) => new(Assert.Single(bench.Telemetry.Clients()).Series);
    }

    [Fact]
    public void Ids_that_somebody_makes_up_do_not_fill_the_memory()
    {
        var bench = new TelemetryBench(new TelemetryLimits { MaxClients = 50 });
        for (var i = 0; i < 5000; i++)
        {
            bench.Ask(Guid.NewGuid());
        }

        Assert.Equal(50, bench.Telemetry.Clients().Count);
        Assert.Equal(4950, bench.Telemetry.Counters.Evicted);
    }

    [Fact]
    public async Task All_clients_together_have_so_many_series_and_room_that_becomes_free_is_used()
    {
        var bench = new TelemetryBench(new TelemetryLimits { MaxSeries = 10, MaxSeriesPerClient = 6 });
        bench.Configure("all", ("metrics", "*"), ("interval.ms", "1000"));
        var eight = Otlp.MetricsData([.. Enumerable.Range(0, 8).Select(i => Otlp.Total($"m{i}", i))]);
        var first = await bench.TellAsync(eight);
        Assert.Equal(6, bench.Shown(first.Id).Count());
        Assert.Equal((2, 0), (bench.Telemetry.Counters.PointsPastClientLimit, bench.Telemetry.Counters.PointsPastLimit));
        // Ten less the six and the one that says who it is; one more for itself.
        var second = await bench.TellAsync(eight);
        Assert.Equal(2, bench.Shown(second.Id).Count());
        Assert.Equal((4, 4), (bench.Telemetry.Counters.PointsPastClientLimit, bench.Telemetry.Counters.PointsPastLimit));
        var third = await bench.TellAsync(eight);
        Assert.Empty(bench.Shown(third.Id));
        Assert.Equal(10, bench.Telemetry.Clients().Sum(c => c.Series.Count == 0 ? 0 : c.Series.Count + 1));

        // The first one says less now.
        bench.Time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(ErrorCode.None, await bench.PushAsync(first.Id, first.Subscription, Otlp.MetricsData(Otlp.Total("m", 1))));
        Assert.Equal(ErrorCode.None, await bench.PushAsync(third.Id, third.Subscription, eight));
        Assert.Equal(4, bench.Shown(third.Id).Count());
        Assert.Equal(10, bench.Telemetry.Clients().Sum(c => c.Series.Count == 0 ? 0 : c.Series.Count + 1));

        // The clients are gone, so there is room for everything.
        bench.Time.Advance(TimeSpan.FromHours(1));
        var late = await bench.TellAsync(eight);
        Assert.Equal(6, bench.Shown(late.Id).Count());
    }

    // A kilobyte may become half a million metrics when it is decompressed, and each new client may push at once.
    [Fact]
    public async Task Push_of_metrics_takes_a_place_among_the_heavy_work()
    {
        var heavy = new HeavyWork(places: 1);
        var bench = new TelemetryBench(heavy: heavy);
        bench.Configure("all", ("metrics", "*"));
        Task<HeavyWork.Place>? search = null;
        var hadPlace = false;
        bench.Passing = () =>
        {
            search = heavy.WaitToSearchAsync(TelemetryBench.From("other").Client.Network, bytes: 0, CancellationToken.None).AsTask();
            hadPlace = !search.IsCompleted;
        };
        await bench.TellAsync(Otlp.MetricsData(Otlp.Total("m", 1)));
        Assert.True(hadPlace, "a search could begin meanwhile");

        // The search has the place now.
        using var place = await search!;
        using var gone = new CancellationTokenSource();
        var context = TelemetryBench.From("client");
        var asked = bench.Ask(context: context);
        var push = bench.PushAsync(asked.ClientInstanceId, asked.SubscriptionId, Otlp.MetricsData(Otlp.Total("m", 1)), context: new RequestContext(context.Client, 0, "client", gone.Token));
        await gone.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => push);
    }

    /// <summary>Empty pushes took no place, and filled the threads of those that had one. Each sorted all prefixes.</summary>
    [Fact]
    public async Task An_empty_push_is_answered_at_once_and_costs_the_same_however_much_is_subscribed()
    {
        var bench = new TelemetryBench();
        bench.Configure("all", ("metrics", string.Join(',', Enumerable.Range(0, 300).Select(i => $"{i}{new string('m', 100)}"))));
        await bench.TellAsync([]);
        var context = TelemetryBench.From("client");
        var asked = bench.Ask(context: context);
        var before = GC.GetAllocatedBytesForCurrentThread();
        var push = bench.PushAsync(asked.ClientInstanceId, asked.SubscriptionId, [], context: context);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000);
        Assert.True(push.IsCompleted);
        Assert.Equal(ErrorCode.None, await push);
    }

    [Fact]
    public void A_silent_client_keeps_no_prefixes_of_an_old_subscription_in_memory()
    {
        var bench = new TelemetryBench();
        var prefixes = Enumerable.Range(0, 20).Select(i => Ask(bench, $"first{i}", $"second{i}")).ToList();
        GC.Collect();

        Assert.Equal(20, bench.Telemetry.Clients().Count);
        Assert.True(prefixes[^1].IsAlive);
        // The stack of a thread that has worked for one of the clients may still hold its answer.
        Assert.InRange(prefixes.Count(prefix => prefix.IsAlive), 1, 10);

        [MethodImpl(MethodImplOptions.NoInlining)]
        static WeakReference Ask(TelemetryBench bench, params string[] metrics)
        {
            bench.Configure("all", ("metrics", string.Join(',', metrics)));
            var asked = bench.Ask();
            Assert.Equal(metrics, asked.RequestedMetrics);
            return new WeakReference(asked.RequestedMetrics[0]);
        }
    }

    [Fact]
    public async Task Patterns_are_matched_among_the_heavy_work_and_only_once_for_a_client()
    {
        var heavy = new HeavyWork(places: 1);
        var bench = new TelemetryBench(heavy: heavy);
        bench.Configure("some", ("metrics", "m"), ("match", "client_id=cl.*"), ("interval.ms", "1000"));
        var known = bench.Ask().ClientInstanceId;
        bench.Time.Advance(TimeSpan.FromSeconds(1));
        Task<GetTelemetrySubscriptionsResponse> asking;
        Task<ErrorCode> pushing;
        using (await heavy.WaitToSearchAsync(TelemetryBench.From("other").Client.Network, bytes: 0, CancellationToken.None))
        {
            (asking, pushing) = (bench.AskAsync(), bench.PushAsync(Guid.NewGuid(), 0, []));
            var again = bench.AskAsync(known);
            Assert.Equal((false, false, true), (asking.IsCompleted, pushing.IsCompleted, again.IsCompleted));
            Assert.Equal(["m"], (await again).RequestedMetrics);
            bench.Configure("some", ("metrics", "newer"));
        }

        Assert.Equal(["newer"], (await asking).RequestedMetrics);
        Assert.Equal(ErrorCode.UnknownSubscriptionId, await pushing);
    }

    [Fact]
    public async Task Names_of_clients_are_cut_off()
    {
        var bench = new TelemetryBench();
        bench.Configure("all", ("metrics", "*"));
        await bench.TellAsync(Otlp.MetricsData(Otlp.Total("m", 1)), clientId: new string('n', 30_000));
        Assert.Equal(LabelText.MaxChars, Assert.Single(bench.Telemetry.Clients()).Identity.ClientId!.Length);
    }

    [Fact]
    public async Task Many_clients_at_once_are_counted_rightly()
    {
        var bench = new TelemetryBench(new TelemetryLimits { MaxSeries = 150 });
        bench.Configure("all", ("metrics", "*"), ("interval.ms", "100"));
        var three = Otlp.MetricsData(Otlp.Total("a", 1), Otlp.Total("b", 2), Otlp.Total("c", 3));
        await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => Task.Run(() => bench.TellAsync(three))));
        Assert.Equal(100, bench.Telemetry.Counters.Pushes);
        Assert.Equal(150, bench.Telemetry.Clients().Sum(c => c.Series.Count == 0 ? 0 : c.Series.Count + 1));
        Assert.Equal(300, bench.Telemetry.Clients().Sum(c => c.Series.Count) + bench.Telemetry.Counters.PointsPastLimit);
    }
}
