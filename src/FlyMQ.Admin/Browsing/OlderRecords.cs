using FlyMQ.Admin.Diagnosis;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Admin.Browsing;

/// <summary>
/// Looks for records that a purge before a time leaves, although they are older. No index has the least timestamps, so it
/// reads the first megabytes behind the cuts, as the user who asks.
/// </summary>
internal sealed class OlderRecords(Dictionary<int, long> ends, long timeMs)
{
    private const int FetchBytes = 4 << 20,
        MinPartitionBytes = 16 << 10,
        OpenedBytes = 32 << 20,
        Fetches = 8;

    private const string Rule = "A purge ends at a partition's first record that is not older.";

    private int _left = OpenedBytes;

    /// <param name="cuts">The offsets at which the partitions will start.</param>
    /// <returns>Sentences. Null if it is sure that no older record remains.</returns>
    public static async Task<string?> DescribeAsync(
        AdminCall call,
        TopicImage topic,
        Dictionary<int, long> cuts,
        Dictionary<int, long> ends,
        DateTimeOffset time
    )
    {
        var unread = cuts.Where(cut => cut.Value < ends[cut.Key]).ToDictionary();
        var reason = "You may not read the topic to find out.";
        if (call.May(AclOperation.Read, Resource.Topic(topic.Name)))
        {
            try
            {
                var search = new OlderRecords(ends, time.ToUnixTimeMilliseconds());
                if (await search.FindAsync(call, topic, unread) is var (partition, offset))
                {
                    return $"Older records remain, such as offset {offset} of {Phrases.Partition(topic.Name, partition)}, "
                        + $"because timestamps are out of order there. {Rule}";
                }

                reason = "Only the first records behind it were looked at.";
            }
            catch (ApiException error) when (error.Problem.Status >= 500)
            {
                // A purge may be the way to get rid of damaged records.
                reason = $"The records behind it could not be read. {error.Message}";
            }
        }

        return unread.Count == 0 ? null : $"Older records may remain, if timestamps are out of order. {Rule} {reason}";
    }

    /// <param name="unread">The next offset of each partition. Those that are read to their end are removed.</param>
    private async Task<(int Partition, long Offset)?> FindAsync(
        AdminCall call,
        TopicImage topic,
        Dictionary<int, long> unread
    )
    {
        var fetch = new TopicFetch(call, topic, readsCommitted: false);
        for (var round = 0; round < Fetches && unread.Count > 0 && _left > 0; round++)
        {
            var bytes = Math.Max(MinPartitionBytes, FetchBytes / unread.Count);
            var (fetched, _) = await fetch.FetchAsync(
                unread.Select(next => (next.Key, next.Value, bytes)),
                FetchBytes,
                TimeSpan.FromMilliseconds(200)
            );
            using var place = await call.Cluster.Backend.Heavy.WaitToSearchAsync(
                call.Caller.Network,
                _left,
                call.Aborted
            );
            foreach (var data in fetched.OrderBy(data => data.PartitionIndex))
            {
                if (FindIn(data, unread) is { } offset)
                {
                    return (data.PartitionIndex, offset);
                }
            }
        }

        return null;
    }

    private long? FindIn(FetchResponse.PartitionData data, Dictionary<int, long> unread)
    {
        var partition = data.PartitionIndex;
        var (batches, reached, _) = FetchedBatches.Of(data, ends[partition]);
        foreach (var (bytes, header) in batches)
        {
            if (_left <= 0 || OpenedBatch.TryOpen(new(bytes), header, _left, out var opened) != RecordBatchFault.None)
            {
                _left = 0;
                return null;
            }

            using (opened)
            {
                _left -= opened!.RecordBytes.Length;
                foreach (var record in opened.Records)
                {
                    if (record.Offset.Value >= unread[partition] && record.TimestampMs < timeMs)
                    {
                        return record.Offset.Value;
                    }
                }
            }
        }

        unread[partition] = reached ?? unread[partition];
        if (reached >= ends[partition])
        {
            unread.Remove(partition);
        }

        return null;
    }
}
