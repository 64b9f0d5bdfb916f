using System.Runtime.InteropServices;
using FlyMQ.Records;
using FlyMQ.Records.Compression;

namespace FlyMQ.Storage.Compaction;

/// <summary>
/// Writes a batch again with fewer records. Its first and last offset stay, and so do its sequence numbers. A result is
/// valid until the next call.
/// </summary>
public sealed class BatchThinner : IDisposable
{
    private const short TransactionalAttribute = 0x10;
    private const short DeleteHorizonAttribute = 0x40;

    private readonly PooledBuffer _records = new();
    private readonly PooledBuffer _batch = new();

    /// <summary>The header of a batch that belongs to no transaction. Its producer and sequences stay.</summary>
    public static RecordBatchHeader AsPlain(in RecordBatchHeader header) =>
        header with
        {
            Attributes = (short)(header.Attributes & ~TransactionalAttribute),
        };

    /// <summary>Puts another header before records, which stay compressed as they are.</summary>
    public ReadOnlyMemory<byte> Relabel(in RecordBatchHeader header, ReadOnlySpan<byte> storedRecords)
    {
        Begin();
        _batch.Write(storedRecords);
        return End(header);
    }

    /// <param name="header">The old header, with the greatest timestamp of the records that stay.</param>
    /// <param name="records">All records, decompressed.</param>
    /// <param name="kept">The places of those that stay.</param>
    /// <param name="deleteHorizonMs">Takes the place of the base timestamp (KIP-534). Null leaves that as it is.</param>
    public ReadOnlyMemory<byte> Thin(
        in RecordBatchHeader header,
        ReadOnlySpan<byte> records,
        List<Range> kept,
        long? deleteHorizonMs
    )
    {
        _records.Clear();
        foreach (var place in kept)
        {
            if (deleteHorizonMs is { } horizonMs)
            {
                WriteShifted(records[place], header.BaseTimestamp - horizonMs);
            }
            else
            {
                _records.Write(records[place]);
            }
        }

        Begin();
        RecordCompression.Compress(header.Compression, level: null, _records.WrittenSpan, _batch);
        return End(
            header with
            {
                Attributes = deleteHorizonMs is null
                    ? header.Attributes
                    : (short)(header.Attributes | DeleteHorizonAttribute),
                BaseTimestamp = deleteHorizonMs ?? header.BaseTimestamp,
                RecordCount = kept.Count,
            }
        );
    }

    /// <summary>
    /// A batch without records. It has no timestamp that a search could look for, and belongs to no transaction, so it
    /// needs no marker.
    /// </summary>
    public ReadOnlyMemory<byte> Empty(in RecordBatchHeader header)
    {
        Begin();
        return End(header with { Attributes = 0, BaseTimestamp = -1, MaxTimestamp = -1, RecordCount = 0 });
    }

    public void Dispose()
    {
        _records.Dispose();
        _batch.Dispose();
    }

    // A record begins with its length, a byte of attributes and the delta of its timestamp.
    private void WriteShifted(ReadOnlySpan<byte> record, long byMs)
    {
        Varint.TryRead(record, out _, out var lengthBytes);
        Varint.TryRead(record[(lengthBytes + 1)..], out var deltaMs, out var deltaBytes);
        var rest = record[(lengthBytes + 1 + deltaBytes)..];
        var head = _records.GetSpan((2 * Varint.MaxSize) + 1);
        var written = Varint.Write(head, 1 + Varint.Size(deltaMs + byMs) + rest.Length);
        head[written++] = record[lengthBytes];
        _records.Advance(written + Varint.Write(head[written..], deltaMs + byMs));
        _records.Write(rest);
    }

    private void Begin()
    {
        _batch.Clear();
        _batch.Write(stackalloc byte[RecordBatchHeader.Size]);
    }

    private ReadOnlyMemory<byte> End(in RecordBatchHeader header)
    {
        RecordBatchHeader.WriteWithCrc(
            MemoryMarshal.AsMemory(_batch.WrittenMemory).Span,
            header with
            {
                BatchLength = _batch.Length - RecordBatchHeader.LogOverhead,
            }
        );
        return _batch.WrittenMemory;
    }
}
