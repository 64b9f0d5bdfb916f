using System.Buffers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Records.Compression;

namespace FlyMQ.Partitions.Leader;

/// <summary>Compresses one valid batch with its topic's codec. If the topic's level takes too long for these records, a quicker level is used.</summary>
/// <remarks>
/// A batch is refused for good only if it is too large at every level that the broker might use. Otherwise one attempt could be stored while another is refused. The producer would then send the same records
/// again, in smaller batches.
/// </remarks>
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

    /// <summary>The time for one batch, after which only the quick level is tried. Other clients may be waiting for the codecs meanwhile.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    /// <param name="sparesWork">True to use the codec's default level instead of a slow one.</param>
    /// <param name="time">The clock.</param>
    public AppendVerdict Run(bool sparesWork, TimeProvider time)
    {
        var spared = RecordCompression.IsSlow(codec, rules.CompressionLevel) ? null : rules.CompressionLevel;
        var best = recordBytes > MaxSlowBytes ? spared : rules.CompressionLevel;
        var quick = RecordCompression.QuickLevel(codec, spared);
        var beganAt = time.GetTimestamp();
        var hasTriedAll = true;
        var refusal = default(AppendVerdict);
        foreach (var level in new[] { best, spared, quick }.Distinct())
        {
            var limit = level == quick ? default((TimeSpan, TimeProvider)?) : (Patience - time.GetElapsedTime(beganAt), time);
            if ((sparesWork && RecordCompression.IsSlow(codec, level)) || At(level, limit) is not { } verdict)
            {
                hasTriedAll = false;
                continue;
            }

            if (verdict.Error is not (ErrorCode.MessageTooLarge or ErrorCode.RecordListTooLarge))
            {
                return verdict;
            }

            refusal = verdict;
        }

        if (!hasTriedAll)
        {
            refusal = AppendVerdict.Refuse(ErrorCode.RequestTimedOut, "The broker had no time for the topic's compression level, and the batch is too large at a quicker one. Try again, or send smaller batches.");
        }

        return refusal with { DependsOnLoad = true, Header = header };
    }

    /// <returns>Null if the time limit has passed.</returns>
    private AppendVerdict? At(int? level, (TimeSpan, TimeProvider)? limit)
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
        catch (TimeoutException)
        {
            return null;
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
