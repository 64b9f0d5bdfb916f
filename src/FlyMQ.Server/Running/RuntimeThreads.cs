using System.Globalization;
using FlyMQ.Broker.Limits;

namespace FlyMQ.Server.Running;

/// <summary>The threads of the .NET runtime. By themselves they follow the cores, whatever the memory is.</summary>
internal static class RuntimeThreads
{
    /// <summary>The pool may always grow to so many threads, because some of its work blocks.</summary>
    private const int SmallestPool = 16;

    /// <summary>Called before the first socket is opened, and before the pool has a thread.</summary>
    public static void Limit(WorkLimits work)
    {
        // Completions run on the polling thread instead of hopping to the pool, which is most of a small request's cost.
        SetUnlessSet("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", 1);
        SetUnlessSet("DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT", work.BusyThreads);
        if (work.Cores == 1)
        {
            // An idle worker spins before it sleeps. On the only core, that delays the threads that could give it work.
            StopSpinning();
        }

        if (work.BusyThreads == work.Cores)
        {
            return;
        }

        // The pool aims at one thread for each core until a lower maximum makes it forget that. It refuses all of this if the operator has chosen its size.
        _ = ThreadPool.SetMinThreads(work.BusyThreads, completionPortThreads: 1)
            && ThreadPool.SetMaxThreads(work.BusyThreads, completionPortThreads: 1)
            && ThreadPool.SetMaxThreads(Math.Max(SmallestPool, 2 * work.BusyThreads), completionPortThreads: 1);
    }

    /// <summary>Has idle workers of the pool sleep at once. Called before the pool has a thread.</summary>
    public static void StopSpinning() => SetUnlessSet("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", 0);

    private static void SetUnlessSet(string variable, int value) =>
        Environment.SetEnvironmentVariable(variable, Environment.GetEnvironmentVariable(variable) ?? value.ToString(CultureInfo.InvariantCulture));
}
