using FlyMQ.Base.Files;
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
        await using var store = Open(_folder, LogConfig.Default);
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

    [Fact]
    public async Task Each_segment_of_a_log_has_another_jitter_and_a_restart_does_not_change_it()
    {
        var rolls = await RollsAsync("steady", restartsEveryMs: 1000);

        Assert.InRange(rolls.Zip(rolls.Skip(1), (one, next) => next - one).Distinct().Count(), 5, rolls.Count);
        Assert.Equal(rolls, await RollsAsync("restarted", restartsEveryMs: 250));
    }

    private static LogStore Open(string folder, LogConfig config) =>
        LogStore.Open(OsFiles.Instance, new LogStoreOptions { DataDir = folder, MinFreeBytes = 0, Threads = false }, _ => config, TimeProvider.System, NullLogger.Instance);

    /// <summary>Writes a record for each millisecond of a second, and returns the first offsets of the segments.</summary>
    private async Task<List<long>> RollsAsync(string folder, int restartsEveryMs)
    {
        var (id, config) = (new TopicIdPartition(new Guid(1, 2, 3, new byte[8]), 0), LogConfig.Default with { SegmentMs = SegmentMs, SegmentJitterMs = 40 });
        List<long> rolls = [];
        foreach (var timesMs in Enumerable.Range(1000, 1000).Chunk(restartsEveryMs))
        {
            await using var store = Open(Path.Combine(_folder, folder), config);
            var log = store.Find(id) ?? await store.CreateAsync(id, "orders", config);
            Array.ForEach(timesMs, timeMs => log.Append(TestBatches.Batch(1, timestampMs: timeMs), new LeaderEpoch(1)));
            store.FlushOnce();
            store.SettleOnce();
            rolls = [.. ((PartitionLog)log).State.Segments.Select(segment => segment.BaseOffset.Value)];
        }

        return rolls;
    }
}
