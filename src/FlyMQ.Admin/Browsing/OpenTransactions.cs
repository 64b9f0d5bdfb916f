using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Transactions;

namespace FlyMQ.Admin.Browsing;

/// <summary>Finds the transactions at which readers of committed records stop, and what they hold back.</summary>
internal sealed class OpenTransactions(AdminCall call, TopicImage topic)
{
    private const int FetchBytes = 4 << 20,
        MinPartitionBytes = 16 << 10,
        MaxFetches = 4;

    public async Task<List<OpenTransactionInfo>> FindAsync(List<int> partitions)
    {
        // In this order a record that arrives in between does not look like a transaction.
        var ends = await call.Kafka.OffsetsAsync(topic, partitions, ListOffsetsTimestamp.Latest);
        var stable = await call.Kafka.OffsetsAsync(topic, partitions, ListOffsetsTimestamp.Latest, readCommitted: true);
        var ranges = partitions
            .Where(p => stable[p] < ends[p])
            .ToDictionary(p => p, p => new HeldRange(p, stable[p], ends[p]));
        var fetch = new TopicFetch(call, topic, readsCommitted: false);
        for (var i = 0; i < MaxFetches && ranges.Where(r => !r.Value.IsRead).ToList() is [_, ..] unread; i++)
        {
            var bytes = Math.Max(FetchBytes / unread.Count, MinPartitionBytes);
            var (fetched, starts) = await fetch.FetchAsync(
                unread.Select(r => (r.Key, r.Value.Next, bytes)),
                FetchBytes,
                TimeSpan.Zero
            );
            fetched.ForEach(data => ranges[data.PartitionIndex].Read(FetchedBatches.BytesOf(data)));
            foreach (var (partition, start) in starts)
            {
                ranges[partition].SkipTo(start);
            }
        }

        List<OpenTransactionInfo> open = [.. ranges.Values.Select(range => range.Result)];
        var owners = await OwnersAsync([.. open.Select(t => t.ProducerId).OfType<long>().Distinct()]);
        return open.ConvertAll(t =>
            owners.Find(owner => owner.ProducerId == t.ProducerId) is { } owner && HasPartition(owner, t.Partition)
                ? t with
                {
                    TransactionalId = owner.TransactionalId,
                    AgeMs = Math.Max(0, call.Now.ToUnixTimeMilliseconds() - owner.TransactionStartTimeMs),
                    TimeoutMs = owner.TransactionTimeoutMs,
                }
                : t
        );
    }

    // A coordinator that is ending a transaction lists only the partitions that it has yet to tell.
    private bool HasPartition(DescribeTransactionsResponse.TransactionStateData owner, int partition) =>
        owner.TransactionState.StartsWith("Prepare", StringComparison.Ordinal)
        || owner.Topics.Exists(t => t.Topic == topic.Name && t.Partitions.Contains(partition));

    /// <summary>The transactions of producers, as far as their coordinators answer and the user may describe them.</summary>
    private async Task<List<DescribeTransactionsResponse.TransactionStateData>> OwnersAsync(List<long> producers)
    {
        if (producers.Count == 0)
        {
            return [];
        }

        List<DescribeTransactionsResponse.TransactionStateData> owners = [];
        var (lists, _) = await call.Kafka.AskEachAsync(new ListTransactionsRequest { ProducerIdFilters = producers });
        foreach (var (node, list) in lists.Where(l => l.Response.TransactionStates.Count > 0))
        {
            var request = new DescribeTransactionsRequest
            {
                TransactionalIds = list.TransactionStates.ConvertAll(t => t.TransactionalId),
            };
            owners.AddRange(
                (await call.Kafka.AskAsync(request, node)).TransactionStates.Where(t => t.ErrorCode == ErrorCode.None)
            );
        }

        return owners;
    }
}
