using System.Collections.Concurrent;
using System.Globalization;

namespace FlyMQ.TestKit.Simulating;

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
    public static async Task<int> RunAsync(int count, Action<int, List<string>> run)
    {
        (var first, count) = Number("FLYMQ_SEED") is { } seed ? (seed, 1) : Number("FLYMQ_SEEDS") is { } wanted ? (Random.Shared.Next(1 << 30), wanted) : (0, count);
        var failures = new ConcurrentDictionary<int, string>();
        var taken = -1;
        // A seed may block until the thread pool has run a continuation. Seeds on the pool's own threads would leave none for that.
        await Task.WhenAll(Enumerable.Range(0, Environment.ProcessorCount)
            .Select(_ => Task.Factory.StartNew(Work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        Assert.True(failures.IsEmpty, $"{failures.Count} seeds failed: {string.Join(", ", failures.Keys.Order())}\n{(failures.IsEmpty ? "" : failures.MinBy(f => f.Key).Value)}");
        return count;

        void Work()
        {
            while (failures.Count < MaxFailures && Interlocked.Increment(ref taken) is var next && next < count)
            {
                var (seed, story) = (first + next, new List<string>());
                try
                {
                    run(seed, story);
                }
                catch (Exception e)
                {
                    failures[seed] = $"FLYMQ_SEED={seed}: {e}\n{string.Join('\n', story.TakeLast(Number("FLYMQ_SEED") is null ? LinesOfStory : int.MaxValue))}";
                }
            }
        }
    }

    private static int? Number(string name)
        => int.TryParse(Environment.GetEnvironmentVariable(name), NumberStyles.Integer, CultureInfo.InvariantCulture, out var value) ? value : null;
}
