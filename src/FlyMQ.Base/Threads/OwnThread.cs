namespace FlyMQ.Base.Threads;

/// <summary>Starts work that blocks or takes long, such as a flush, outside the thread pool.</summary>
public static class OwnThread
{
    /// <param name="work">Runs once.</param>
    /// <param name="scheduler">Starts the thread.</param>
    /// <param name="options">Further options of the task.</param>
    public static Task Start(Action work, TaskScheduler scheduler, TaskCreationOptions options = TaskCreationOptions.None)
    {
        try
        {
            return Task.Factory.StartNew(work, CancellationToken.None, options | TaskCreationOptions.LongRunning, scheduler);
        }
        catch (TaskSchedulerException)
        {
            // The process may have no further thread. The work borrows one, because its caller cannot go on without it.
            return Task.Factory.StartNew(work, CancellationToken.None, options, TaskScheduler.Default);
        }
    }
}
