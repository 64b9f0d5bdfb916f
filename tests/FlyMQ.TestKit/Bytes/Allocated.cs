using FlyMQ.Records;

namespace FlyMQ.TestKit.Bytes;

internal static class Allocated
{
    /// <summary>The bytes that this thread has allocated, on the heap and outside of it.</summary>
    public static long Bytes => GC.GetAllocatedBytesForCurrentThread() + NativeBytes.AllocatedByThread;
}
