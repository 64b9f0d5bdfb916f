using System.Buffers;
using System.Text;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Simulation.Compaction;

/// <summary>A record or a marker, with all that a reader can see of it.</summary>
/// <param name="Transaction">The producer of a transactional record or a marker; else −1.</param>
internal sealed record Entry(
    long Offset,
    string? Key,
    string? Value,
    long TimestampMs,
    string Headers,
    long Transaction,
    ControlRecordType? Marker
)
{
    public static List<Entry> Of(ReadOnlyMemory<byte> batches)
    {
        List<Entry> entries = [];
        for (var reader = new RecordBatchReader(batches); reader.MoveNext(); )
        {
            var header = reader.Header;
            Assert.Equal(header.Crc, Crc32C.Compute(reader.Current.Span[RecordBatchHeader.CrcCoverageStart..]));
            using var opened = OpenedBatch.Open(reader.Current, header, int.MaxValue);
            foreach (var record in opened.Records)
            {
                var headers = "";
                foreach (var item in record.Headers)
                {
                    headers += $"{Encoding.UTF8.GetString(item.Key)}:{Encoding.UTF8.GetString(item.Value)};";
                }

                entries.Add(
                    new Entry(
                        record.Offset.Value,
                        record.IsKeyNull ? null : Encoding.UTF8.GetString(record.Key),
                        record.IsValueNull ? null : Encoding.UTF8.GetString(record.Value),
                        record.TimestampMs,
                        headers,
                        header.IsTransactional ? header.ProducerId : -1,
                        header.IsControl && ControlRecord.TryReadType(record.Key, out var type) ? type : null
                    )
                );
            }
        }

        return entries;
    }

    /// <summary>Reads a log to its end, as a consumer does.</summary>
    public static byte[] BatchesOf(IPartitionLog log, int maxBytes = 1 << 20)
    {
        var bytes = new ArrayBufferWriter<byte>();
        for (var next = log.StartOffset; next < log.EndOffset; )
        {
            var read = log.Read(next, log.EndOffset, maxBytes, atLeastOneBatch: true);
            using var records = read.Records;
            Assert.True(records is not null, $"A reader is stuck at {next}: {read.Fault}, {log.FenceReason}");
            records.CopyTo(bytes);
            next = read.NextOffset;
        }

        return bytes.WrittenSpan.ToArray();
    }

    public static List<RecordBatchHeader> HeadersOf(IPartitionLog log)
    {
        List<RecordBatchHeader> headers = [];
        for (var reader = new RecordBatchReader(BatchesOf(log)); reader.MoveNext(); )
        {
            headers.Add(reader.Header);
        }

        return headers;
    }

    /// <summary>A log in words: <c>key=value</c>, <c>key</c> for a tombstone, <c>Commit</c> and <c>Abort</c>.</summary>
    public static string TextOf(IPartitionLog log) => string.Join(' ', Of(BatchesOf(log)));

    /// <summary>A batch from such words, without markers.</summary>
    public static byte[] Batch(
        string words,
        long timestampMs,
        long producer = -1,
        int sequence = -1,
        bool inTransaction = false
    )
    {
        using var builder = new RecordBatchBuilder
        {
            ProducerId = producer,
            ProducerEpoch = (short)(producer < 0 ? -1 : 0),
            BaseSequence = sequence,
            IsTransactional = inTransaction,
        };
        foreach (var parts in words.Split(' ').Select(word => word.Split('=')))
        {
            builder.Append(
                timestampMs,
                Encoding.UTF8.GetBytes(parts[0]),
                parts is [_, var value] ? Encoding.UTF8.GetBytes(value) : null
            );
        }

        return builder.Build();
    }

    public override string ToString() => Marker?.ToString() ?? (Value is null ? $"{Key}" : $"{Key}={Value}");
}
