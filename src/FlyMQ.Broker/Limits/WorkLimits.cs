using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Broker.Limits;

/// <summary>The limits on work that takes much memory for a short time, and on the broker's own tables. They have no configuration keys, because they follow from the machine's size.</summary>
/// <param name="MemoryBytes">The memory that the process may have.</param>
/// <param name="Cores">The cores that it may use.</param>
public sealed record WorkLimits(long MemoryBytes, int Cores)
{
    /// <summary>About the memory that one element of a request's arrays takes, with its part of the answer.</summary>
    internal const long ElementBytes = 200;

    /// <summary>The most first offsets that are remembered. They take some 50 MB.</summary>
    internal const int MaxFirstOffsets = 500_000;

    /// <summary>The most positions that are remembered: some 70 MB. Clients decide in how many partitions groups lag.</summary>
    internal const int MaxLagPositions = 200_000;

    /// <summary><see cref="GroupBacklogBytes"/> on a machine with plenty of memory.</summary>
    internal const long MaxGroupBacklogBytes = 64 << 20;

    /// <summary>The limits on a machine with plenty of memory.</summary>
    public static WorkLimits Plenty { get; } = new(long.MaxValue, Environment.ProcessorCount);

    /// <summary>True in another program's process. The broker then forces no collection, leaves OpenSSL as it is, and shares no thread with other brokers.</summary>
    public bool SharesProcess { get; init; }

    /// <summary>
    /// The threads that poll sockets, and those that the thread pool starts without delay. Each has a stack and small buffers of its own, and a small container may see all cores of a large machine.
    /// </summary>
    public int BusyThreads => (int)Math.Min(Cores, OneForEach64MiB);

    /// <summary>The arenas of the C library's heap. Each keeps up to 4 MiB that nobody can give back. By itself glibc makes eight for each core.</summary>
    public int NativeArenas => (int)Math.Min(8 * Cores, OneForEach64MiB);

    /// <summary>The threads that check ordinary compressed batches. One batch takes up to some 12 MiB.</summary>
    public int CodecThreads => (int)Math.Clamp(MemoryBytes / (128 << 20), 2, Math.Max(16, 4 * Cores));

    /// <summary>The places for heavy work, such as a batch whose codec needs up to 128 MiB. Half of the cores are left to other work.</summary>
    public int HeavyPlaces => (int)Math.Clamp(MemoryBytes / (1 << 30), 1, Math.Max(1, Cores / 2));

    /// <summary>
    /// The elements that all arrays of one request may have together. An element and its answer take some 200 bytes, and a few large requests are handled at once. The minimum lets a request name
    /// all partitions that a cluster can have.
    /// </summary>
    public int RequestElements => (int)Math.Clamp(MemoryBytes / 2048, 120_000, WireReader.MaxElementsOfRequest);

    /// <inheritdoc cref="AppendOptions.MaxRewrittenBytes"/>
    public int RewrittenBytes => (int)Math.Clamp(MemoryBytes / 32, 8 << 20, AppendOptions.LargestRewrittenBytes);

    /// <summary>The most bytes of a decompressed batch, whatever its topic allows. The minimum is just above what a topic allows by default.</summary>
    public int OpenedBytes => (int)Math.Clamp(MemoryBytes / 8, 65 << 20, 256 << 20);

    /// <summary>
    /// The largest answer, without its records. An answer is encoded as a whole. The connection is closed instead of sending a larger one. Handlers that can tell their client have lower limits of their own.
    /// </summary>
    public int AnswerBytes => (int)Math.Clamp(MemoryBytes / 8, 64 << 20, 512 << 20);

    /// <summary>The characters of stored text, such as configurations and access rules, that one answer repeats. A few bytes of a request can ask for the same text again.</summary>
    public long AnswerTextLength => Math.Clamp(MemoryBytes / 16, 32 << 20, 64 << 20);

    /// <summary>The partitions that all fetch sessions may hold together.</summary>
    public int SessionPartitions => (int)Math.Clamp(MemoryBytes / (32 << 10), 10_000, 200_000);

    /// <summary>The bound on all access rules. Their index takes several times as much, and a change builds a second one.</summary>
    public long AclBytes => Math.Clamp(MemoryBytes / 256, 2 << 20, AclLimits.Bytes);

    /// <summary>The offsets that <c>FetchStarts</c> remembers. Each takes some 135 bytes, with its share of <c>FetchTrails</c>.</summary>
    public int FirstOffsets => (int)Math.Min(MemoryBytes / (15 << 10), MaxFirstOffsets);

    /// <summary>The positions that <c>GroupLags</c> remembers. Each takes some 410 bytes.</summary>
    public int LagPositions => (int)Math.Min(MemoryBytes / (20 << 10), MaxLagPositions);

    /// <summary>The default of <c>network.connection_memory_bytes</c>.</summary>
    public long ConnectionBytes => MemoryBytes / 8;

    /// <summary>About the most memory that the objects of a listing take, such as those of DescribeConfigs. A few bytes of a request can ask for them.</summary>
    public long ListingBytes => Math.Min(MemoryBytes / 16, 256 << 20);

    /// <summary>The memory that the requests of one address may take while they wait for the group coordinator.</summary>
    public long GroupBacklogBytes => Math.Clamp(MemoryBytes / 32, 4 << 20, MaxGroupBacklogBytes);

    private long OneForEach64MiB => Math.Max(2, MemoryBytes / (64 << 20));
}
