using System.Diagnostics;
using System.Globalization;
using Microsoft.Coyote;
using Microsoft.Coyote.Rewriting;
using Microsoft.Coyote.SystematicTesting;

namespace FlyMQ.Schedules;

/// <summary>
/// Runs a scenario in many orders of its threads, each from a seed of its own. <c>FLYMQ_SEED=N</c> replays one, <c>FLYMQ_SEEDS=N</c> goes hunting through N from a
/// random one on.
/// </summary>
internal static class Orders
{
    private const int MaxSteps = 5_000, StepsOfNap = 50;

    /// <param name="count">Orders of an ordinary run.</param>
    /// <param name="scenario">Starts its threads and fails when something came out that must not.</param>
    /// <param name="output">Gets the figures.</param>
    public static void Run(int count, Func<Task> scenario, ITestOutputHelper output)
    {
        (var first, count) = Number("FLYMQ_SEED") is { } seed ? (seed, 1) : Number("FLYMQ_SEEDS") is { } wanted ? (Random.Shared.Next(1 << 30), wanted) : (0, count);
        var clock = Stopwatch.StartNew();
        var steps = 0L;
        for (var order = first; order < first + count; order++)
        {
            var failure = Try(order, scenario, out var taken);
            steps += taken;
            Assert.True(failure is null, $"FLYMQ_SEED={order}: {failure}");
        }

        output.WriteLine($"{count} orders from seed {first} on, {steps / count} steps each, {clock.ElapsedMilliseconds / (double)count:0} ms each.");
    }

    /// <summary>Runs the order that found a bug once.</summary>
    public static void Replay(int seed, Func<Task> scenario) => Assert.Null(Try(seed, scenario, out _));

    /// <returns>The number of steps that an order takes. Another order hardly ever takes as many.</returns>
    public static int StepsOf(int seed, Func<Task> scenario)
    {
        Assert.Null(Try(seed, scenario, out var steps));
        return steps;
    }

    /// <summary>Runs orders until one fails: the scenario has a fault in it.</summary>
    /// <returns>The failure.</returns>
    public static string Find(int max, Func<Task> scenario, ITestOutputHelper output)
    {
        for (var order = 0; order < max; order++)
        {
            if (Try(order, scenario, out _) is { } failure)
            {
                output.WriteLine($"Found in order {order}: {failure}");
                return failure;
            }
        }

        throw new Xunit.Sdk.XunitException($"The fault was not found in {max} orders.");
    }

    private static string? Try(int seed, Func<Task> scenario, out int steps)
    {
        Assert.True(RewritingEngine.IsAssemblyRewritten(typeof(Orders).Assembly), "The build did not rewrite this assembly, so Coyote does not control its threads.");
        var configuration = Configuration.Create()
            .WithTestingIterations(1)
            .WithRandomGeneratorSeed((uint)seed)
            // Few switches between threads, and long pauses (Pauses): a switch costs more than all the work between two of them.
            .WithProbabilisticStrategy()
            .WithTimeoutDelay(StepsOfNap)
            .WithMaxSchedulingSteps(MaxSteps, MaxSteps)
            // A machine under load must not look like a deadlock. One where every thread waits for another is found without a clock.
            .WithPotentialDeadlocksReportedAsBugs(false)
            .WithDeadlockTimeout(120_000)
            .WithTelemetryEnabled(false);
        var hasEnded = false;
        using var engine = TestingEngine.Create(configuration, async () =>
        {
            await scenario();
            hasEnded = true;
        });
        var console = Console.Out;
        Console.SetOut(TextWriter.Null);
        try
        {
            engine.Run();
        }
        finally
        {
            Console.SetOut(console);
        }

        var report = engine.TestReport;
        steps = report.MaxExploredFairSteps;
        if (report.NumOfFoundBugs > 0 || report.InternalErrors.Count > 0)
        {
            return string.Join('\n', report.BugReports.Concat(report.InternalErrors));
        }

        // A call that Coyote does not control would make the order depend on the machine, and its seed worthless. SuppressFlow starts no thread.
        var uncontrolled = report.UncontrolledInvocations.Where(call => !call.EndsWith("ExecutionContext.SuppressFlow", StringComparison.Ordinal)).ToList();
        Assert.True(uncontrolled.Count == 0, $"Coyote does not control {string.Join(", ", uncontrolled)}.");

        // Coyote breaks an order off after too many steps, and does not mind.
        return hasEnded ? null : $"The scenario did not end within {steps} steps.";
    }

    private static int? Number(string name) => int.TryParse(Environment.GetEnvironmentVariable(name), NumberStyles.Integer, CultureInfo.InvariantCulture, out var value) ? value : null;
}
