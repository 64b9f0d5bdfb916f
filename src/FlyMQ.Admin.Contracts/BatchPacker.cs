using FlyMQ.Records;

namespace FlyMQ.Admin.Contracts;

/// <summary>Packs records into batches that a topic takes. Each partition's records keep their order.</summary>
/// <typeparam name="TPlace">Says where a record came from, for the case that its batch fails.</typeparam>
public sealed class BatchPacker<TPlace>(TopicLimits topic) : IDisposable
{
    /// <summary>The most bytes that the lengths, the offset and the time of a record take, and those of a header.</summary>
    private const int RecordOverhead = 36,
        HeaderOverhead = 10;

    /// <summary>Consumers fetch this much of a partition by default.</summary>
    private const int UsualBatchBytes = 1 << 20;

    // A topic with a codec of its own compresses each batch, and random bytes grow by that.
    private readonly int _batchBytes = Math.Min(topic.MaxBatchBytes, UsualBatchBytes) / 64 * 63;
    private readonly Dictionary<int, OpenBatch> _open = [];
    private List<Batch> _full = [];

    /// <summary>No less than the size of all batches.</summary>
    public long Bytes { get; private set; }

    /// <param name="headers">Each has its <see cref="RecordHeader.RawKey"/>.</param>
    /// <exception cref="FormatException">The topic has no such partition.</exception>
    /// <exception cref="InvalidDataException">The record is too large.</exception>
    public void Add(
        TPlace place,
        int partition,
        long timestamp,
        ReadOnlyMemory<byte>? key,
        ReadOnlyMemory<byte>? value,
        RecordHeader[] headers
    )
    {
        if (partition < 0 || partition >= topic.Partitions)
        {
            throw new FormatException($"The topic has no partition {partition}. It has 0 to {topic.Partitions - 1}.");
        }

        var atMost = (long)RecordOverhead + (key?.Length ?? 0) + (value?.Length ?? 0);
        foreach (var header in headers)
        {
            atMost += HeaderOverhead + header.RawKey!.Length + (header.Value?.Length ?? 0);
        }

        if (_open.TryGetValue(partition, out var open) && open.Builder.UncompressedSize + atMost > _batchBytes)
        {
            Close(partition);
            open = null;
        }

        if (RecordBatchHeader.Size + atMost > _batchBytes)
        {
            _full.Add(new Batch(partition, Alone(timestamp, key, value, headers), [place]));
            Bytes += _full[^1].Bytes.Length;
            return;
        }

        if (open is null)
        {
            _open[partition] = open = new OpenBatch(new RecordBatchBuilder(), []);
            Bytes += RecordBatchHeader.Size;
        }

        open.Builder.Append(timestamp, key, value, headers);
        open.Places.Add(place);
        Bytes += atMost;
    }

    /// <summary>Takes all batches out.</summary>
    public List<Batch> Take()
    {
        foreach (var partition in _open.Keys.ToList())
        {
            Close(partition);
        }

        var taken = _full;
        (_full, Bytes) = ([], 0);
        return taken;
    }

    public void Dispose()
    {
        foreach (var (builder, _) in _open.Values)
        {
            builder.Dispose();
        }
    }

    private void Close(int partition)
    {
        _open.Remove(partition, out var open);
        using var builder = open!.Builder;
        _full.Add(new Batch(partition, builder.Build(), open.Places));
    }

    // The topic's limit is about compressed batches, so a record that was read may fit only in that form. Every client
    // reads gzip, and zstd finds repetitions that are further apart.
    private byte[] Alone(long timestamp, ReadOnlyMemory<byte>? key, ReadOnlyMemory<byte>? value, RecordHeader[] headers)
    {
        var smallest = int.MaxValue;
        foreach (
            var codec in (ReadOnlySpan<CompressionType>)
                [CompressionType.None, CompressionType.Gzip, CompressionType.Zstd]
        )
        {
            using var builder = new RecordBatchBuilder { Compression = codec };
            var size = builder.Append(timestamp, key, value, headers).UncompressedSize;
            if (size - RecordBatchHeader.Size > topic.MaxRecordBytes)
            {
                throw new InvalidDataException($"It has {size} bytes, and the topic takes {topic.MaxRecordBytes}.");
            }

            if (codec == CompressionType.None && size > topic.MaxBatchBytes)
            {
                continue;
            }

            var batch = builder.BuildPooled();
            if ((smallest = Math.Min(smallest, batch.Length)) <= topic.MaxBatchBytes)
            {
                return batch.ToArray();
            }
        }

        throw new InvalidDataException(
            $"It takes {smallest} bytes even when compressed, and the topic takes {topic.MaxBatchBytes}. "
                + "That is the least of max.message.bytes, segment.bytes and network.socket_request_max_bytes."
        );
    }

    /// <param name="Places">Those of its records.</param>
    public sealed record Batch(int Partition, byte[] Bytes, List<TPlace> Places);

    private sealed record OpenBatch(RecordBatchBuilder Builder, List<TPlace> Places);
}
