using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using FlyMQ.Load.Cluster;

namespace FlyMQ.Load.Compare;

/// <summary>
/// Measures every cell of every broker in each round, and the brokers of a cell one directly after the other. Whatever ends it, the brokers end, their folders are deleted,
/// the disk is as before, and what was measured is printed.
/// </summary>
internal sealed class Comparison(Plan plan)
{
    private const double BusyShare = 0.95;

    private readonly List<Run> _runs = [];
    private readonly List<string> _leftOut = [.. plan.LeftOut];
    private readonly Dictionary<Cell, double> _longestSeconds = [];
    private readonly long _began = Stopwatch.GetTimestamp();

    /// <returns>Whether all runs that began were measured.</returns>
    public bool Run()
    {
        using var interruption = new Interruption(plan.Limit ?? Timeout.InfiniteTimeSpan);
        var work = Directory.CreateTempSubdirectory("flymq-compare-").FullName;
        var whole = false;
        try
        {
            using var readAhead = new ReadAhead(work);
            var clusters = new WarmClusters(plan, work, interruption.Token);
            List<Contestant> contestants = [.. plan.Brokers.Select(kind => new Contestant(kind, plan, work, clusters, interruption.Token))];
            try
            {
                whole = Measure(contestants, interruption.Token);
            }
            finally
            {
                contestants.ForEach(c => c.Dispose());
            }
        }
        catch (Exception) when (interruption.Token.IsCancellationRequested)
        {
            _leftOut.Add("what was still to come when it was interrupted");
        }
        finally
        {
            Directory.Delete(work, recursive: true);
        }

        Table.Write(Console.Out, plan, _runs);
        Console.WriteLine();
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{plan.Rounds} round{(plan.Rounds == 1 ? "" : "s")} of {plan.Seconds} s{(plan.Rounds == 1 ? "" : ": medians (ranges)")}.{(plan.MinuteCells.Count == 0 ? "" : $" A minute: {string.Join(", ", plan.MinuteCells.Select(c => c.Name))}.")}{(plan.IsCold ? " Cold memory." : "")}{(plan.RetentionBytes is { } kept ? $" Topics keep {kept / 1_000_000} MB." : "")}{(_leftOut.Count == 0 ? "" : $" Left out: {string.Join("; ", _leftOut)}.")}"));
        if (_runs.Where(r => r.Figures.LoadShare > BusyShare).Select(r => $"{r.Cell} with {r.Broker}").Distinct().ToList() is { Count: > 0 } busy)
        {
            Console.WriteLine($"The load had no time left, so that the broker may be quicker than this: {string.Join("; ", busy)}.");
        }

        if (plan.IsCluster)
        {
            var chart = Path.ChangeExtension(plan.Json, "svg");
            Chart.Of(plan, _runs).Save(chart);
            Console.Error.WriteLine($"The chart is {chart}");
        }

        Console.Error.WriteLine($"{_runs.Count} runs in {Stopwatch.GetElapsedTime(_began).TotalSeconds:F0} s, each a line of {plan.Json}");
        return whole;
    }

    private bool Measure(List<Contestant> contestants, CancellationToken interrupted)
    {
        var whole = true;
        var schedule = from round in Enumerable.Range(1, plan.Rounds) from cell in plan.Cells orderby cell.StageOf(round) select (round, cell);
        foreach (var (round, cell) in schedule)
        {
            var mayBeDropped = !plan.IsCluster || cell.StageOf(round) > 0;
            if (mayBeDropped && Stopwatch.GetElapsedTime(_began).TotalSeconds + ExpectedSeconds(cell, round) > plan.Limit?.TotalSeconds)
            {
                _leftOut.Add($"round {round} of \"{cell.Title}\", for want of time");
                continue;
            }

            // Who is first takes turns.
            var order = !cell.IsOfBroker ? contestants.Take(1) : round % 2 == 1 ? contestants : Enumerable.Reverse(contestants);
            foreach (var contestant in order.Where(c => cell.Includes(c.Kind, round == plan.Rounds)))
            {
                interrupted.ThrowIfCancellationRequested();
                whole &= TryMeasure(cell, contestant, round, interrupted);
            }
        }

        return whole;
    }

    private bool TryMeasure(Cell cell, Contestant contestant, int round, CancellationToken interrupted)
    {
        var began = Stopwatch.GetTimestamp();
        try
        {
            contestant.Plan = plan.For(cell);
            Keep(new Run(DateTimeOffset.UtcNow, cell.Name, contestant.Name, round, contestant.Plan.Seconds, cell.Measure(contestant)));
            return true;
        }
        catch (Exception e) when (!interrupted.IsCancellationRequested && e is not OutOfMemoryException)
        {
            Console.Error.WriteLine($"{cell.Name}, {contestant.Name}, round {round}: {e.Message}");
            _leftOut.Add($"round {round} of \"{cell.Title}\" with {contestant.Name}, which failed");
            // A new cluster takes a minute to get warm.
            if (!contestant.Clusters.IsWhole(contestant.Kind))
            {
                contestant.Dispose();
            }

            return false;
        }
        finally
        {
            _longestSeconds[cell] = Math.Max(_longestSeconds.GetValueOrDefault(cell), Stopwatch.GetElapsedTime(began).TotalSeconds);
        }
    }

    private void Keep(Run run)
    {
        _runs.Add(run);
        File.AppendAllText(plan.Json, JsonSerializer.Serialize(run, JsonSerializerOptions.Web) + "\n");
        var figures = Figures.All.Where(f => f.Of(run.Figures) is not null)
            .Select(f => string.Create(CultureInfo.InvariantCulture, $"{f.Title} {f.Of(run.Figures)!.Value.ToString(f.Format, CultureInfo.InvariantCulture)}"));
        Console.Error.WriteLine($"{run.Cell}, {run.Broker}, round {run.Round}: {string.Join(", ", figures)}");
    }

    /// <summary>What a cell took before, or the longest one if it is new. With clusters the longest includes their start, and tells nothing.</summary>
    private double ExpectedSeconds(Cell cell, int round) =>
        plan.Brokers.Count(broker => cell.Includes(broker, round == plan.Rounds))
        * (_longestSeconds.TryGetValue(cell, out var seconds) ? seconds : plan.IsCluster ? 0 : _longestSeconds.Values.DefaultIfEmpty().Max());
}
