global using Thread = FlyMQ.Schedules.Control.ControlledThread;
using Microsoft.Coyote.Specifications;

namespace FlyMQ.Schedules.Control;

/// <summary>Stands in for <see cref="System.Threading.Thread"/>: a task, whose steps Coyote can order.</summary>
internal sealed class ControlledThread(Action run)
{
    private Task _running = Task.CompletedTask;

    public string? Name { get; init; }

    public bool IsBackground { get; init; }

    public static void Sleep(TimeSpan time) => Task.Delay(time).Wait();

    public void Start() => _running = Task.Run(() =>
    {
        try
        {
            run();
        }
        catch (Exception e)
        {
            Specification.Assert(false, "{0} ended, and the process with it: {1}", Name, e);
        }
    });

    public void Join() => _running.Wait();
}
