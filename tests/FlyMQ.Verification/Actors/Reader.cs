using System.Net.Sockets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Actors;

/// <summary>Reads its share of all partitions, each from the first offset to the last, and has every record checked. A partition has one reader.</summary>
internal sealed class Reader(Load load, int number, int readers, Random random)
{
    private const short ByNameVersion = 12, ByIdVersion = 17, ListOffsetsVersion = 7;
    private const int PartitionsPerFetch = 48;
    private const long Earliest = -2;

    private int _nextPartition;

    public async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            using var connections = new Connections(load, $"reader-{number}") { IsImpatient = load.Context.IsCluster && random.Next(2) == 0 };
            var requests = random.Next(100, load.Context.IsCluster ? 500 : 5000);
            var byName = random.Next(2) == 0;
            for (var i = 0; i < requests && !stop.IsCancellationRequested; i++)
            {
                if (await connections.ToAsync(load.AnyNode(random)) is { } connection && !await TryFetchAsync(connection, byName))
                {
                    connections.Drop(connection);
                    break;
                }

                await load.RestAsync(random);
            }
        }
    }

    /// <returns>False when the connection is lost.</returns>
    private async Task<bool> TryFetchAsync(BrokerConnection connection, bool byName)
    {
        try
        {
            await FetchAsync(connection, byName);
            return true;
        }
        catch (Exception gone) when (gone is IOException or SocketException)
        {
            // The broker ended.
        }
        catch (UnansweredException unanswered)
        {
            load.Report(Wrong.Unanswered, "an answer", unanswered.Message);
        }

        return false;
    }

    private async Task FetchAsync(BrokerConnection connection, bool byName)
    {
        var plans = ChoosePartitions(load.Cluster?.HealedLife ?? connection.Life, connection.Node);
        if (plans.Count == 0)
        {
            await Task.Delay(10, CancellationToken.None);
            return;
        }

        var request = new FetchRequest
        {
            MaxWaitMs = random.Next(1, 50), MinBytes = random.Next(3) == 0 ? 100_000 : 1, MaxBytes = random.Next(1, 5) << 20,
            Topics = [.. plans.GroupBy(p => p.Partition.Topic).Select(t => new FetchRequest.FetchTopic
            {
                Topic = t.Key.Name, TopicId = t.Key.Id,
                Partitions = [.. t.Select(p => new FetchRequest.FetchPartition
                {
                    Partition = p.Partition.Index, CurrentLeaderEpoch = p.Route.Epoch, FetchOffset = p.Offset, PartitionMaxBytes = random.Next(1, 1 << 20),
                })],
            })],
        };
        var response = await connection.AskAsync(request, byName ? ByNameVersion : ByIdVersion);
        if (response.ErrorCode != ErrorCode.None)
        {
            load.Report(Wrong.Refused, "a fetch to be answered", $"{response.ErrorCode}");
        }

        var needBounds = new List<FetchPlan>();
        foreach (var plan in plans)
        {
            var topic = plan.Partition.Topic;
            var answer = response.Responses.Find(t => byName ? t.Topic == topic.Name : t.TopicId == topic.Id)?.Partitions.Find(p => p.PartitionIndex == plan.Partition.Index);
            if (answer is not null && Take(plan, answer))
            {
                needBounds.Add(plan);
            }
        }

        // The answers' bytes are not needed any more.
        foreach (var plan in needBounds)
        {
            await AskBoundsAsync(connection, plan);
        }
    }

    /// <returns>True when the log does not reach to the offset that was asked for, or its true end is of interest.</returns>
    private bool Take(FetchPlan plan, FetchResponse.PartitionData answer)
    {
        if (answer.ErrorCode != ErrorCode.None)
        {
            if (answer.ErrorCode != ErrorCode.OffsetOutOfRange && !load.IsPassing(answer.ErrorCode))
            {
                plan.Partition.Report(Wrong.Refused, plan.Offset, "records", $"{answer.ErrorCode}");
            }

            return answer.ErrorCode == ErrorCode.OffsetOutOfRange;
        }

        var wanted = plan.Offset;
        foreach (var batch in Batches(answer))
        {
            wanted = Take(plan.Partition, wanted, batch);
        }

        plan.Partition.SeeBounds(plan, answer.LogStartOffset, answer.HighWatermark);
        return plan.MayLag && (!plan.Partition.IsReadIn(plan.Life) || random.Next(20) == 0);
    }

    /// <summary>Checks a batch and tells its partition.</summary>
    /// <returns>The offset that has to come next.</returns>
    public static long Take(PartitionLedger partition, long wanted, ReadOnlyMemory<byte> batch)
    {
        _ = RecordBatchHeader.TryRead(batch.Span, out var header);
        var read = new ReadBatch(header.BaseOffset.Value, header.RecordCount, header.Crc, batch.Length, header.MaxTimestamp, SentMs: -1);
        if (partition.ErasedOf(header) > 0)
        {
            _ = BatchCheck.Read(partition, batch, header);
            partition.FindRest(header.NextOffset.Value);
            return header.NextOffset.Value;
        }

        if (BatchCheck.Read(partition, batch, header) is { } first)
        {
            partition.Find(wanted, read with { SentMs = first.SentMs }, first);
        }
        else
        {
            partition.FindWrong(read);
        }

        return read.End;
    }

    public static IEnumerable<ReadOnlyMemory<byte>> Batches(FetchResponse.PartitionData answer)
    {
        if (answer.Records is not SequenceRecordsSource { Length: > 0 } source)
        {
            yield break;
        }

        var reader = new RecordBatchReader(source.Records.First);
        while (reader.MoveNext())
        {
            yield return reader.Current;
        }
    }

    private async Task AskBoundsAsync(BrokerConnection connection, FetchPlan before)
    {
        // Planned anew: the log may have moved since, and the answer is held against what is known now.
        var plan = before.Partition.Observe(before.Life);
        var start = await AskOffsetAsync(connection, plan, Earliest);
        var end = await AskOffsetAsync(connection, plan, -1);
        if (start is { } first && end is { } last)
        {
            plan.Partition.SeeBounds(plan, first, last);
        }
    }

    private async Task<long?> AskOffsetAsync(BrokerConnection connection, FetchPlan plan, long timestamp)
    {
        var partition = plan.Partition;
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics = [new() { Name = partition.Topic.Name, Partitions = [new() { PartitionIndex = partition.Index, CurrentLeaderEpoch = plan.Route.Epoch, Timestamp = timestamp }] }],
        };
        var answer = (await connection.AskAsync(request, ListOffsetsVersion)).Topics[0].Partitions[0];
        load.RequireRetriable(answer.ErrorCode, "the bounds of a log");
        return answer.ErrorCode == ErrorCode.None ? answer.Offset : null;
    }

    private List<FetchPlan> ChoosePartitions(int life, int node)
    {
        var partitions = load.Topics.Present.Where(t => t.Number % readers == number).SelectMany(t => t.Partitions).ToList();
        var plans = new List<FetchPlan>();
        for (var i = 0; i < partitions.Count && plans.Count < PartitionsPerFetch; i++)
        {
            var partition = partitions[_nextPartition++ % partitions.Count];
            if (!partition.IsOver && partition.Leader(byName: true) == node && (partition.IsWorthReading(life) || random.Next(50) == 0))
            {
                plans.Add(partition.NextFetch(life, random));
            }
        }

        _nextPartition %= Math.Max(1, partitions.Count);
        return plans;
    }
}
