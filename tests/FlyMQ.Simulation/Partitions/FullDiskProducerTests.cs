using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Partitions;

public class FullDiskProducerTests
{
    private const long MinFreeBytes = 1 << 20;

    private readonly SimulatedDisk _disk = new(new Random(1));
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task New_producer_keeps_its_first_batch_when_a_full_disk_gets_room_between_two_of_them()
    {
        var store = LogStore.Open(
            _disk, new LogStoreOptions { DataDir = "/data", NewSecret = _disk.NewSecret, Threads = false, MinFreeBytes = MinFreeBytes, JournalFileBytes = 1 << 20 }, _ => LogConfig.Default, _time,
            NullLogger.Instance);
        var log = await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default);
        var partition = new Partition(log, new PartitionRules(), new ProducerOptions(), _time, NullLogger.Instance);
        partition.Lead(new LeaderEpoch(1));

        SetRoom(MinFreeBytes - 1);
        Assert.Equal(ErrorCode.KafkaStorageError, Send(0));
        SetRoom(2 * MinFreeBytes);
        // Both are in flight. The client sends them again in order.
        Assert.Equal(ErrorCode.KafkaStorageError, Send(1));
        Assert.Equal([ErrorCode.None, ErrorCode.None], [Send(0), Send(1)]);
        Assert.Equal(2, log.EndOffset.Value);
        partition.Close();
        await store.DisposeAsync();

        void SetRoom(long bytes)
        {
            _disk.Capacity = _disk.UsedBytes + bytes;
            store.WatchSpaceOnce();
        }

        ErrorCode Send(int sequence)
        {
            using var builder = new RecordBatchBuilder { ProducerId = 7, ProducerEpoch = 0, BaseSequence = sequence };
            return partition.Append(new ReadOnlySequence<byte>(builder.Append(_time.GetUtcNow().ToUnixTimeMilliseconds(), null, [1]).Build()), new AppendOptions(-1)).Error;
        }
    }
}
