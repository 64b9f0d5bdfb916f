using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Partitions;

/// <summary>A single node reads its producers back from a damaged segment. A batch's sequence is its offset.</summary>
public sealed class DamagedHeaderTests : IAsyncLifetime
{
    private const int Batches = 4;
    private const string Segment = "/data/topics/orders-0/00000000000000000000.log";

    private static readonly TopicIdPartition Orders = new(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);
    private static readonly int BatchBytes = Batch(producer: 7, sequence: 0).Length;

    private readonly SimulatedDisk _disk = new(new Random(1));
    private readonly FakeTimeProvider _time = new();
    private LogStore _store = null!;
    private Partition _partition = null!;

    public ValueTask InitializeAsync() => StartAsync();

    public ValueTask DisposeAsync() => _store.DisposeAsync();

    public static MatrixTheoryData<string, int, bool> Damages =>
        new(
            [
                "high offset",
                "low offset",
                "length",
                "last offset",
                "id",
                "sign of id",
                "epoch",
                "sequence",
                "attributes",
            ],
            [0, 2, Batches - 1],
            [false, true]
        );

    [Theory]
    [MemberData(nameof(Damages))]
    public async Task A_damaged_header_fences_the_partition_before_a_retry_is_judged(
        string field,
        int batch,
        bool isDeleted
    )
    {
        await WriteAsync(deletedBelow: isDeleted ? Batches - 1 : 0);
        var (position, bits) = field switch
        {
            "high offset" => (3, 0x01),
            "low offset" => (7, 0x01),
            "length" => (11, 0x80),
            "attributes" => (22, 0x10),
            "last offset" => (25, 0x01),
            "sign of id" => (43, 0x80),
            "id" => (50, 0x01),
            "epoch" => (52, 0x01),
            _ => (56, 0x40),
        };

        await RestartAsync(file => Flip(file, (batch * BatchBytes) + position, bits));

        Assert.Equal(ErrorCode.KafkaStorageError, Append(Batch(7, Batches - 1)).Error);
        Assert.Equal(new Offset(Batches), _partition.Log.EndOffset);
    }

    [Fact]
    public async Task An_undamaged_log_knows_the_retry_of_a_deleted_batch()
    {
        await WriteAsync(deletedBelow: Batches - 1);

        await RestartAsync(_ => { });

        Assert.Equal(new Offset(1), Append(Batch(7, 1)).BaseOffset);
        Assert.Equal(new Offset(Batches), Append(Batch(7, Batches)).BaseOffset);
    }

    [Fact]
    public async Task A_segment_that_ends_early_between_two_batches_fences_the_partition()
    {
        Append(Batch(7, 0));
        Append(Batch(7, 1));
        _partition.Log.EndSegment();
        Append(Batch(8, 0));
        Checkpoint();

        await RestartAsync(file => file.Truncate(BatchBytes));

        Assert.Equal(ErrorCode.KafkaStorageError, Append(Batch(7, 1)).Error);
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 1)]
    public async Task Committed_reads_stop_at_the_damage_only_if_a_transaction_follows(bool isTransactional, int stable)
    {
        Append(Batch(7, 0));
        Append(Batch(7, 1));
        var last = Batch(8, 0, isTransactional);
        RecordBatchHeader.TryRead(last, out var header);
        _partition.Log.Append(new ReadOnlySequence<byte>(last), header, new Offset(2), new LeaderEpoch(1));
        Checkpoint();

        await RestartAsync(file => Flip(file, (2 * BatchBytes) - 2, 0x01));

        Assert.Equal(new Offset(stable), _partition.View.LastStableOffset);
    }

    private static byte[] Batch(long producer, int sequence, bool isTransactional = false)
    {
        using var builder = new RecordBatchBuilder
        {
            ProducerId = producer,
            ProducerEpoch = 0,
            BaseSequence = sequence,
            IsTransactional = isTransactional,
        };
        return builder.Append(1000, null, new byte[20]).Build();
    }

    private static void Flip(IFile file, int position, int bits)
    {
        var one = new byte[1];
        file.Read(one, position);
        one[0] ^= (byte)bits;
        file.Write(one, position);
    }

    private async Task WriteAsync(int deletedBelow)
    {
        for (var sequence = 0; sequence < Batches; sequence++)
        {
            Assert.Equal(new Offset(sequence), Append(Batch(7, sequence)).BaseOffset);
        }

        var deletion = _partition.Log.AdvanceStartOffsetAsync(new Offset(deletedBelow));
        _store.FlushOnce();
        await deletion;
        Checkpoint();
    }

    private void Checkpoint()
    {
        _store.FlushOnce();
        _store.CheckpointOnce();
    }

    private ValueTask RestartAsync(Action<IFile> harm)
    {
        _disk.LosePower();
        foreach (var path in _disk.Paths.Where(path => path.EndsWith(".snapshot", StringComparison.Ordinal)).ToList())
        {
            _disk.Delete(path);
        }

        using (var file = _disk.Open(Segment, FileOpenMode.Existing, FileAccessHint.Buffered))
        {
            harm(file);
            file.Flush();
        }

        return StartAsync();
    }

    private async ValueTask StartAsync()
    {
        var options = new LogStoreOptions
        {
            DataDir = "/data",
            NewSecret = _disk.NewSecret,
            Threads = false,
            MinFreeBytes = 0,
            ChunkBytes = 8 << 10,
            JournalFileBytes = 64 << 10,
        };
        _store = LogStore.Open(_disk, options, _ => LogConfig.Default, _time, NullLogger.Instance);
        var log = _store.Find(Orders) ?? await _store.CreateAsync(Orders, "orders", LogConfig.Default);
        _partition = new Partition(log, new PartitionRules(), new ProducerOptions(), _time, NullLogger.Instance);
        _partition.Lead(new LeaderEpoch(1));
    }

    private AppendOutcome Append(byte[] batch) =>
        _partition.Append(new ReadOnlySequence<byte>(batch), new AppendOptions(-1));
}
