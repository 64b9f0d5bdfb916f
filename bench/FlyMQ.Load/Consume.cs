using System.Buffers;
using System.Diagnostics;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Load;

/// <summary>Connections that read partitions from their beginning, and begin again at their end.</summary>
internal sealed class Consume(Settings settings)
{
    private const short Version = 12;

    public Result Run() => Result.Of(settings.Connections, RunConnection);

    /// <summary>Reads every partition once, to its high watermark.</summary>
    /// <param name="latencies">Gets the time of each fetch.</param>
    /// <returns>Bytes of all batches.</returns>
    public long ReadAll(List<long>? latencies = null)
    {
        using var connection = new Connection(settings.Bootstrap);
        var bytes = 0L;
        for (var partition = 0; partition < settings.Partitions; partition++)
        {
            for (var (offset, end) = (0L, long.MaxValue); offset < end;)
            {
                var began = Stopwatch.GetTimestamp();
                var response = Fetch(connection, [new FetchRequest.FetchPartition { Partition = partition, FetchOffset = offset, PartitionMaxBytes = 1 << 20 }]).Single();
                latencies?.Add(Stopwatch.GetTimestamp() - began);
                var (next, size) = Walk(response.Records, offset);
                end = response.HighWatermark;
                bytes += next > offset || next == end ? size : throw new IOException($"Partition {partition} has no records at {offset}, but its high watermark is {end}.");
                offset = next;
            }
        }

        return bytes;
    }

    /// <summary>Asks once for records. Throws if a partition answers with an error.</summary>
    public static IEnumerable<FetchResponse.PartitionData> Fetch(Connection connection, string topic, List<FetchRequest.FetchPartition> partitions, int maxWaitMs)
    {
        var request = new FetchRequest { MaxWaitMs = maxWaitMs, MinBytes = 1, MaxBytes = 50 << 20, Topics = [new FetchRequest.FetchTopic { Topic = topic, Partitions = partitions }] };
        foreach (var partition in connection.Ask(request, Version).Responses.SelectMany(r => r.Partitions))
        {
            yield return partition.ErrorCode == ErrorCode.None ? partition : throw new IOException($"Partition {partition.PartitionIndex}: {partition.ErrorCode}");
        }
    }

    /// <summary>The offset after the last whole batch, and the size of all whole batches.</summary>
    public static (long NextOffset, long Bytes) Walk(IRecordsSource? records, long from)
    {
        if (records is not SequenceRecordsSource { Length: > 0 } source)
        {
            return (from, 0);
        }

        Span<byte> head = stackalloc byte[RecordBatchHeader.Size];
        var rest = source.Records;
        while (rest.Length >= RecordBatchHeader.Size)
        {
            rest.Slice(0, RecordBatchHeader.Size).CopyTo(head);
            RecordBatchHeader.TryRead(head, out var header);
            if (header.SizeInBytes > rest.Length)
            {
                break;
            }

            from = header.NextOffset.Value;
            rest = rest.Slice(header.SizeInBytes);
        }

        return (from, source.Records.Length - rest.Length);
    }

    private IEnumerable<FetchResponse.PartitionData> Fetch(Connection connection, List<FetchRequest.FetchPartition> partitions) => Fetch(connection, settings.Topic, partitions, 0);

    private Result RunConnection(int index)
    {
        using var connection = new Connection(settings.Bootstrap);
        var offsets = new long[settings.Partitions];
        var latencies = new List<long>();
        var records = 0L;
        var warm = Stopwatch.GetTimestamp() + (long)(settings.WarmupSeconds * Stopwatch.Frequency);
        var end = warm + (long)(settings.Seconds * Stopwatch.Frequency);
        while (Stopwatch.GetTimestamp() is var now && now < end)
        {
            var asked = new List<FetchRequest.FetchPartition>();
            for (var p = index; p < settings.Partitions; p += settings.Connections)
            {
                asked.Add(new FetchRequest.FetchPartition { Partition = p, FetchOffset = offsets[p], PartitionMaxBytes = 1 << 20 });
            }

            var got = 0L;
            foreach (var partition in Fetch(connection, asked))
            {
                var (next, _) = Walk(partition.Records, offsets[partition.PartitionIndex]);
                got += next - offsets[partition.PartitionIndex];
                offsets[partition.PartitionIndex] = next < partition.HighWatermark ? next : 0;
            }

            if (now >= warm)
            {
                records += got;
                latencies.Add(Stopwatch.GetTimestamp() - now);
            }
        }

        return new Result(records, latencies);
    }
}
