using Microsoft.Coyote.Random;

namespace FlyMQ.Schedules.Control;

/// <summary>
/// Has a thread stand still now and then while the others go on for long. Random switches between threads hardly ever do that, and most faults need it: one thread
/// is between two looks at something, and another one does all of its work there.
/// </summary>
public static class Pauses
{
    /// <summary>The number of naps in a pause, at most.</summary>
    private const int MaxNaps = 4;

    /// <summary>The order that a thread belongs to. Threads of the order before may still be closing their files when the next one has begun, and must not change it.</summary>
    private static readonly AsyncLocal<Order?> _order = new();

    /// <summary>The lock that this order does without.</summary>
    public static string? MissingLock => _order.Value?.MissingLock;

    /// <summary>An order begins. Orders run one after the other.</summary>
    /// <param name="maxBetween">The number of places that are passed between two pauses, at most.</param>
    /// <param name="missingLock">The lock to do without.</param>
    public static void Begin(int maxBetween, string? missingLock = null) => _order.Value = new Order(Generator.Create(), maxBetween, missingLock);

    /// <summary>The order is over, or only one thread is left that matters. A missing lock stays so: threads may be inside of it.</summary>
    public static void End() => _order.Value!.Chance = null;

    /// <summary>A place where a thread may stand still: around locks and files.</summary>
    public static void Pass()
    {
        if (_order.Value is { Chance: { } chance } order && --order.UntilNext == 0)
        {
            order.UntilNext = 1 + chance.NextInteger(order.MaxBetween);
            Pause();
        }
    }

    /// <summary>A place where threads stand still more often: every second time.</summary>
    public static void MayPause()
    {
        if (_order.Value?.Chance?.NextInteger(2) == 0)
        {
            Pause();
        }
    }

    /// <summary>The length of a pause.</summary>
    public static int Naps() => 1 + (_order.Value?.Chance?.NextInteger(MaxNaps) ?? 0);

    /// <summary>Coyote keeps the thread from running for some steps, unless nobody else can run.</summary>
    public static void Nap() => Thread.Sleep(1);

    /// <summary>A number below a bound. A seed always gives the same.</summary>
    public static int Next(int bound) => _order.Value!.Chance!.NextInteger(bound);

    private static void Pause()
    {
        for (var naps = Naps(); naps > 0; naps--)
        {
            Nap();
        }
    }

    private sealed class Order(Generator chance, int maxBetween, string? missingLock)
    {
        public Generator? Chance { get; set; } = chance;

        public int MaxBetween => maxBetween;

        public string? MissingLock => missingLock;

        public int UntilNext { get; set; } = 1 + chance.NextInteger(maxBetween);
    }
}
