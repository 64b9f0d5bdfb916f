using FlyMQ.Records;
using FlyMQ.Verification.Actors;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Clusters;

/// <summary>Compares the segments of nodes that have stopped cleanly: with each other, and with what was read.</summary>
internal static class ReplicaComparison
{
    public static void Compare(ClusterUnderTest cluster, Topics topics, LoadContext context)
    {
        var replicas = cluster.Routes.Replicas();
        foreach (var partition in topics.Present.SelectMany(topic => topic.Partitions).Where(p => !p.IsOver))
        {
            Compare(partition, [.. LogsOf($"{partition.Topic.Name}-{partition.Index}")], context);
        }

        // Coordinators write until they stop, so these logs may end at different offsets.
        foreach (
            var name in replicas.Keys.Where(name => name.StartsWith(Routes.OffsetsTopic, StringComparison.Ordinal))
        )
        {
            CompareWithEachOther(name, [.. LogsOf(name).Select(BatchesOf)], context);
        }

        IEnumerable<byte[]> LogsOf(string name) =>
            replicas[name].Select(node => SegmentsOf(cluster.DataOf(node), name));
    }

    /// <param name="logs">The bytes of each replica's segments, in the order of the nodes' ids.</param>
    public static void Compare(PartitionLedger partition, IReadOnlyList<byte[]> logs, LoadContext context)
    {
        var (read, end) = partition.Kept();
        var replicas = logs.Select(BatchesOf).ToList();
        var profile = partition.Topic.Profile;
        foreach (var (index, stored) in replicas.Index())
        {
            // Retention goes on after the last reading, and each replica has segments of its own.
            var first = stored.Count == 0 ? end : stored.Keys.Min();
            var due = read.Where(batch => batch.Base >= first || !(profile.IsTiered || MayHaveExpired(batch, profile)));
            if (
                due.Where(batch => !Has(stored, batch) && !HasRest(stored, batch, partition)).Take(1).ToList()
                is [var missing]
            )
            {
                partition.Report(Wrong.Replica, missing.Base, $"{missing} in replica {index + 1}", "none or another");
            }
            else if (stored.Keys.Any(offset => offset >= end))
            {
                partition.Report(Wrong.Replica, end, $"the end of the log in replica {index + 1}", "further batches");
            }
        }

        // Each replica erases by the start that it knows.
        var whole = replicas.ConvertAll(stored =>
            stored.Where(each => partition.ErasedOf(HeaderOf(each.Value)) == 0).ToDictionary()
        );
        context.Tally.Compared += CompareWithEachOther($"{partition.Topic.Name}-{partition.Index}", whole, context);

        bool MayHaveExpired(ReadBatch batch, TopicProfile kept) =>
            (kept.RetentionMs >= 0 && batch.SentMs + kept.RetentionMs < DateTimeOffset.UtcNow.ToUnixTimeMilliseconds())
            || (
                kept.RetentionBytes >= 0
                && read.Where(later => later.Base > batch.Base).Sum(later => (long)later.Bytes) >= kept.RetentionBytes
            );
    }

    /// <returns>The records that all replicas have.</returns>
    private static long CompareWithEachOther(string name, List<Dictionary<long, byte[]>> replicas, LoadContext context)
    {
        var equal = 0L;
        var all = replicas.SelectMany(stored => stored).GroupBy(batch => batch.Key, batch => batch.Value);
        foreach (var copies in all.OrderBy(copies => copies.Key))
        {
            var first = copies.First();
            if (copies.Any(copy => !copy.AsSpan().SequenceEqual(first)))
            {
                context.Findings.Add(new Finding(Wrong.Replica, name, -1, copies.Key, "equal batches", "other bytes"));
                break;
            }

            equal += copies.Count() == replicas.Count ? HeaderOf(first).RecordCount : 0;
        }

        return equal;
    }

    private static bool Has(Dictionary<long, byte[]> stored, ReadBatch batch) =>
        stored.TryGetValue(batch.Base, out var bytes)
        && Crc32C.Compute(bytes.AsSpan(RecordBatchHeader.CrcCoverageStart)) == batch.Crc;

    // A stop erases the deleted records of the batch in which a log starts.
    private static bool HasRest(Dictionary<long, byte[]> stored, ReadBatch batch, PartitionLedger partition) =>
        stored.TryGetValue(batch.Base, out var bytes)
        && HeaderOf(bytes) is var header
        && header.NextOffset.Value == batch.End
        && partition.ErasedOf(header) > 0
        && BatchCheck.Read(partition, bytes, header)?.SentMs == batch.SentMs;

    private static RecordBatchHeader HeaderOf(byte[] batch) =>
        RecordBatchHeader.TryRead(batch, out var header) ? header : throw new InvalidDataException("no batch");

    private static byte[] SegmentsOf(string dataFolder, string partition)
    {
        var folder = Path.Combine(dataFolder, "topics", partition);
        using var all = new MemoryStream();
        // A log gets its folder with its first record.
        string[] files = Directory.Exists(folder) ? Directory.GetFiles(folder, "*.log") : [];
        foreach (var file in files.Order(StringComparer.Ordinal))
        {
            all.Write(WholeSegment.Read(dataFolder, file));
        }

        return all.ToArray();
    }

    private static Dictionary<long, byte[]> BatchesOf(byte[] log)
    {
        Dictionary<long, byte[]> batches = [];
        for (var reader = new RecordBatchReader(log); reader.MoveNext(); )
        {
            // A stop leaves only the headers of the batches below a log's start.
            if (reader.Header.RecordCount > 0)
            {
                batches.Add(reader.Header.BaseOffset.Value, reader.Current.ToArray());
            }
        }

        return batches;
    }
}
