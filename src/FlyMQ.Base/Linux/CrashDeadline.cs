using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;

namespace FlyMQ.Base.Linux;

/// <summary>
/// Has the system end a process that crashes and does not end. The runtime needs memory to report an unhandled exception. If the heap is full, the report can fail halfway, and every
/// crashing thread then waits for it for ever (docs/decisions/0036). A broker that has ended is started again, and one that hangs may not be.
/// </summary>
internal static partial class CrashDeadline
{
    /// <summary>The runtime has so long for its report, which may include a dump of the process.</summary>
    internal const uint Seconds = 30;

    private const int AlarmSignal = 14, StandardError = 2;

    private static int _isSet, _heapWasFull;

    public static void Watch()
    {
        // The first process of a container gets no signal that has no handler. This handler needs nothing of the runtime, and the signal's number becomes the exit code.
        _ = Handle(AlarmSignal, NativeLibrary.GetExport(NativeLibrary.GetMainProgramHandle(), "_exit"));
        // The first call looks a function up, which needs memory.
        _ = Alarm(0);
        _ = Write(StandardError, [], 0);
        ExceptionHandling.SetUnhandledExceptionHandler(OnUnhandled);
    }

    /// <summary>Asks for SIGALRM, which ends the process. Allocates nothing.</summary>
    /// <returns>False, so that the crash goes on.</returns>
    internal static bool OnUnhandled(Exception error)
    {
        // A later crash must not put the deadline off.
        if (Interlocked.Exchange(ref _isSet, 1) == 0)
        {
            _ = Alarm(Seconds);
        }

        return false;
    }

    /// <summary>
    /// Has the process end in a second. An asynchronous method that finds no memory for a wait skips its <c>finally</c> blocks, and keeps its locks and turns for ever. Nobody can tell which
    /// methods did. Allocates nothing.
    /// </summary>
    public static void OnFullHeap(ReadOnlySpan<byte> words)
    {
        if (Interlocked.Exchange(ref _heapWasFull, 1) == 0)
        {
            Volatile.Write(ref _isSet, 1);
            // The alarm comes first, because the write may block. The log's thread writes what it has meanwhile.
            _ = Alarm(1);
            _ = Write(StandardError, words, words.Length);
        }
    }

    /// <returns>The seconds that were left of the alarm before.</returns>
    [LibraryImport("libc", EntryPoint = "alarm")]
    internal static partial uint Alarm(uint seconds);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(int file, ReadOnlySpan<byte> bytes, nint count);

    [LibraryImport("libc", EntryPoint = "signal")]
    private static partial nint Handle(int signal, nint handler);
}
