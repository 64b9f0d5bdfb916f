using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.Testing.Nodes;

namespace FlyMQ.Testing.Reading;

/// <summary>Reads one topic from the leaders of its partitions, for one call of a user.</summary>
internal sealed class TopicReader(NodeSet nodes, string topic, bool readsCommitted, Wait wait)
{
    private const int FetchBytes = 1 << 20;

    private sbyte IsolationLevel => (sbyte)(readsCommitted ? 1 : 0);

    public async Task ReadAllAsync(List<FlyMQRecord> records)
    {
        foreach (var (partition, end) in (await EndsAsync()).Index())
        {
            await foreach (var record in ReadAsync(partition, from: 0, end))
            {
                records.Add(record);
            }
        }
    }

    /// <summary>The end of each partition, as a consumer sees it.</summary>
    public async Task<long[]> EndsAsync()
    {
        var ends = new long[nodes.TopicOf(topic).Partitions.Length];
        await WaitForMarkersAsync();
        for (var partition = 0; partition < ends.Length; partition++)
        {
            ends[partition] = await wait.RetryAsync(() => OffsetAsync(partition, ListOffsetsTimestamp.Latest));
        }

        return ends;
    }

    public async IAsyncEnumerable<FlyMQRecord> ReadAsync(int partition, long from, long end)
    {
        while (from < end)
        {
            (var records, from) = await wait.RetryAsync(() => FetchAsync(partition, from, end));
            foreach (var record in records)
            {
                yield return record;
            }
        }
    }

    // A producer learns of its commit before the partitions do.
    private Task WaitForMarkersAsync()
    {
        HashSet<string>? ending = null;
        return wait.UntilAsync(async () =>
        {
            HashSet<string> now = [];
            foreach (var node in nodes.Running)
            {
                var request = new ListTransactionsRequest { StateFilters = ["PrepareCommit", "PrepareAbort"] };
                var answer = await node.AskAsync(request, wait);
                NotYetException.ThrowIf(answer.ErrorCode, $"The transaction coordinator of node {node.NodeId}");
                now.UnionWith(answer.TransactionStates.Select(state => state.TransactionalId));
            }

            (ending ??= now).IntersectWith(now);
            return ending.Count == 0 ? null : $"The transaction of {ending.First()} is not complete.";
        });
    }

    private async Task<long> OffsetAsync(int partition, long timestamp)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            IsolationLevel = IsolationLevel,
            TimeoutMs = 30_000,
            Topics =
            [
                new() { Name = topic, Partitions = [new() { PartitionIndex = partition, Timestamp = timestamp }] },
            ],
        };
        var answer = (await nodes.LeaderOf(topic, partition).AskAsync(request, wait)).Topics[0].Partitions[0];
        NotYetException.ThrowIf(answer.ErrorCode, $"Partition {partition} of {topic}");
        return answer.Offset;
    }

    private async Task<(List<FlyMQRecord> Records, long Next)> FetchAsync(int partition, long from, long end)
    {
        var request = new FetchRequest
        {
            IsolationLevel = IsolationLevel,
            Topics =
            [
                new()
                {
                    TopicId = nodes.TopicOf(topic).Id,
                    Partitions =
                    [
                        new()
                        {
                            Partition = partition,
                            FetchOffset = from,
                            PartitionMaxBytes = FetchBytes,
                        },
                    ],
                },
            ],
        };
        var answer = await nodes.LeaderOf(topic, partition).AskAsync(request, wait);
        NotYetException.ThrowIf(answer.ErrorCode, $"A fetch of {topic}");
        var data = answer.Responses.FirstOrDefault()?.Partitions[0]
            ?? throw new NotYetException($"A fetch of {topic} is throttled.");
        if (
            data.ErrorCode == ErrorCode.OffsetOutOfRange
            && await OffsetAsync(partition, ListOffsetsTimestamp.Earliest) is var start
            && start > from
        )
        {
            return ([], start);
        }

        NotYetException.ThrowIf(data.ErrorCode, $"Partition {partition} of {topic}");
        var (records, next) = FetchedRecords.Of(data, from, end);
        return next > from
            ? (records, next)
            : throw new NotYetException($"Partition {partition} of {topic} has no record at offset {from}.");
    }
}
