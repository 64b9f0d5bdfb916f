using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Segments;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests;

/// <summary>Reads from segments that repeat an earlier one. The clock stands still, so the store forgets none because of its age.</summary>
public sealed class RecentReadsTests : IAsyncDisposable
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch);
    private readonly WatchedFiles _files = new();
    private readonly LogStore _store;

    public RecentReadsTests() => _store = LogStore.Open(_files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, _time, NullLogger.Instance);

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(16_000, 3)]
    [InlineData(1 << 20, 7)]
    public async Task A_repeated_read_is_located_without_the_files(int maxBytes, int count)
    {
        var log = await _store.CreateAsync(Orders, "orders", LogConfig.Default);
        List<byte[]> batches = [.. Enumerable.Range(0, 10).Select(_ => Settle(log, 5000))];
        log.Read(new Offset(3), log.EndOffset, maxBytes, atLeastOneBatch: true).Records!.Dispose();
        var calls = 0;
        _files.Before = (_, _) => calls++;

        var again = log.Read(new Offset(3), log.EndOffset, maxBytes, atLeastOneBatch: true);

        Assert.Equal(0, calls);
        Assert.Equal(batches.Slice(3, count).SelectMany(batch => batch), BytesOf(again));
    }

    [Fact]
    public async Task Readers_on_several_threads_get_what_the_log_has_after_each_append_and_truncation()
    {
        var log = await _store.CreateAsync(Orders, "orders", LogConfig.Default);
        var (random, batches) = (new Random(1), new List<byte[]>());
        for (var step = 0; step < 60; step++)
        {
            if (batches.Count > 8)
            {
                batches = batches[..random.Next(1, 8)];
                await log.TruncateAsync(new Offset(batches.Count));
            }

            batches.Add(Settle(log, random.Next(100, 3000)));
            Parallel.For(step * 300, (step + 1) * 300, seed => ReadAndCompare(log, batches, new Random(seed)));
        }
    }

    [Fact]
    public async Task A_repeated_read_during_a_truncation_gets_nothing_that_was_cut_off()
    {
        var log = (PartitionLog)await _store.CreateAsync(Orders, "orders", LogConfig.Default);
        List<byte[]> batches = [.. Enumerable.Range(0, 10).Select(_ => Settle(log, 5000))];
        _store.TryCheckpoint(withIndexes: true);
        Assert.Equal(batches[..3].SelectMany(batch => batch), Read());
        byte[] during = [];
        _files.Before = (_, _) =>
        {
            if (log.State.Segments[0] is { Cuts: 0 } segment && segment.Size == batches[0].Length)
            {
                _files.Before = (_, _) => { };
                during = Read();
            }
        };

        await log.TruncateAsync(new Offset(1));

        Assert.Equal(batches[0], during);

        byte[] Read() => BytesOf(log.Read(Offset.Zero, log.EndOffset, 16_000, atLeastOneBatch: true));
    }

    [Fact]
    public async Task A_consumer_that_retries_finds_a_header_that_was_damaged_after_its_first_read()
    {
        var log = await _store.CreateAsync(Orders, "orders", LogConfig.Default);
        Assert.Equal(Settle(log, 5000), BytesOf(ReadFirst(log)));
        using (var segment = OsFiles.Instance.Open(Directory.GetFiles(_folder, "*.log", SearchOption.AllDirectories).Single(), FileOpenMode.Existing))
        {
            segment.Write(new byte[RecordBatchHeader.Size], 0);
        }

        _time.Advance(RecentReads.KeptFor);

        Assert.Equal(LogFault.Fenced, ReadFirst(log).Fault);
    }

    [Fact]
    public async Task A_repeated_read_says_that_no_file_handle_is_left_before_any_record_is_sent()
    {
        var log = await _store.CreateAsync(Orders, "orders", LogConfig.Default);
        Assert.Equal(Settle(log, 5000), BytesOf(ReadFirst(log)));
        _store.CheckpointOnce();
        Assert.True(_store.LogFiles.CloseOne(mayFlush: false));
        _files.Before = (call, path) => _ = call == nameof(IFiles.Open) ? throw new TooManyOpenFilesException(path) : 0;

        Assert.Equal(LogFault.TooManyOpenFiles, ReadFirst(log).Fault);
    }

    private static LogRead ReadFirst(IPartitionLog log) => log.Read(Offset.Zero, log.EndOffset, 1, atLeastOneBatch: true);

    private static void ReadAndCompare(IPartitionLog log, List<byte[]> batches, Random random)
    {
        var from = random.Next(batches.Count);
        var (upTo, maxBytes, atLeastOneBatch) = (random.Next(from, batches.Count) + 1, 1000 << (2 * random.Next(3)), random.Next(2) == 0);
        var bytes = 0;
        var expected = batches[from..upTo].TakeWhile((batch, i) => (bytes += batch.Length) <= maxBytes || (i == 0 && atLeastOneBatch)).ToList();

        var read = log.Read(new Offset(from), new Offset(upTo), maxBytes, atLeastOneBatch);

        Assert.Equal(from + expected.Count, read.NextOffset.Value);
        Assert.True(BytesOf(read).AsSpan().SequenceEqual([.. expected.SelectMany(batch => batch)]));
    }

    private static byte[] BytesOf(LogRead read)
    {
        Assert.Equal(LogFault.None, read.Fault);
        using var records = read.Records;
        var bytes = new ArrayBufferWriter<byte>();
        records?.CopyTo(bytes);
        return bytes.WrittenSpan.ToArray();
    }

    /// <returns>The batch as a reader should get it.</returns>
    private byte[] Settle(IPartitionLog log, int valueBytes)
    {
        var batch = TestBatches.Batch(1, valueBytes: valueBytes);
        RecordBatchHeader.Stamp(batch, log.EndOffset, new LeaderEpoch(1));
        log.Append(batch, new LeaderEpoch(1));
        _store.FlushOnce();
        _store.SettleOnce();
        return batch;
    }
}
