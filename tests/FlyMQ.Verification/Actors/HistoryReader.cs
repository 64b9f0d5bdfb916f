using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Actors;

/// <summary>Reads old batches of the lasting topics once more, and holds them against their first reading.</summary>
internal sealed class HistoryReader(Load load, Random random)
{
    private const short FetchVersion = 12,
        ListOffsetsVersion = 8;
    private const long Latest = -1,
        Earliest = -2,
        EarliestLocal = -4;

    private readonly PatientClient _client = new(load, "history");

    /// <summary>The batches that came again although their leader no longer had them on its disk.</summary>
    public int FromBucket { get; private set; }

    public IEnumerable<PartitionLedger> Partitions =>
        load.Topics.Present.Where(load.IsLasting).SelectMany(topic => topic.Partitions);

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            await load.RestAsync(random, times: 2, stop);
            var partition = random.GetItems([.. Partitions], 1)[0];
            if (partition.Kept().Batches is { Count: > 0 } batches)
            {
                await TryReadAsync(partition, batches[random.Next(batches.Count)..]);
            }
        }
    }

    /// <summary>Returns when every batch has come again, or is deleted.</summary>
    /// <param name="endOf">Gives the offset up to which a partition is read; null for all.</param>
    public async Task ReadAllAsync(CancellationToken giveUp, Func<PartitionLedger, long>? endOf = null)
    {
        foreach (var partition in Partitions)
        {
            var end = endOf?.Invoke(partition) ?? long.MaxValue;
            for (var left = partition.Kept().Batches.FindAll(batch => batch.Base < end); left.Count > 0; )
            {
                giveUp.ThrowIfCancellationRequested();
                left = left[await TryReadAsync(partition, left)..];
            }
        }
    }

    /// <summary>The offsets between which a partition has records.</summary>
    public Task<(long Start, long End)> BoundsAsync(PartitionLedger partition) =>
        _client.AskAsync<(long, long)>(
            async connection =>
                (await OffsetAsync(connection, partition, Earliest), await OffsetAsync(connection, partition, Latest))
                    is
                        (>= 0, >= 0)
                        and var bounds
                    ? bounds
                    : null,
            partition
        );

    /// <returns>The number of batches that have come, or are deleted.</returns>
    private async Task<int> TryReadAsync(PartitionLedger partition, List<ReadBatch> batches)
    {
        var done = 0;
        await _client.AskAsync<bool>(
            async connection =>
            {
                var localStart = await OffsetAsync(connection, partition, EarliestLocal);
                var answer = await FetchAsync(connection, partition, batches[0].Base);
                if (answer.ErrorCode == ErrorCode.OffsetOutOfRange)
                {
                    var start = await OffsetAsync(connection, partition, Earliest);
                    done = batches.TakeWhile(batch => batch.Base < start).Count();
                    if (start >= 0 && done == 0)
                    {
                        partition.Report(Wrong.Lost, batches[0].Base, $"{batches[0]}", $"out of range from {start}");
                    }

                    return true;
                }

                load.RequireRetriable(answer.ErrorCode, "old records");
                foreach (var (bytes, read) in Reader.Batches(answer).Zip(batches))
                {
                    _ = RecordBatchHeader.TryRead(bytes.Span, out var header);
                    var crc = Crc32C.Compute(bytes.Span[RecordBatchHeader.CrcCoverageStart..]);
                    var isRest =
                        partition.ErasedOf(header) > 0 && BatchCheck.Read(partition, bytes, header) is not null;
                    if (header.BaseOffset.Value != read.Base || (crc != read.Crc && !isRest))
                    {
                        partition.Report(Wrong.Changed, read.Base, $"{read}", $"{crc} at {header.BaseOffset}");
                    }

                    FromBucket += read.End <= localStart ? 1 : 0;
                    done++;
                }

                return true;
            },
            partition
        );
        return done;
    }

    private static async Task<FetchResponse.PartitionData> FetchAsync(
        BrokerConnection connection,
        PartitionLedger partition,
        long offset
    )
    {
        var asked = new FetchRequest.FetchPartition
        {
            Partition = partition.Index,
            CurrentLeaderEpoch = partition.Route.Epoch,
            FetchOffset = offset,
            PartitionMaxBytes = 1 << 20,
        };
        var request = new FetchRequest
        {
            MaxWaitMs = 100,
            MinBytes = 1,
            MaxBytes = 1 << 20,
            Topics = [new() { Topic = partition.Topic.Name, Partitions = [asked] }],
        };
        return (await connection.AskAsync(request, FetchVersion)).Responses[0].Partitions[0];
    }

    /// <returns>−1 after an error.</returns>
    private static async Task<long> OffsetAsync(BrokerConnection connection, PartitionLedger partition, long which)
    {
        var asked = new ListOffsetsRequest.ListOffsetsPartition
        {
            PartitionIndex = partition.Index,
            CurrentLeaderEpoch = partition.Route.Epoch,
            Timestamp = which,
        };
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [new() { Name = partition.Topic.Name, Partitions = [asked] }],
        };
        var answer = (await connection.AskAsync(request, ListOffsetsVersion)).Topics[0].Partitions[0];
        return answer.ErrorCode == ErrorCode.None ? answer.Offset : -1;
    }
}
