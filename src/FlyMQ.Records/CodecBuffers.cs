using System.Buffers;

namespace FlyMQ.Records;

/// <summary>
/// The buffers of codecs and of rewritten batches. The shared pool of .NET keeps an array of each size for each thread, and any of hundreds of threads may decompress a batch. So large buffers
/// come from a pool that keeps only as many as were in use at once. Safe to call from any thread.
/// </summary>
internal static class CodecBuffers
{
    private const int SmallBytes = 128 << 10;

    private static readonly ArrayPool<byte> Large = ArrayPool<byte>.Create(RecordWalker.OrdinaryCodecBytes, maxArraysPerBucket: 8);

    public static byte[] Rent(int size) => PoolOf(size).Rent(size);

    public static void Return(byte[] buffer) => PoolOf(buffer.Length).Return(buffer);

    private static ArrayPool<byte> PoolOf(int size) => size <= SmallBytes ? ArrayPool<byte>.Shared : Large;
}
