namespace FlyMQ.Cluster.Tests.Model;

/// <summary>Takes the outcomes of a store without threads, which has them at once.</summary>
internal static class Inline
{
    public static void Done(this ValueTask work)
    {
        Assert.True(work.IsCompleted, "The store has left work for another thread.");
        work.GetAwaiter().GetResult();
    }

    public static T Done<T>(this ValueTask<T> work)
    {
        Assert.True(work.IsCompleted, "The store has left work for another thread.");
        return work.GetAwaiter().GetResult();
    }

    public static T Done<T>(this Task<T> work) => new ValueTask<T>(work).Done();
}
