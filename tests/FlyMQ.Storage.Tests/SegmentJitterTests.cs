using FlyMQ.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

public sealed class SegmentJitterTests : IDisposable
{
    private const int SegmentMs = 100, Partitions = 30;

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>All of the jitter was taken off. So partitions still rolled together, and with a jitter of <c>segment.ms</c> each batch began a segment.</summary>
    [Theory, InlineData(0L, 101, 1), InlineData(40L, 62, 10), InlineData(long.MaxValue, 2, 15)]
    public async Task Partitions_roll_at_different_times_within_the_jitter(long jitterMs, int earliest, int different)
    {
        await using var store = LogStore.Open(
            OsFiles.Instance, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, Threads = false }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        var ids = Enumerable.Range(0, Partitions).Select(partition => new TopicIdPartition(new Guid(1, 2, 3, new byte[8]), partition));
        var logs = await store.CreateAsync("orders", [.. ids], LogConfig.Default with { SegmentMs = SegmentMs, SegmentJitterMs = jitterMs });
        foreach (var log in logs)
        {
            // A record's offset is its age in the first segment.
            for (var ageMs = 0; ageMs <= SegmentMs + 1; ageMs++)
            {
                log.Append(TestBatches.Batch(1, timestampMs: 1000 + ageMs), new LeaderEpoch(1));
            }

            store.FlushOnce();
            store.SettleOnce();
        }

        var rolls = logs.Select(log => ((PartitionLog)log).State.Segments[1].BaseOffset.Value).ToList();
        Assert.All(rolls, ageMs => Assert.InRange(ageMs, earliest, SegmentMs + 1));
        Assert.InRange(rolls.Distinct().Count(), different, Partitions);
    }
}
