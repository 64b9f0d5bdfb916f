using FlyMQ.Base.Threads;

namespace FlyMQ.Storage.Tests;

public sealed class OwnThreadTests
{
    /// <summary>At the limit of its threads, a checkpoint ended the broker.</summary>
    [Fact]
    public async Task Work_is_done_once_although_no_thread_can_be_started()
    {
        var runs = 0;
        await OwnThread.Start(() => runs++, new WithoutThreads());
        Assert.Equal(1, runs);
    }

    private sealed class WithoutThreads : TaskScheduler
    {
        protected override void QueueTask(Task task) => throw new InsufficientMemoryException();

        protected override bool TryExecuteTaskInline(Task task, bool taskWasPreviouslyQueued) => false;

        protected override IEnumerable<Task> GetScheduledTasks() => [];
    }
}
