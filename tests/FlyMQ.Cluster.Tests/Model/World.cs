namespace FlyMQ.Cluster.Tests.Model;

/// <summary>The time, the chance and the story of one run. Everything happens on the thread that runs it.</summary>
internal sealed class World(int seed, List<string> story)
{
    public const long StartUnixMs = 1_800_000_000_000;

    private static readonly bool TellsDetails = Environment.GetEnvironmentVariable("FLYMQ_SEED") is not null;

    private readonly PriorityQueue<(Actor? Actor, Action Step), long> _events = new();
    private readonly int[] _counts = new int[Enum.GetValues<Happening>().Length];
    private long _scheduled;

    public Random Random { get; } = new(seed);

    public long NowMs { get; private set; }

    /// <summary>The share of delays that are very long. Ten times as many are somewhat long.</summary>
    public double SlowShare { get; set; }

    /// <summary>The share of messages that are lost, and their connections with them.</summary>
    public double LostShare { get; set; }

    /// <summary>
    /// The world itself if a single seed is replayed, else null. Frequent events are told through it.
    /// </summary>
    public World? Details => TellsDetails ? this : null;

    public int this[Happening happening] => _counts[(int)happening];

    public void Count(Happening happening) => _counts[(int)happening]++;

    public void Tell(string what) => story.Add($"{NowMs, 6} {what}");

    public bool Chance(double share) => share > 0 && Random.NextDouble() < share;

    public T Any<T>(params IReadOnlyList<T> choices) => choices[Random.Next(choices.Count)];

    public Guid NewId() => new(Random.Next(), 0, 0, BitConverter.GetBytes(Random.NextInt64()));

    /// <summary>How long something takes that usually takes at most so long.</summary>
    public int Delay(int usualMs) =>
        Random.NextDouble() switch
        {
            var draw when draw < SlowShare => Random.Next(2500),
            var draw when draw < 10 * SlowShare => Random.Next(200),
            _ => Random.Next(usualMs + 1),
        };

    /// <summary>Steps of the same millisecond run in the order of their scheduling.</summary>
    public void After(long ms, Action step, Actor? actor = null) =>
        _events.Enqueue((actor, step), ((NowMs + ms) << 32) + ++_scheduled);

    /// <returns>False when the time is over first.</returns>
    public bool RunUntil(Func<bool> isDone, int limitMs)
    {
        // Under a context, the continuation of a task would go to another thread.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            var endMs = NowMs + limitMs;
            while (!isDone())
            {
                if (!_events.TryPeek(out var next, out var due) || due >> 32 > endMs)
                {
                    NowMs = endMs;
                    return false;
                }

                _events.Dequeue();
                NowMs = due >> 32;
                if (next.Actor is { } actor)
                {
                    actor.Enter(next.Step);
                }
                else
                {
                    next.Step();
                }
            }

            return true;
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    public void Run(int ms) => RunUntil(static () => false, ms);
}
