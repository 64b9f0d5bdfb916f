using System.Runtime.InteropServices;

namespace FlyMQ.Base.Linux;

/// <summary>
/// Tells Linux how urgently the calling thread needs a core when it wakes (docs/decisions/0023). The thread's share of CPU time stays the same, so no privilege is needed. A hint that Linux refuses has no
/// effect. A scheduling policy that the operator has chosen is left alone.
/// </summary>
internal static partial class TimeSlices
{
    internal const uint NormalPolicy = 0;
    internal const ulong ShortestSliceNanoseconds = 100_000, LongSliceNanoseconds = 4_000_000;
    private const ulong ResetOnFork = 1;
    private const int AttributesBytes = 48;

    // The numbers of sched_setattr and sched_getattr. The C library has no functions for them before version 2.41.
    private static readonly (nint Set, nint Get)? Calls = RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => (314, 315),
        Architecture.Arm64 => (274, 275),
        _ => null,
    };

    /// <summary>The calling thread's settings; null if the system does not tell them.</summary>
    internal static Attributes? Current
    {
        get
        {
            Attributes attributes = default;
            return Calls is { } calls && SystemCall(calls.Get, thread: 0, ref attributes, AttributesBytes, 0) == 0 ? attributes : null;
        }
    }

    /// <summary>Asks for a short time slice. Since Linux 6.12, such a thread interrupts others when it wakes.</summary>
    public static void RunFirst() => AskForSlice(ShortestSliceNanoseconds);

    /// <summary>Asks for a time slice longer than the usual 3 ms or less. Since Linux 6.12, others interrupt such a thread when they wake.</summary>
    public static void RunLast() => AskForSlice(LongSliceNanoseconds);

    internal static void Set(Attributes attributes) => _ = SystemCall(Calls!.Value.Set, thread: 0, ref attributes, 0, 0);

    private static void AskForSlice(ulong nanoseconds)
    {
        if (Current is { Policy: NormalPolicy } current)
        {
            // With the flag, new threads do not inherit the slice. It is left out at a negative nice value, which they would lose too.
            Set(current with { SliceNanoseconds = nanoseconds, Flags = current.Flags | (current.Nice < 0 ? 0 : ResetOnFork) });
        }
    }

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint SystemCall(nint number, nint thread, ref Attributes attributes, nint third, nint fourth);

    /// <summary>Linux's <c>struct sched_attr</c>.</summary>
    [StructLayout(LayoutKind.Sequential, Size = AttributesBytes)]
    internal readonly record struct Attributes(uint Size, uint Policy, ulong Flags, int Nice, uint Priority, ulong SliceNanoseconds);
}
