using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using FlyMQ.TestKit.Simulating;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Partitions;

/// <summary>The segment with a producer's only batch is due for deletion, and the disk loses the snapshot that should replace it. The seed decides which pages are lost.</summary>
public class LostSnapshotTests
{
    private const int SeedCount = 48, FlushesOfCheckpoint = 5;

    private readonly LoggedLines _warnings = new();

    [Theory, InlineData(false), InlineData(true)]
    public Task A_retry_is_stored_once_after_a_flush_has_failed(bool withNoSpace) => RunAsync(seed =>
    {
        var node = new Node(_warnings, seed);
        node.Disk.FailFlushAfter(seed % FlushesOfCheckpoint, withNoSpace);
        node.Store.CheckpointOnce();
        Assert.True(node.Disk.HasFailedFlush);
        node.Disk.StopFailing();
        if (node.Store.Failure is not null)
        {
            Assert.False(withNoSpace, node.Store.Failure);
            node.Disk.Kill();
            node.Start();
        }

        node.AssertSegmentGoesAndProducerStays();
    });

    [Theory, InlineData(1), InlineData(100)]
    public Task A_retry_is_stored_once_after_a_write_was_lost_without_an_error(int flushedTogether) => RunAsync(seed =>
    {
        var node = new Node(_warnings, seed, flushedTogether);
        Assert.True(node.Store.BeginCheckpointOnce());
        node.Disk.LoseWritesOfClosedFiles();
        node.Store.FlushCheckpointOnce();
        node.Store.EndCheckpointOnce();

        node.AssertSegmentGoesAndProducerStays();
    });

    // The checkpoint fails before it comes to the snapshot, so the store deletes segments without a checkpoint.
    [Fact]
    public Task A_retry_is_stored_once_after_a_full_disk_has_lost_a_write_without_an_error() => RunAsync(seed =>
    {
        var node = new Node(_warnings, seed, flushedTogether: 1);
        // The file of a new epoch needs room.
        node.LeadAgain();
        node.Produce(producerId: 5);
        Assert.True(node.Store.BeginCheckpointOnce());
        node.Disk.LoseWritesOfClosedFiles();
        node.Disk.Capacity = 0;
        node.Store.FlushCheckpointOnce();
        node.Store.EndCheckpointOnce();
        Assert.True(node.Disk.WasFull);
        node.Disk.StopFailing();
        node.Disk.LosePower();
        node.Start();

        node.AssertSegmentGoesAndProducerStays();
    });

    private async Task RunAsync(Action<int> run)
    {
        var count = await Seeds.RunAsync(SeedCount, (seed, _) => run(seed));
        Assert.True(count < SeedCount || _warnings.Any(line => line.Contains(".snapshot is damaged", StringComparison.Ordinal)), "No seed has lost a snapshot.");
    }

    private sealed class Node
    {
        private const string FirstSegment = "/data/topics/orders-0/00000000000000000000.log";
        private static readonly TopicIdPartition Orders = new(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);

        private readonly FakeTimeProvider _time = new();
        private readonly LogStoreOptions _options;
        private readonly LoggedLines _warnings;
        private int _epoch;

        public Node(LoggedLines warnings, int seed, int flushedTogether = 100)
        {
            _warnings = warnings;
            Disk = new SimulatedDisk(new Random(seed));
            _options = new LogStoreOptions { DataDir = "/data", NewSecret = Disk.NewSecret, Threads = false, MinFreeBytes = 0, ChunkBytes = 4096, JournalFileBytes = 65536, FlushedTogether = flushedTogether };
            Start();
            Produce(producerId: 1);
            Produce(producerId: 2);
            // This takes a snapshot. One more batch is not worth another, so the second segment begins without one.
            LeadAgain();
            Produce(producerId: 3);
            Partition.Log.EndSegment();
            Produce(producerId: 4);
            Store.CheckpointOnce();
            Assert.Equal(ErrorCode.None, Partition.DeleteRecordsAsync(new Offset(3)).AsTask().GetAwaiter().GetResult().Error);
            Assert.Contains(FirstSegment, Disk.Paths);
            Assert.EndsWith("02.snapshot", Disk.Paths.Single(path => Path.GetExtension(path) == ".snapshot"), StringComparison.Ordinal);
        }

        public SimulatedDisk Disk { get; }

        public LogStore Store { get; private set; } = null!;

        public Partition Partition { get; private set; } = null!;

        public void Start()
        {
            Store = LogStore.Open(Disk, _options, _ => LogConfig.Default, _time, _warnings);
            var log = Store.Find(Orders) ?? Store.CreateAsync(Orders, "orders", LogConfig.Default).AsTask().GetAwaiter().GetResult();
            Partition = new Partition(log, new PartitionRules(), new ProducerOptions(), _time, NullLogger.Instance);
            Partition.Lead(new LeaderEpoch(++_epoch));
        }

        public void LeadAgain()
        {
            Partition.Resign(new LeaderEpoch(++_epoch));
            Partition.Lead(new LeaderEpoch(++_epoch));
        }

        /// <summary>Sends the first batch of a producer.</summary>
        /// <returns>The offset in the answer.</returns>
        public Offset Produce(long producerId)
        {
            var batch = new SimulatedProducer(producerId).Send([1], _time.GetUtcNow().ToUnixTimeMilliseconds(), keyBytes: 0);
            var outcome = Partition.Append(new ReadOnlySequence<byte>(batch), new AppendOptions(-1));
            Assert.Equal(ErrorCode.None, outcome.Error);
            Store.FlushOnce();
            return outcome.BaseOffset;
        }

        public void AssertSegmentGoesAndProducerStays()
        {
            Store.CheckpointOnce();
            Assert.DoesNotContain(FirstSegment, Disk.Paths);
            // This one makes the deletion durable.
            Store.CheckpointOnce();
            Disk.LosePower();
            Start();

            var end = Partition.Log.EndOffset;
            Assert.Equal((Offset.Zero, end), (Produce(producerId: 1), Partition.Log.EndOffset));
        }
    }
}
