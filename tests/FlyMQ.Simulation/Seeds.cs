using System.Collections.Concurrent;
using System.Globalization;

namespace FlyMQ.Simulation;

/// <summary>
/// Runs seeds beside each other and says which of them fail. <c>FLYMQ_SEED=N</c> replays one, <c>FLYMQ_SEEDS=N</c> goes hunting through N from a random one on.
/// </summary>
internal static class Seeds
{
    // A single seed tells all of its story.
    private const int MaxFailures = 10, LinesOfStory = 60;

    /// <param name="count">Seeds of an ordinary run.</param>
    /// <param name="run">One seed. It writes its story as it goes, which is printed when it fails.</param>
    /// <returns>How many were run.</returns>
    public static int Run(int count, Action<int, List<string>> run)
    {
        (var first, count) = Number("FLYMQ_SEED") is { } seed ? (seed, 1) : Number("FLYMQ_SEEDS") is { } wanted ? (Random.Shared.Next(1 << 30), wanted) : (0, count);
        var failures = new ConcurrentDictionary<int, string>();
        Parallel.For(first, first + count, new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount }, (seed, state) =>
        {
            var story = new List<string>();
            try
            {
                run(seed, story);
            }
            catch (Exception e)
            {
                failures[seed] = $"FLYMQ_SEED={seed}: {e}\n{string.Join('\n', story.TakeLast(Number("FLYMQ_SEED") is null ? LinesOfStory : int.MaxValue))}";
                if (failures.Count >= MaxFailures)
                {
                    state.Stop();
                }
            }
        });
        Assert.True(failures.IsEmpty, $"{failures.Count} seeds failed: {string.Join(", ", failures.Keys.Order())}\n{(failures.IsEmpty ? "" : failures.MinBy(f => f.Key).Value)}");
        return count;
    }

    private static int? Number(string name)
        => int.TryParse(Environment.GetEnvironmentVariable(name), NumberStyles.Integer, CultureInfo.InvariantCulture, out var value) ? value : null;
}
