using FlyMQ.Broker.Consumption;

namespace FlyMQ.Broker.Tests.Lag;

/// <summary>The few spans of a history beside a list of every second's records.</summary>
public sealed class ArrivalHistoryTests
{
    private const int Minute = 60, Hour = 3600, Day = 24 * Hour;

    private static readonly Dictionary<string, Func<int, Random, int>> Loads = new()
    {
        ["steady"] = (_, random) => 900 + random.Next(200),
        ["day and night"] = (second, _) => 1 + (int)(1000 * (1 + Math.Sin(2 * Math.PI * second / Day))),
        ["an hourly job"] = (second, _) => second % Hour < 5 * Minute ? 10_000 : 0,
        ["a record now and then"] = (_, random) => random.Next(5 * Minute) == 0 ? 1 : 0,
        ["a trickle with floods"] = (_, random) => random.Next(20 * Minute) == 0 ? 1_000_000 : 1,
    };

    [Theory]
    [InlineData("steady", 0.01), InlineData("day and night", 0.1), InlineData("an hourly job", 0.15), InlineData("a record now and then", 0.15), InlineData("a trickle with floods", 0.3)]
    [Trait("long", "sizes")]
    public void Ages_of_a_week_are_near_the_true_ones(string load, double maxError)
    {
        var (history, random, worst) = (new ArrivalHistory(), new Random(1), 0.0);
        List<(long First, long Last, long Ms)> truth = [];
        for (var second = 0; second < 7 * Day; second++)
        {
            var nowMs = second * 1000L;
            if (Loads[load](second, random) is > 0 and var records)
            {
                truth.Add((history.End, history.End + records - 1, nowMs));
                history.Add(new ArrivalSpan(history.End + records, nowMs, nowMs));
            }

            foreach (var (first, last, ms) in second % 50_021 == 0 ? truth : [])
            {
                var errorMs = Math.Max(Math.Abs(history.TimeOf(first)!.Value - ms), Math.Abs(history.TimeOf(last)!.Value - ms));
                worst = Math.Max(worst, (errorMs - 1000.0) / (nowMs - ms + 1));
            }
        }

        Assert.Equal(ArrivalHistory.MaxSpans, history.Spans.Count);
        Assert.InRange(worst, 0, maxError);
    }

    [Fact]
    public void Records_that_the_log_has_lost_at_either_end_are_forgotten()
    {
        var history = new ArrivalHistory();
        history.Add(new ArrivalSpan(10, 1000, 1000));
        history.Add(new ArrivalSpan(21, 2000, 3000));
        history.Add(new ArrivalSpan(30, 4000, 4000));
        history.Keep(12, 16);
        Assert.Equal(10, history.Start);
        Assert.Equal([new ArrivalSpan(16, 2000, 2500)], history.Spans);
        Assert.Equal((2200, null), (history.TimeOf(12), history.TimeOf(16)));
        history.Keep(3, 3);
        Assert.Equal((3, 3), (history.Start, history.End));
    }

    [Fact]
    public void A_clock_that_was_ahead_keeps_no_record_young()
    {
        var history = new ArrivalHistory();
        history.Add(new ArrivalSpan(1, 5000, 5000));
        history.Add(new ArrivalSpan(2, 1000, 1000));
        Assert.Equal((1000, 1000), (history.TimeOf(0), history.TimeOf(1)));
    }
}
