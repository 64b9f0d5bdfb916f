using System.Runtime.ExceptionServices;
using FlyMQ.Base.Linux;

namespace FlyMQ.Server.Tests.Running;

public sealed class CrashDeadlineTests
{
    [Fact]
    public void The_first_crash_sets_an_alarm_without_memory_and_no_later_one_puts_it_off()
    {
        var error = new InvalidOperationException();
        _ = CrashDeadline.Alarm(0);

        var before = GC.GetAllocatedBytesForCurrentThread();
        var isHandled = CrashDeadline.OnUnhandled(error);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        var first = CrashDeadline.Alarm(0);
        CrashDeadline.OnUnhandled(error);
        var second = CrashDeadline.Alarm(0);

        Assert.InRange(first, 1u, CrashDeadline.Seconds);
        Assert.Equal((false, 0L, 0u), (isHandled, allocated, second));
    }

    /// <summary>The runtime accepts one handler, so it refuses a second one.</summary>
    [Fact]
    public void The_runtime_is_given_the_handler()
    {
        CrashDeadline.Watch();

        Assert.Throws<InvalidOperationException>(() => ExceptionHandling.SetUnhandledExceptionHandler(_ => false));
    }
}
