namespace FlyMQ.Storage;

/// <summary>Starts work that blocks.</summary>
internal static class OwnThread
{
    public static Task Start(Action work, TaskScheduler scheduler)
    {
        try
        {
            return Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, scheduler);
        }
        catch (TaskSchedulerException)
        {
            // The process may have no further thread. The work borrows one, because the settler cannot go on without it.
            return Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.None, TaskScheduler.Default);
        }
    }
}
