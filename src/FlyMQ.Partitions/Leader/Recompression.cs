using System.Buffers;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Leader;

/// <summary>Compresses one valid batch with its topic's codec. A client chooses the records, so the topic's level gives way where it would take too long.</summary>
/// <param name="batch">The batch as it was sent.</param>
/// <param name="header">Its header, with the true greatest timestamp.</param>
/// <param name="recordBytes">The length of its records when they are not compressed.</param>
/// <param name="codec">The topic's codec.</param>
/// <param name="appendTimeMs">Null to keep create times.</param>
/// <param name="maxBytes">The most that the new batch may have.</param>
/// <param name="rules">The topic's rules.</param>
internal readonly struct Recompression(ReadOnlySequence<byte> batch, RecordBatchHeader header, long recordBytes, CompressionType codec, long? appendTimeMs, int maxBytes, PartitionRules rules)
{
    /// <summary>The most bytes of records for which a slow level is tried at all.</summary>
    private const int MaxSlowBytes = 8 << 20;

    /// <summary>The time that a level gets for one batch. The batch keeps its place among the heavy work meanwhile, and its request's memory.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    public AppendVerdict Run(TimeProvider time)
    {
        var level = recordBytes > MaxSlowBytes && RecordCompression.IsSlow(codec, rules.CompressionLevel) ? null : rules.CompressionLevel;
        var quick = RecordCompression.QuickLevel(codec);
        try
        {
            return At(level, level == quick ? null : (Patience, time));
        }
        catch (TimeoutException)
        {
            // The batch might have fitted at the topic's level, and its client would give it up after a refusal.
            var verdict = At(quick, limit: null);
            return verdict.Error == ErrorCode.MessageTooLarge ? AppendRules.WithHeader(batch, header, appendTimeMs) : verdict;
        }
    }

    private AppendVerdict At(int? level, (TimeSpan, TimeProvider)? limit)
    {
        var rewritten = new PooledBuffer(maxBytes, codec == CompressionType.None ? (int)Math.Min(RecordBatchHeader.Size + recordBytes, maxBytes) : header.SizeInBytes);
        var isAccepted = false;
        try
        {
            var fault = RecordBatchRewriter.TryRewrite(batch, header, recordBytes, codec, level, appendTimeMs, rewritten, out var stored, limit);
            isAccepted = fault == RecordBatchFault.None;
            return isAccepted ? AppendVerdict.Accept(stored, rewritten) : AppendVerdict.Refuse(fault);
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
