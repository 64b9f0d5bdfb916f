using FlyMQ.Queues.Tests.Brokers;

namespace FlyMQ.Queues.Tests;

/// <summary>A consumer with one reading loop, which the test advances.</summary>
internal sealed class Worker(QueueConsumer queue) : IAsyncDisposable
{
    private readonly IAsyncEnumerator<QueueJob> _jobs = queue.ReadAllAsync().GetAsyncEnumerator();

    public static async Task<Worker> StartAsync(QueueOptions options) => new(await QueueConsumer.ConnectAsync(options));

    public static Task LostAsync(QueueJob job)
    {
        var lost = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        job.LockLost.Register(lost.SetResult);
        return lost.Task.WaitAsync(Administrator.Patience);
    }

    public async Task<QueueJob> NextAsync()
    {
        Assert.True(await _jobs.MoveNextAsync().AsTask().WaitAsync(Administrator.Patience));
        return _jobs.Current;
    }

    public async Task<List<QueueJob>> NextAsync(int count)
    {
        List<QueueJob> jobs = [];
        while (jobs.Count < count)
        {
            jobs.Add(await NextAsync());
        }

        return jobs;
    }

    public ValueTask DisposeAsync() => queue.DisposeAsync();
}
