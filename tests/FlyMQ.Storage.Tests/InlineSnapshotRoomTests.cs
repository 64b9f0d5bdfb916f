using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Recovery;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>The room that the producers of all logs share in a checkpoint.</summary>
public sealed class InlineSnapshotRoomTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-inline-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    // A partition puts off its snapshot file once it has given an inline one.
    [Fact]
    public async Task A_checkpoint_keeps_each_snapshot_that_it_has_asked_for_and_stays_within_its_limit()
    {
        var (topic, random) = (Guid.NewGuid(), new Random(1));
        List<GreedyPartition> partitions;
        await using (var crashed = Open())
        {
            var logs = await crashed.CreateAsync("orders", [.. Enumerable.Range(0, 200).Select(p => new TopicIdPartition(topic, p))], LogConfig.Default);
            partitions = [.. logs.Select(log => new GreedyPartition(log, random))];
            foreach (var partition in partitions)
            {
                partition.Log.Listener = partition;
                partition.Log.Append(TestBatches.Batch(1), new LeaderEpoch(1));
            }

            crashed.FlushOnce();
            crashed.CheckpointOnce();
            Assert.InRange(InlineBytes(), 2_000_000, 2 << 20);
            Assert.Equal(256, partitions.Max(partition => partition.Given.Length));
            // A full checkpoint offers each log its own room again. The offer assumes the worst case, so the new snapshots are smaller.
            crashed.CheckpointOnce();
            Assert.InRange(InlineBytes(), 1 << 20, 2 << 20);
        }

        await using var store = Open();
        Assert.All(partitions, partition => Assert.Equal(partition.Given, store.Find(partition.Log.Id)!.RecoverProducers().Snapshot));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_checkpoint_that_has_room_for_one_snapshot_keeps_that_of_the_busy_log(int busy)
    {
        var (topic, disk) = (new Guid("00000000-0000-4000-8000-00000000abcd"), new FillingDisk());
        await using var store = Open(disk);
        var logs = await store.CreateAsync("orders", [new TopicIdPartition(topic, 0), new TopicIdPartition(topic, 1)], LogConfig.Default);
        foreach (var log in logs)
        {
            log.Listener = new GreedyPartition(log, new Random(1));
            log.Append(TestBatches.Batch(1), new LeaderEpoch(1));
        }

        store.FlushOnce();
        store.CheckpointOnce();
        logs[0].Listener = logs[1].Listener = null;
        logs[busy].Append(TestBatches.Batch(1), new LeaderEpoch(1));
        store.FlushOnce();
        // Snapshots may take a hundredth of the free disk, which is now three quarters of what both need.
        disk.Leave(75 * InlineBytes(), _folder);
        store.CheckpointOnce();

        Assert.Equal([logs[busy].Id], StoreCheckpoint.Read(OsFiles.Instance, _folder).Logs.Where(line => line.Value.Producers is not null).Select(line => line.Key));
    }

    private int InlineBytes() => File.ReadLines(Path.Combine(_folder, StoreCheckpoint.FileName)).Where(line => line.StartsWith("producers ", StringComparison.Ordinal)).Sum(line => line.Length + 1);

    private LogStore Open(IFiles? files = null) =>
        LogStore.Open(files ?? OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);

    /// <summary>Gives as many entries as it may, with any values.</summary>
    private sealed class GreedyPartition(IPartitionLog log, Random random) : ILogListener
    {
        public IPartitionLog Log => log;

        public ProducerSnapshotEntry[] Given { get; private set; } = [];

        public ProducerSnapshot? TakeInlineSnapshot(int maxEntries)
        {
            if (maxEntries == 0)
            {
                return null;
            }

            Given = [.. Enumerable.Range(0, maxEntries).Select(_ => new ProducerSnapshotEntry(Any(), (short)Any(), (int)Any(), new Offset(Any()), (int)Any(), Any(), (int)Any(), new Offset(Any())))];
            return new ProducerSnapshot(log.EndOffset, Given);
        }

        public void OnFlushed(Offset flushed)
        {
        }

        public void OnFenced(string reason) => Assert.Fail(reason);

        public void OnStartOffsetAdvanced(Offset startOffset)
        {
        }

        private long Any() => random.NextInt64(long.MinValue, long.MaxValue);
    }
}
