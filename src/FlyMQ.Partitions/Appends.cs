using System.Net;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Records.Compression;

namespace FlyMQ.Partitions;

public enum AppendOrigin
{
    Client,

    /// <summary>A coordinator of this node, on an internal topic.</summary>
    Coordinator,

    /// <summary>A coordinator that appends again what its log has already. The limits on a batch's size do not apply, because they may have been higher when it was first appended.</summary>
    Compaction,
}

/// <param name="RequiredAcks">0, 1, or −1 for all in-sync replicas.</param>
/// <param name="AllowZstd">False below Produce 7 (KIP-110).</param>
/// <param name="Origin">The kind of writer: a client or the broker itself.</param>
/// <param name="Epoch">The leader epoch that the writer believes in: under any other the batch is refused. Null for clients, who do not know it.</param>
/// <param name="MaxExcessBytes">
/// The bound on <see cref="AppendOutcome.ExcessBytes"/>. A batch that has more is not appended now: the answer is REQUEST_TIMED_OUT, and the caller may append it again with a higher bound.
/// Under any bound, the same holds for a batch whose codec needs more than a few MiB of memory. So the caller decides how many of those are decompressed at once.
/// </param>
/// <param name="SparesWork">Compresses the records at their codec's default level if the topic wants a slow one.</param>
public readonly record struct AppendOptions(
    short RequiredAcks, bool AllowZstd = true, AppendOrigin Origin = AppendOrigin.Client, LeaderEpoch? Epoch = null, long MaxExcessBytes = long.MaxValue, bool SparesWork = false)
{
    /// <summary>The client's address, or its /64. A new producer is charged to it (<see cref="ProducerRoom"/>). Null for the broker's own batches.</summary>
    public IPAddress? Network { get; init; }

    /// <summary>The number of the client's connection. A newer connection has a higher one.</summary>
    public long Connection { get; init; }

    /// <summary>Null for a writer that may not append transactional batches.</summary>
    public TransactionGuard? Transaction { get; init; }

    /// <summary>Null unless the topic has its records checked against the schema registry.</summary>
    public Leader.ISchemaCheck? Schemas { get; init; }

    /// <summary>Whether <see cref="Leader.DelayRules"/> apply. They do not to the broker's own copies, which nobody could correct.</summary>
    public bool ChecksDelays { get; init; }

    /// <summary>Whether the disk was full when the request last looked. Null lets the log look for itself.</summary>
    public bool? DiskWasFull { get; init; }

    /// <summary>The most bytes that the batch may grow to when it is compressed anew, whatever <c>max.message.bytes</c> is. A batch is in memory as a whole.</summary>
    public int MaxRewrittenBytes { get; init; } = LargestRewrittenBytes;

    /// <summary>Lowers <see cref="PartitionRules.MaxOpenedBytes"/>. A codec may keep all decompressed bytes of a batch in memory.</summary>
    public int MaxOpenedBytes { get; init; } = int.MaxValue;

    /// <summary>As many as a request may have by default.</summary>
    public const int LargestRewrittenBytes = 104_857_600;

    /// <summary>The decompressed bytes for each byte of a batch that are no excess. Ordinary data is not compressed further.</summary>
    public const int OrdinaryRatio = 64;

    /// <summary>The bytes of its records that are no excess when the batch is compressed anew for its topic, whether it was compressed before or not.</summary>
    public const int OrdinaryRecompressedBytes = 1 << 20;

    /// <summary>Each byte beyond those counts as so many decompressed ones, because compressing it takes about as long.</summary>
    public const int RecompressedByte = 16;

    /// <summary>
    /// Each byte of the records counts as so many when it is compressed anew at a slow level (<see cref="RecordCompression.IsSlow"/>). Then all of them are excess. Decompressing so many bytes
    /// takes about as long.
    /// </summary>
    public const int SlowByte = 512;
}

/// <summary>The result of appending one batch.</summary>
/// <param name="BaseOffset">The base offset of the batch, or of its first copy when it is a duplicate; −1 on an error.</param>
/// <param name="Required">Committed when the high watermark reaches this offset.</param>
/// <param name="LogAppendTimeMs">−1 with create times.</param>
/// <param name="RecordErrors">Which records were at fault (KIP-467); null when none was in particular.</param>
public readonly record struct AppendOutcome(
    ErrorCode Error, string? Message, Offset BaseOffset, Offset Required, long LogAppendTimeMs, Offset LogStartOffset, IReadOnlyList<RecordError>? RecordErrors)
{
    /// <summary>The log has the batch. Clients take DUPLICATE_SEQUENCE_NUMBER for a success, so that answer too has to wait for <see cref="Required"/>.</summary>
    public bool IsStored => Error is ErrorCode.None or ErrorCode.DuplicateSequenceNumber;

    /// <summary>The leader epoch of an append that has succeeded. A wait for <see cref="Required"/> has to name it.</summary>
    public LeaderEpoch LeaderEpoch { get; init; }

    /// <summary>The bytes of records that the broker has decompressed or compressed beyond those of ordinary data (<see cref="AppendOptions.OrdinaryRatio"/>). Counted for refused batches too.</summary>
    public long ExcessBytes { get; init; }

    /// <summary>
    /// The batch was refused, and the partition has no room to remember that. So the caller has to drop the client's later requests. Otherwise the producer's next batch could be
    /// appended first, and the client would take this one for a duplicate.
    /// </summary>
    public bool IsUnremembered { get; init; }

    /// <summary>The batch is not its producer's next one. The caller must not append it again, whatever the error is, because that would count as the client's own retry.</summary>
    public bool IsOutOfSequence { get; init; }
}

/// <param name="Index">The record's place in its batch.</param>
public readonly record struct RecordError(int Index, string Message);
