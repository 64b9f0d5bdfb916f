using System.Buffers;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Leader;

/// <summary>
/// Whether a leader takes a batch, and in which form it stores it (KIP-32, KIP-98, KIP-110, KIP-467). Pure: time, rules and replicas are
/// inputs. Runs before the partition's lock is taken, because checksums and codecs cost more than everything under it.
/// </summary>
public static class AppendRules
{
    public static AppendVerdict Judge(
        in ReadOnlySequence<byte> batch, PartitionRules rules, in AppendOptions options, ReplicaCounts replicas, int segmentBytes, long nowMs, TimeProvider time)
    {
        if (options.Origin == AppendOrigin.Compaction)
        {
            (rules, segmentBytes) = (rules with { MaxMessageBytes = int.MaxValue }, int.MaxValue);
        }

        if (options.RequiredAcks is < -1 or > 1)
        {
            return AppendVerdict.Refuse(ErrorCode.InvalidRequiredAcks, "Required acks are -1, 0 or 1.");
        }

        // A topic cannot ask for more replicas than it has (Kafka does the same since 3.7).
        if (options.RequiredAcks == -1 && replicas.InSync < Math.Min(rules.MinInSyncReplicas, replicas.Assigned))
        {
            return AppendVerdict.Refuse(
                ErrorCode.NotEnoughReplicas,
                $"The number of in-sync replicas, {replicas.InSync}, is below the {rules.MinInSyncReplicas} that min.insync.replicas asks for.");
        }

        // Cheap questions first: the bytes are summed only when the batch could be taken.
        var fault = RecordBatchValidator.ValidateLayout(batch, out var header);
        if (fault != RecordBatchFault.None)
        {
            return AppendVerdict.Refuse(fault);
        }

        if (TooLarge(header, rules, segmentBytes) is { } tooLarge)
        {
            return tooLarge;
        }

        fault = RecordBatchValidator.ValidateFrame(batch, out header);
        if (fault != RecordBatchFault.None)
        {
            return AppendVerdict.Refuse(fault);
        }

        if (options.Origin == AppendOrigin.Client && RefuseToClients(header, options) is { } refusal)
        {
            return refusal;
        }

        var maxOpened = header.Compression == CompressionType.None ? rules.MaxOpenedBytes : Math.Min(rules.MaxOpenedBytes, options.MaxOpenedBytes);
        var codec = CodecOf(header, rules);
        var ordinary = OrdinaryWork.Of(header, codec, options.SparesWork ? null : rules.CompressionLevel);
        // Only compressing can be spared, not decompressing.
        var mayOpen = ordinary.Within(options.SparesWork && codec == header.Compression ? 0 : options.MaxExcessBytes);
        var plainBytes = header.Compression == CompressionType.None ? header.SizeInBytes - RecordBatchHeader.Size : 0;
        if (plainBytes > mayOpen)
        {
            return AppendVerdict.PutOff();
        }

        var mayBeHeavy = options.MaxExcessBytes == long.MaxValue;
        var ids = options.Schemas is { OpensRecords: false } ? options.Schemas : null;
        if (RecordRules.Check(batch, header, rules, maxOpened, mayOpen, boundsMemory: !mayBeHeavy, nowMs, out var refused, out var maxTimestampMs, out var opened, ids, options.ChecksDelays))
        {
            // It was not compressed.
            return refused with { ExcessBytes = Math.Max(0, opened.WorkBytes - ordinary.Bytes) };
        }

        var recordBytes = plainBytes + opened.Bytes;
        if (options.Schemas is { OpensRecords: true } check && SchemaRules.Check(batch, header, recordBytes, check, mayBeHeavy) is { } unfit)
        {
            return unfit with { ExcessBytes = Math.Max(0, opened.WorkBytes - ordinary.Bytes) };
        }

        return Form(batch, header, recordBytes, rules, options, segmentBytes, nowMs, maxTimestampMs, time)
            with { ExcessBytes = ordinary.ExcessOf(plainBytes + opened.WorkBytes), HasHeaders = opened.HasHeaders };
    }

    private static AppendVerdict? RefuseToClients(in RecordBatchHeader header, in AppendOptions options)
    {
        if (header.Compression == CompressionType.Zstd && !options.AllowZstd)
        {
            return AppendVerdict.Refuse(ErrorCode.UnsupportedCompressionType, "zstd needs Produce version 7 or later.");
        }

        if (header.IsControl)
        {
            return AppendVerdict.Refuse(ErrorCode.InvalidRecord, "Clients do not write control records.");
        }

        var fault = RecordBatchValidator.ValidateProducerFields(header);
        if (fault != RecordBatchFault.None)
        {
            return AppendVerdict.Refuse(fault);
        }

        if (MirroredProducers.Contains(header.ProducerId))
        {
            return AppendVerdict.Refuse(ErrorCode.InvalidRecord, "Producer ids from 2^62 on belong to the sources of mirrors.");
        }

        if (header.IsTransactional && options.Transaction is null)
        {
            return AppendVerdict.Refuse(ErrorCode.TransactionalIdAuthorizationFailed, "A transactional batch needs a transactional id in its request.");
        }

        if (header is { IsTransactional: true, HasProducerId: false })
        {
            return AppendVerdict.Refuse(ErrorCode.InvalidRecord, "A transactional batch needs a producer id.");
        }

        return header.TimestampType == TimestampType.LogAppendTime
            ? AppendVerdict.Refuse(ErrorCode.InvalidTimestamp, "A producer does not set the timestamp type to LogAppendTime.")
            : null;
    }

    /// <returns>Null if the batch fits.</returns>
    public static AppendVerdict? TooLarge(in RecordBatchHeader header, PartitionRules rules, int segmentBytes)
    {
        if (header.SizeInBytes > rules.MaxMessageBytes)
        {
            return AppendVerdict.Refuse(
                ErrorCode.MessageTooLarge, $"The record batch has {header.SizeInBytes} bytes, more than the {rules.MaxMessageBytes} that max.message.bytes allows.");
        }

        return header.SizeInBytes > segmentBytes
            ? AppendVerdict.Refuse(ErrorCode.RecordListTooLarge, $"The record batch has {header.SizeInBytes} bytes, more than a segment of {segmentBytes}.")
            : null;
    }

    private static CompressionType CodecOf(in RecordBatchHeader header, PartitionRules rules) => header.IsControl ? CompressionType.None : rules.Compression ?? header.Compression;

    /// <summary>The client's own bytes, unless the topic wants another codec or append times, or the header is wrong about its records.</summary>
    private static AppendVerdict Form(
        in ReadOnlySequence<byte> batch, in RecordBatchHeader header, long recordBytes, PartitionRules rules, in AppendOptions options, int segmentBytes, long nowMs, long maxTimestampMs, TimeProvider time)
    {
        var appendTimeMs = rules.TimestampType == TimestampType.LogAppendTime ? nowMs : (long?)null;
        var codec = CodecOf(header, rules);
        // As Kafka does, the broker corrects the greatest timestamp. Time index and retention depend on it, and not every client computes it.
        var corrected = header with { MaxTimestamp = maxTimestampMs };
        if (codec == header.Compression)
        {
            return appendTimeMs is null && maxTimestampMs == header.MaxTimestamp ? AppendVerdict.Accept(header, batch) : WithHeader(batch, corrected, appendTimeMs);
        }

        var maxBytes = Math.Min(rules.MaxMessageBytes, Math.Max(options.MaxRewrittenBytes, header.SizeInBytes));
        return new Recompression(batch, corrected, recordBytes, codec, appendTimeMs, maxBytes, segmentBytes, rules).Run(options.SparesWork, time);
    }

    /// <summary>Accepts the same records behind another header. They are not copied.</summary>
    public static AppendVerdict WithHeader(in ReadOnlySequence<byte> batch, in RecordBatchHeader header, long? appendTimeMs)
    {
        var patched = RecordBatchRewriter.WithHeader(batch, header, appendTimeMs, out var stored);
        return AppendVerdict.Accept(stored, patched);
    }
}
