using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Threads;

/// <summary>Tells Linux how urgently the calling thread needs a core when it wakes (docs/decisions/0023). Does nothing on other systems.</summary>
public static class SchedulerHints
{
    /// <summary>The thread interrupts others when it wakes.</summary>
    public static void RunFirst() => Platform.Process.RunThreadFirst();

    /// <summary>Others interrupt the thread when they wake.</summary>
    public static void RunLast() => Platform.Process.RunThreadLast();
}
