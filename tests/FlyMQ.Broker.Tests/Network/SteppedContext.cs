namespace FlyMQ.Broker.Tests.Network;

/// <summary>Holds code at its <see cref="Task.Yield"/> until the test calls <see cref="RunNext"/>. That works only while the code stays on the test's thread.</summary>
internal sealed class SteppedContext : SynchronizationContext
{
    private readonly Queue<Action> _posted = new();

    public override void Post(SendOrPostCallback d, object? state) => _posted.Enqueue(() => d(state));

    /// <summary>Runs a method up to its first wait.</summary>
    public Task Start(Func<Task> method)
    {
        var started = Task.CompletedTask;
        Run(() => started = method());
        return started;
    }

    public void RunNext() => Run(_posted.Dequeue());

    public void Run(Action action)
    {
        var before = Current;
        SetSynchronizationContext(this);
        try
        {
            action();
        }
        finally
        {
            SetSynchronizationContext(before);
        }
    }
}
