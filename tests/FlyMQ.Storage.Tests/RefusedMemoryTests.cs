using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests;

/// <summary>The system refuses the memory for a chunk, as it may under <c>ulimit -v</c> or strict overcommit.</summary>
public sealed class RefusedMemoryTests : IDisposable
{
    // A size that the runtime does not map for itself.
    private const int ChunkBytes = 37 * ChunkPool.PageSize, ValueBytes = ChunkBytes * 2 / 3;

    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private static readonly LeaderEpoch Epoch = new(1);

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    [Trait("needs", "linux")]
    public async Task Failed_appends_take_no_room_from_the_tails_and_the_log_goes_on()
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        log.Append(TestBatches.Batch(1, valueBytes: ValueBytes), Epoch);
        var refused = TestBatches.Batch(1, valueBytes: ValueBytes + 1);

        RefusedSystemCalls.MapFails(ChunkBytes, () =>
        {
            for (var i = 0; i < 100; i++)
            {
                Assert.Throws<InsufficientMemoryException>(() => log.Append(refused, Epoch));
            }
        });

        Assert.False(store.TailsAreFull);
        var next = TestBatches.Batch(1, valueBytes: ValueBytes + 2);
        log.Append(next, Epoch);
        store.FlushOnce();
        RecordBatchHeader.Stamp(next, new Offset(1), Epoch);
        using var records = log.Read(new Offset(1), log.FlushedOffset, int.MaxValue, atLeastOneBatch: true).Records!;
        var read = new ArrayBufferWriter<byte>();
        records.CopyTo(read);
        Assert.Equal(next, read.WrittenSpan.ToArray());
    }

    [Fact]
    [Trait("needs", "linux")]
    public async Task A_spare_journal_file_is_left_for_later()
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        log.Append(TestBatches.Batch(1, valueBytes: ValueBytes), Epoch);
        store.FlushOnce();
        Assert.True(store.Journal.NeedsSpare);
        var files = AllFiles();

        RefusedSystemCalls.MapFails(ChunkBytes, store.PrepareJournalOnce);

        Assert.Equal(files, AllFiles());
        store.PrepareJournalOnce();
        Assert.Single(AllFiles().Except(files));
    }

    /// <summary>The heap was full when the tail had to grow. The next batch got the same offset and was acknowledged, and a replay kept the first one instead.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_offset_that_is_in_the_journal_is_not_given_to_another_batch(bool checkpoints)
    {
        await using (var store = Open())
        {
            var log = (PartitionLog)await store.CreateAsync(Orders, "orders", LogConfig.Default);
            log.Append(TestBatches.Batch(1, valueBytes: 2000, fill: 1), Epoch);
            // A test cannot make one allocation fail. A missing configuration throws at the same place: after the journal, and before the tail.
            log.Config = null!;
            Assert.Throws<NullReferenceException>(() => log.Append(TestBatches.Batch(1, valueBytes: 9 * ChunkBytes, fill: 2), Epoch));
            log.Config = LogConfig.Default;

            Assert.Equal(LogFault.Fenced, log.Append(TestBatches.Batch(1, valueBytes: 2000, fill: 3), Epoch).Fault);
            store.FlushOnce();
            Assert.Equal((new Offset(1), false), (log.FlushedOffset, store.TailsAreFull));
            if (checkpoints)
            {
                store.SettleOnce();
                store.CheckpointOnce();
            }
        }

        await using var restarted = Open();
        var recovered = Assert.Single(restarted.Logs);
        Assert.Equal(LogFault.None, recovered.Append(TestBatches.Batch(1, valueBytes: 2000, fill: 4), Epoch).Fault);
        restarted.FlushOnce();
        // Nobody was told of the second batch, so it may stay or go.
        Assert.Equal([1, 4], recovered.ReadAll(Offset.Zero).Select(batch => (int)batch.Bytes[1000]).Where(fill => fill != 2));
    }

    private string[] AllFiles() => [.. Directory.GetFiles(_folder, "*", SearchOption.AllDirectories).Order()];

    private LogStore Open() => LogStore.Open(
        OsFiles.Instance,
        new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0, ChunkBytes = ChunkBytes, JournalFileBytes = ChunkBytes, TailMemoryBytes = 8 * ChunkBytes },
        _ => LogConfig.Default, new FakeTimeProvider(), NullLogger.Instance);
}
