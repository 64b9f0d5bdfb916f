using System.Runtime.InteropServices;

namespace FlyMQ.Base.Linux;

/// <summary>The heap of the C library. Codecs and the runtime take memory from it. Both methods do nothing with a library other than glibc.</summary>
internal static partial class NativeHeap
{
    private const int TrimThreshold = -1, MapThreshold = -3, MaxArenas = -8;

    /// <summary>More than a codec takes at its usual level. Codecs take such blocks all the time, and new pages would slow them down.</summary>
    private const int KeptBytes = 4 << 20;

    /// <summary>
    /// Has large blocks go back to the system when they are freed. By itself glibc raises its thresholds to the largest block that it has seen. Then each thread's arena keeps up to 64 MiB at its
    /// end, where <see cref="Trim"/> does not reach.
    /// </summary>
    public static void Limit(int arenas) => WithGlibc(() =>
    {
        _ = SetOption(MaxArenas, arenas);
        _ = SetOption(MapThreshold, KeptBytes);
        _ = SetOption(TrimThreshold, KeptBytes);
    });

    /// <summary>Gives the free pages between blocks back to the system.</summary>
    public static void Trim() => WithGlibc(static () => _ = TrimTo(0));

    private static void WithGlibc(Action call)
    {
        try
        {
            call();
        }
        catch (Exception error) when (error is EntryPointNotFoundException or DllNotFoundException)
        {
            // Another C library than glibc.
        }
    }

    [LibraryImport("libc", EntryPoint = "mallopt")]
    private static partial int SetOption(int option, int value);

    [LibraryImport("libc", EntryPoint = "malloc_trim")]
    private static partial int TrimTo(nuint left);
}
