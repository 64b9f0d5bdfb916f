namespace FlyMQ.TestKit;

/// <summary>Counts what a piece of work allocates.</summary>
internal static class Allocations
{
    /// <summary>The bytes that the work allocates on this thread. A collection that another test causes counts the rest of the thread's buffer as allocated, so the least of some runs tells.</summary>
    public static long Of(Action work)
    {
        var min = long.MaxValue;
        for (var run = 0; run < 5 && min > 0; run++)
        {
            var before = GC.GetAllocatedBytesForCurrentThread();
            work();
            min = Math.Min(min, GC.GetAllocatedBytesForCurrentThread() - before);
        }

        return min;
    }
}
