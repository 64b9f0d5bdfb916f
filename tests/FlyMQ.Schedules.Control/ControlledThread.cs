using Microsoft.Coyote.Specifications;

namespace FlyMQ.Schedules.Control;

/// <summary>Stands in for <see cref="Thread"/>: a task, whose steps Coyote can order.</summary>
public sealed class ControlledThread(ThreadStart run)
{
    private Task _running = Task.CompletedTask;

    public string? Name { get; set; }

    public bool IsBackground { get; set; }

    public static void Sleep(TimeSpan time) => Task.Delay(time).Wait();

    public void Start() =>
        _running = Task.Run(() =>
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
