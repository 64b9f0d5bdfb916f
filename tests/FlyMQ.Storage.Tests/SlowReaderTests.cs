using System.Buffers;
using System.Runtime.CompilerServices;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>Readers that found records in the tail's memory, and take them later than producers need that memory.</summary>
public sealed class SlowReaderTests : IDisposable
{
    private const int ChunkBytes = 64 << 10;
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private static readonly LeaderEpoch Epoch = new(3);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Records_reach_a_slow_reader_unchanged_wherever_they_lie_by_then()
    {
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = 20_000 });
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var from = log.EndOffset;
            AppendSome(log, random);
            var expected = log.ReadAll(from).SelectMany(b => b.Bytes).ToArray();
            using var records = log.Read(from, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!;
            var read = new ArrayBufferWriter<byte>();
            while (read.WrittenCount < records.Length)
            {
                records.CopyTo(read, read.WrittenCount, Math.Min(random.Next(1, 20_000), records.Length - read.WrittenCount));
                switch (random.Next(5))
                {
                    case 0:
                        records.ReleaseMemory();
                        break;
                    case 1:
                        records.ReleaseMemory();
                        store.FlushOnce();
                        store.SettleOnce();
                        break;
                    case 2:
                        AppendSome(log, random);
                        break;
                }
            }

            Assert.True(expected.AsSpan().SequenceEqual(read.WrittenSpan), $"Seed {seed}: other bytes than were there at first.");
            store.FlushOnce();
        }

        await store.DisposeAsync();
    }

    [Fact]
    public async Task Memory_that_a_slow_reader_released_goes_back_to_producers()
    {
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        for (var i = 0; i < 50; i++)
        {
            log.Append(TestBatches.Batch(1, valueBytes: 30_000), Epoch);
        }

        using var records = log.Read(Offset.Zero, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!;
        store.FlushOnce();
        store.SettleOnce();
        Assert.True(store.TailLoad.MemoryBytes > 20 * ChunkBytes, "The reader holds what it reads.");

        records.ReleaseMemory();

        Assert.InRange(store.TailLoad.MemoryBytes, 0, 2 * ChunkBytes);
        await store.DisposeAsync();
    }

    [Fact]
    public async Task Records_that_are_deleted_before_a_slow_reader_takes_them_are_reported_as_gone()
    {
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        log.Append(TestBatches.Batch(2), Epoch);
        log.Append(TestBatches.Batch(2), Epoch);
        store.FlushOnce();
        log.HighWatermark = log.FlushedOffset;
        using var records = log.Read(Offset.Zero, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!;
        records.ReleaseMemory();
        var deletion = log.AdvanceStartOffsetAsync(new Offset(2)).AsTask();
        store.FlushOnce();
        await deletion;

        var gone = Assert.Throws<RecordsGoneException>(() => records.CopyTo(new ArrayBufferWriter<byte>(), 0, records.Length));

        Assert.Contains("orders-0", gone.Message, StringComparison.Ordinal);
        await store.DisposeAsync();
    }

    /// <summary>A log knows thousands of producers, and its listener is the partition. No bound counts that memory once the topic is deleted.</summary>
    [Theory, InlineData(0), InlineData(1), InlineData(2)]
    public async Task A_slow_reader_keeps_no_deleted_log_in_memory(int settledBatches)
    {
        await using var store = Open();
        var (records, log) = ReadAndDelete(store, settledBatches);
        using var reader = records;
        GC.Collect();

        Assert.False(log.IsAlive);
        if (settledBatches < 2)
        {
            Assert.Contains("orders-0", Assert.Throws<RecordsGoneException>(() => records.CopyTo(new ArrayBufferWriter<byte>(), 0, records.Length)).Message, StringComparison.Ordinal);
        }

        [MethodImpl(MethodImplOptions.NoInlining)]
        static (IRecordsSource Records, WeakReference Log) ReadAndDelete(LogStore store, int settledBatches)
        {
            var log = store.CreateAsync(Orders, "orders", LogConfig.Default).AsTask().GetAwaiter().GetResult();
            for (var i = 0; i < 2; i++)
            {
                log.Append(TestBatches.Batch(2), Epoch);
                store.FlushOnce();
                if (i < settledBatches)
                {
                    store.SettleOnce();
                }
            }

            var records = log.Read(Offset.Zero, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!;
            records.ReleaseMemory();
            store.DeleteAsync(Orders).AsTask().GetAwaiter().GetResult();
            // The store's own queues let go of a log in their next round.
            store.FlushOnce();
            store.SettleOnce();
            store.CheckpointOnce();
            return (records, new WeakReference(log));
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_slow_reader_gets_a_batch_whose_first_records_were_deleted_meanwhile(bool settled)
    {
        // More than is read again at one time, so that some batches begin such a piece.
        const int batches = 25;
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        for (var i = 0; i < batches; i++)
        {
            log.Append(TestBatches.Batch(2, valueBytes: 14_000, fill: (byte)i), Epoch);
        }

        store.FlushOnce();
        log.HighWatermark = log.FlushedOffset;
        var expected = log.ReadAll(Offset.Zero).Select(b => b.Bytes).ToList();
        using var records = log.Read(Offset.Zero, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!;
        if (settled)
        {
            store.SettleOnce();
        }

        var read = new ArrayBufferWriter<byte>();
        for (var i = 0; i < batches; i++)
        {
            records.ReleaseMemory();
            var deletion = log.AdvanceStartOffsetAsync(new Offset((2 * i) + 1)).AsTask();
            store.FlushOnce();
            await deletion;
            records.CopyTo(read, read.WrittenCount, expected[i].Length);
        }

        Assert.Equal(expected.SelectMany(b => b), read.WrittenSpan.ToArray());
        await store.DisposeAsync();
    }

    /// <summary>One unread fetch and the deletion of its topic took all handles of the process. The next change of the metadata ended the broker.</summary>
    [Fact]
    public async Task Readers_of_a_deleted_log_keep_a_part_of_the_handles_and_the_others_learn_that_it_is_gone()
    {
        const int handles = 16, segments = 40;
        var store = Open(handles);
        for (var round = 0; round < 2; round++)
        {
            var log = await store.CreateAsync(Orders with { Partition = round }, "orders", LogConfig.Default with { SegmentBytes = 1500 });
            for (var i = 0; i < segments; i++)
            {
                log.Append(TestBatches.Batch(1, valueBytes: 1000, fill: (byte)i), Epoch);
            }

            store.FlushOnce();
            store.SettleOnce();
            store.CheckpointOnce();
            var readers = Enumerable.Range(0, segments).Select(i => log.Read(new Offset(i), new Offset(i + 1), int.MaxValue, atLeastOneBatch: true).Records!).ToList();

            await store.DeleteAsync(log.Id);

            Assert.InRange(store.LogFiles.Count, handles / 4, handles);
            var read = readers.Select(LastValueOf).ToList();
            Assert.Equal([0, 1, 2, 3], read.Take(handles / 4));
            Assert.All(read.Index(), one => Assert.True(one.Item is null || one.Item == one.Index));
            Assert.Contains(null, read);
            readers.ForEach(reader => reader.Dispose());
            Assert.Equal(0, store.LogFiles.Count);
        }

        await store.DisposeAsync();

        static int? LastValueOf(IRecordsSource records)
        {
            var bytes = new ArrayBufferWriter<byte>();
            try
            {
                records.CopyTo(bytes, 0, records.Length);
                return bytes.WrittenSpan[^10];
            }
            catch (RecordsGoneException)
            {
                return null;
            }
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task Readers_of_a_deleted_log_get_no_handles_beyond_the_limit_while_all_open_files_wait_for_a_flush(bool areReading)
    {
        const int handles = 16;
        var store = Open(handles);
        var read = await store.CreateAsync("orders", [.. Enumerable.Range(0, handles / 4).Select(p => Orders with { Partition = p })], LogConfig.Default);
        Write(read);
        store.CheckpointOnce();
        var readers = read.Select(log => log.Read(Offset.Zero, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!).ToList();
        var busy = await store.CreateAsync("busy", [.. Enumerable.Range(0, handles).Select(p => new TopicIdPartition(Guid.AllBitsSet, p))], LogConfig.Default);
        for (var i = 0; i < 10; i++)
        {
            Write(busy);
        }

        foreach (var log in read)
        {
            using var reading = areReading ? ((PartitionLog)log).State.Segments[0].UseLog() : default(Segments.LogFileUse?);
            await store.DeleteAsync(log.Id);
        }

        Assert.Equal(handles, store.LogFiles.Count);
        readers.ForEach(reader => reader.Dispose());
        await store.DisposeAsync();

        void Write(IEnumerable<IPartitionLog> logs)
        {
            Assert.All(logs, log => Assert.Equal(LogFault.None, log.Append(TestBatches.Batch(1), Epoch).Fault));
            store.FlushOnce();
            store.SettleOnce();
        }
    }

    private static void AppendSome(IPartitionLog log, Random random)
    {
        for (var count = random.Next(1, 12); count > 0; count--)
        {
            Assert.Equal(LogFault.None, log.Append(TestBatches.Batch(random.Next(1, 4), valueBytes: random.Next(1, 5000), fill: (byte)random.Next(256)), Epoch).Fault);
        }
    }

    private LogStore Open(int handles = LogStoreOptions.ManyLogFiles)
    {
        var options = new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0, JournalFileBytes = 8 << 20, ChunkBytes = ChunkBytes, OpenLogFiles = handles };
        return LogStore.Open(OsFiles.Instance, options, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
    }
}
