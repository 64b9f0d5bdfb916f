using System.Buffers;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Leader;

/// <summary>Compresses one valid batch with its topic's codec. If the topic's level takes too long for these records, a quicker level is used.</summary>
/// <param name="batch">The batch as it was sent.</param>
/// <param name="header">Its header, with the true greatest timestamp.</param>
/// <param name="recordBytes">The length of its records when they are not compressed.</param>
/// <param name="codec">The topic's codec.</param>
/// <param name="appendTimeMs">Null to keep create times.</param>
/// <param name="maxBytes">The most that the new batch may have.</param>
/// <param name="segmentBytes">The size of the log's segments.</param>
/// <param name="rules">The topic's rules.</param>
internal readonly struct Recompression(
    ReadOnlySequence<byte> batch, RecordBatchHeader header, long recordBytes, CompressionType codec, long? appendTimeMs, int maxBytes, int segmentBytes, PartitionRules rules)
{
    /// <summary>The most bytes of records for which a slow level is tried at all.</summary>
    private const int MaxSlowBytes = 8 << 20;

    /// <summary>The time that a level gets for one batch. Other clients may be waiting for the codecs meanwhile.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <param name="sparesWork">True to use the codec's default level instead of a slow one.</param>
    /// <param name="time">The clock.</param>
    public AppendVerdict Run(bool sparesWork, TimeProvider time)
    {
        var isSlow = RecordCompression.IsSlow(codec, rules.CompressionLevel);
        // The level that an idle broker uses for this batch.
        var proper = isSlow && recordBytes > MaxSlowBytes ? null : rules.CompressionLevel;
        var level = isSlow && sparesWork ? null : proper;
        var quick = RecordCompression.QuickLevel(codec, level);
        AppendVerdict verdict;
        try
        {
            verdict = At(level, level == quick ? null : (Patience, time));
        }
        catch (TimeoutException)
        {
            level = quick;
            verdict = At(level, limit: null);
        }

        if (verdict.Error is not (ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge))
        {
            return verdict;
        }

        // Only the proper level gives a final refusal. Otherwise one attempt could be stored while another is refused, and the producer would send the records again in smaller batches.
        var refusal = level == proper
            ? verdict
            : AppendVerdict.Refuse(ErrorCode.RequestTimedOut, "The broker had no time for the topic's compression level, and the batch is too large at a quicker one. Try again, or send smaller batches.");
        return refusal with { DependsOnLoad = true, Header = header };
    }

    private AppendVerdict At(int? level, (TimeSpan, TimeProvider)? limit)
    {
        var rewritten = new PooledBuffer(maxBytes, codec == CompressionType.None ? (int)Math.Min(RecordBatchHeader.Size + recordBytes, maxBytes) : header.SizeInBytes);
        var isAccepted = false;
        try
        {
            var fault = RecordBatchRewriter.TryRewrite(batch, header, recordBytes, codec, level, appendTimeMs, rewritten, out var stored, limit);
            var refusal = fault == RecordBatchFault.None ? AppendRules.TooLarge(stored, rules, segmentBytes) : AppendVerdict.Refuse(fault);
            isAccepted = refusal is null;
            return refusal ?? AppendVerdict.Accept(stored, rewritten);
        }
        catch (BufferLimitException)
        {
            var reason = maxBytes < rules.MaxMessageBytes ? "No batch may grow further." : "max.message.bytes allows no more.";
            return AppendVerdict.Refuse(ErrorCode.MessageTooLarge, $"The record batch has more than {maxBytes} bytes when it is compressed as the topic wants it. {reason}");
        }
        finally
        {
            if (!isAccepted)
            {
                rewritten.Dispose();
            }
        }
    }
}
