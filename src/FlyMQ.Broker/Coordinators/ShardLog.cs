using System.Buffers;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// A shard's partition of an internal topic, as one owner under one leader epoch sees it: reads all records at the start, appends later. The partition refuses an
/// append that names an epoch that is over. Touched by the shard's owner only.
/// </summary>
internal sealed class ShardLog(Partition partition, LeaderEpoch epoch, TimeProvider time, CoordinatorEvents events)
{
    // Ten thousand commits, about, which take some milliseconds to apply.
    private const int LoadBytes = 1 << 20;

    /// <summary>A decision with this many tombstones is compressed. Each repeats its group's id, so they may take five times the memory of the offsets that they delete.</summary>
    private const int CompressedTombstones = 100;

    /// <summary>No less than what is appended and in no segment yet.</summary>
    private long _unsettledBytes;

    public string Topic => partition.Topic;

    public int Partition => partition.Id.Partition;

    /// <summary>The size of all batches from the log's start on. <see cref="ShardCompaction"/> takes off what it has deleted.</summary>
    public long Bytes { get; set; }

    /// <summary>The most memory that the shard had since the log's start. A load needs that much again.</summary>
    public long PeakMemoryBytes { get; set; }

    /// <summary>Whether there are records that this release cannot read. Another one may.</summary>
    public bool HasUnread { get; private set; }

    /// <summary>Everything up to here was seen by the owner's decisions: answers wait until it is committed.</summary>
    public Offset Required { get; private set; } = Offset.Zero;

    /// <summary>No record can be appended until the broker starts again.</summary>
    public bool IsFenced => partition.Log.FenceReason is not null;

    /// <summary>The size above which a batch is refused, even one of a single record.</summary>
    public int MaxRecordBytes => Math.Min(partition.Rules.MaxMessageBytes, partition.Log.Config.SegmentBytes);

    /// <summary>Has a shard apply every record, those included that are not committed yet: they were applied before, and answers wait for them.</summary>
    /// <returns>How many records there are.</returns>
    /// <exception cref="IOException">The log cannot be read now.</exception>
    /// <exception cref="CorruptRecordException">A batch is damaged.</exception>
    /// <exception cref="OperationCanceledException">The owner ends.</exception>
    public async ValueTask<long> LoadAsync(ICoordinatorShard shard, ShardContext context, Func<ValueTask> giveWay, CancellationToken stopping)
    {
        var records = 0L;
        var end = partition.Log.EndOffset;
        var next = partition.View.LogStartOffset;
        Required = end;
        (Bytes, PeakMemoryBytes, HasUnread) = (0, 0, false);
        while (next < end)
        {
            stopping.ThrowIfCancellationRequested();
            var read = partition.Log.Read(next, end, LoadBytes, atLeastOneBatch: true);
            if (read.Records is null)
            {
                throw new IOException($"No records could be read at offset {next}, before the log's end at {end}.");
            }

            ArrayBufferWriter<byte> bytes;
            using (read.Records)
            {
                bytes = new ArrayBufferWriter<byte>(read.Records.Length);
                read.Records.CopyTo(bytes);
            }

            Bytes += bytes.WrittenCount;
            foreach (var batch in new RecordBatchReader(bytes.WrittenMemory))
            {
                RecordBatchHeader.TryRead(batch.Span, out var header);
                records += Apply(shard, batch, header, context);
                PeakMemoryBytes = Math.Max(PeakMemoryBytes, shard.MemoryBytes);
                // After each batch, because a MiB of compressed ones may hold a hundred times as much.
                await giveWay().ConfigureAwait(false);
            }

            next = read.NextOffset;
        }

        return records;
    }

    /// <summary>Whether the partition would refuse the records: one that is too large by itself, or all together when they may not be split.</summary>
    public bool IsTooLarge(List<CoordinatorRecord> records, bool maySplit)
    {
        var (largest, sum) = (0L, 0L);
        foreach (var record in records)
        {
            largest = Math.Max(largest, record.Bytes);
            sum += record.Bytes;
        }

        return (maySplit ? largest : sum) > MaxRecordBytes;
    }

    /// <summary>Makes batches of records: one, or as many as the partition's limits ask for when they may be split. The records of each transaction have batches of their own.</summary>
    /// <exception cref="ArgumentException">A record holds more than its format can say.</exception>
    public IReadOnlyList<EncodedBatch> Encode(List<CoordinatorRecord> records, bool maySplit)
    {
        if (records is [MarkerRecord { Marker: var marker }])
        {
            return [new EncodedBatch([], 0, 1) { Marker = marker }];
        }

        var limit = maySplit ? MaxRecordBytes : int.MaxValue;
        var nowMs = time.GetUtcNow().ToUnixTimeMilliseconds();
        var batches = new List<EncodedBatch>(1);
        var compresses = records.Count >= CompressedTombstones && records.TrueForAll(static record => record.IsTombstone);
        // Clients may read the topic, and gzip is the only codec that all of them have.
        var codec = compresses ? CompressionType.Gzip : CompressionType.None;
        var builder = BuilderFor(records[0], codec);
        try
        {
            var first = 0;
            for (var i = 0; i < records.Count; i++)
            {
                var (key, value) = records[i].Encode();
                // Lengths and deltas of a record take less than this.
                var size = key.Length + (value?.Length ?? 0) + (8 * Varint.MaxSize);
                if (i > first && (builder.UncompressedSize + size > limit || ProducerOf(records[i]) != ProducerOf(records[first])))
                {
                    batches.Add(new EncodedBatch(builder.Build(), first, i - first));
                    builder.Dispose();
                    (builder, first) = (BuilderFor(records[i], codec), i);
                }

                builder.Append(nowMs, key, value);
            }

            batches.Add(new EncodedBatch(builder.Build(), first, records.Count - first));
            return batches;
        }
        finally
        {
            builder.Dispose();
        }
    }

    /// <summary>Appends a batch whole, or not at all.</summary>
    /// <remarks>A marker that comes too late succeeds, and leaves <see cref="Required"/> as it is.</remarks>
    public ErrorCode Append(EncodedBatch batch, AppendOrigin origin = AppendOrigin.Coordinator, TransactionGuard? transaction = null)
    {
        var outcome = batch.Marker is { } marker
            ? partition.AppendMarker(marker, epoch)
            : partition.Append(new ReadOnlySequence<byte>(batch.Bytes), new AppendOptions(-1, Origin: origin, Epoch: epoch) { Transaction = transaction });
        if (outcome.Error == ErrorCode.None && outcome.BaseOffset >= Offset.Zero)
        {
            var bytes = batch.Marker is null ? batch.Bytes.Length : MarkerRecord.BatchBytes;
            Required = outcome.Required;
            Bytes += bytes;
            _unsettledBytes += bytes;
        }

        return outcome.Error;
    }

    /// <summary>Returns once everything that decisions have seen so far is committed, with an error when it could not be.</summary>
    public ValueTask<ErrorCode> CommittedAsync(TimeSpan timeout) => partition.WaitForAsync(Required, epoch, (int)timeout.TotalMilliseconds, CancellationToken.None);

    /// <summary>Whether everything below an offset is committed and in a segment.</summary>
    public bool IsSettled(Offset end) => partition.View.HighWatermark >= end && partition.Log.TailStartOffset >= end;

    /// <summary>Whether there are at least so many bytes that are in no segment yet, and so take memory.</summary>
    public bool HasUnsettled(long bytes)
    {
        if (_unsettledBytes >= bytes)
        {
            var log = partition.Log;
            _unsettledBytes = log.BytesBelow(log.EndOffset) - log.BytesBelow(log.TailStartOffset);
        }

        return _unsettledBytes >= bytes;
    }

    /// <inheritdoc cref="Storage.IPartitionLog.EndSegment"/>
    public void EndSegment() => partition.Log.EndSegment();

    /// <summary>Has the log start at an offset. Later records say all that those before it have said.</summary>
    public async Task<ErrorCode> DeleteBelowAsync(Offset start) => (await partition.DeleteRecordsAsync(start, AppendOrigin.Coordinator).ConfigureAwait(false)).Error;

    private static ProducerIdentity ProducerOf(CoordinatorRecord record) => (record as TransactionalRecord)?.Producer ?? ProducerIdentity.None;

    private static RecordBatchBuilder BuilderFor(CoordinatorRecord record, CompressionType codec) =>
        new() { Compression = codec, IsTransactional = record is TransactionalRecord, ProducerId = ProducerOf(record).Id, ProducerEpoch = ProducerOf(record).Epoch };

    private long Apply(ICoordinatorShard shard, ReadOnlyMemory<byte> batch, in RecordBatchHeader header, ShardContext context)
    {
        if (header.IsControl && ControlRecord.TryReadMarker(batch, header, out var commits, out var coordinatorEpoch))
        {
            shard.Load(new MarkerRecord(new TransactionMarker(header.ProducerId, header.ProducerEpoch, commits, coordinatorEpoch)), context);
            return 1;
        }

        var records = 0L;
        using var opened = OpenedBatch.Open(batch, header, int.MaxValue);
        foreach (var record in opened.Records)
        {
            records++;
            try
            {
                var value = record.IsValueNull ? (ReadOnlyMemory<byte>?)null : record.Value.ToArray();
                if (shard.Decode(record.Key.ToArray(), value) is { } decoded)
                {
                    shard.Load(header.IsTransactional ? new TransactionalRecord(new ProducerIdentity(header.ProducerId, header.ProducerEpoch), decoded) : decoded, context);
                }
                else
                {
                    HasUnread = true;
                }
            }
            catch (Exception e) when (e is not OutOfMemoryException)
            {
                // One record that nobody can read must not take all others out of service.
                HasUnread = true;
                events.RecordSkipped(partition.Topic, partition.Id.Partition, record.Offset.Value, e.Message);
            }
        }

        return records;
    }
}

/// <param name="Bytes">A record batch.</param>
/// <param name="First">The index of its first record in the decision.</param>
/// <param name="Count">How many records it has.</param>
internal readonly record struct EncodedBatch(byte[] Bytes, int First, int Count)
{
    /// <summary>Set in place of the bytes for the end of a transaction.</summary>
    public TransactionMarker? Marker { get; init; }
}
