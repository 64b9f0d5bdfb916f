using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests;

public sealed class RetentionTests : IDisposable
{
    private const long StartMs = 1_800_000_000_000;

    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private static readonly LeaderEpoch Epoch = new(1);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-retention-").FullName;
    private readonly FakeTimeProvider _time = new(DateTimeOffset.FromUnixTimeMilliseconds(StartMs));

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>Retention believed the index, and deleted the young record without a word.</summary>
    [Theory]
    [InlineData("zeros", false)]
    [InlineData("empty", false)]
    [InlineData("cut", false)]
    [InlineData("older", false)]
    [InlineData("older", true)]
    public async Task A_damaged_time_index_hides_no_young_record(string damage, bool isLast)
    {
        const int entryBytes = 12, young = 10;
        var config = LogConfig.Default with { RetentionMs = 60_000, IndexIntervalBytes = 1 };
        await using (var store = Open())
        {
            var written = await store.CreateAsync(Orders, "orders", config);
            Append(store, written, young, StartMs - 100_000);
            Append(store, written, 1, StartMs);
            Append(store, written, 10, StartMs - 100_000);
            if (!isLast)
            {
                written.EndSegment();
                Append(store, written, 1, StartMs + 1);
            }

            await store.CloseCleanlyAsync(default);
        }

        var path = Path.Combine("topics", "orders-0", $"{0:d20}.timeindex");
        var index = await File.ReadAllBytesAsync(Path.Combine(_folder, path), TestContext.Current.CancellationToken);
        BinaryPrimitives.WriteInt64BigEndian(index.AsSpan(^entryBytes), StartMs - 90_000);
        WriteFile(path, damage switch { "zeros" => new byte[entryBytes], "empty" => [], "cut" => index[..^entryBytes], _ => index });

        await using var again = Open();
        var log = again.Find(Orders)!;
        (log.Config, log.HighWatermark) = (config, log.EndOffset);
        Assert.Equal(0, log.ApplyRetention());
        Assert.Equal(new Offset(young), log.FindByTimestamp(StartMs, log.EndOffset)?.Offset);
    }

    [Fact]
    public async Task A_segment_goes_when_its_newest_record_is_too_old_the_last_one_too()
    {
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = 1000, RetentionMs = 60_000 });
        log.Listener = new PartitionWithoutProducers(log);
        Append(store, log, 10, StartMs);
        Append(store, log, 10, StartMs + 30_000);
        _time.Advance(TimeSpan.FromSeconds(60));
        Assert.Equal(0, log.ApplyRetention());
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.InRange(log.ApplyRetention(), 1, 10);
        Assert.InRange(log.StartOffset.Value, 5, 10);
        Assert.Equal(new Offset(20), log.EndOffset);
        _time.Advance(TimeSpan.FromSeconds(30));
        log.ApplyRetention();
        Assert.Equal((new Offset(20), new Offset(20), 0L), (log.StartOffset, log.EndOffset, log.SizeInBytes));
        Append(store, log, 1, StartMs + 91_000);
        Assert.Equal(new Offset(20), Assert.Single(log.ReadAll(log.StartOffset)).Header.BaseOffset);
        await store.DisposeAsync();
        store = Open();
        Assert.Equal((new Offset(20), new Offset(21)), (store.Find(Orders)!.StartOffset, store.Find(Orders)!.EndOffset));
        await store.DisposeAsync();
    }

    [Fact]
    public async Task Records_stay_beside_older_ones_that_are_appended_after_a_restart()
    {
        var config = LogConfig.Default with { SegmentBytes = 1000, RetentionMs = 60_000 };
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", config);
        Append(store, log, 1, StartMs);
        await store.CloseCleanlyAsync(TestContext.Current.CancellationToken);
        await store.DisposeAsync();
        store = Open();
        log = store.Find(Orders)!;
        log.Config = config;
        // A reader is the first who needs the indexes of the segment.
        log.ReadAll(Offset.Zero);
        Append(store, log, 20, StartMs - 120_000);
        store.CheckpointOnce();
        Assert.Equal(0, log.ApplyRetention());
        Assert.Equal(Offset.Zero, log.StartOffset);
        await store.DisposeAsync();
    }

    [Fact]
    public async Task Records_without_timestamps_stay_until_the_last_append_to_their_segment_is_too_old()
    {
        var config = LogConfig.Default with { RetentionMs = 60_000 };
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", config);
        Append(store, log, 1, -1);
        Assert.Equal(-1, log.ReadAll(Offset.Zero)[0].Header.MaxTimestamp);
        _time.Advance(TimeSpan.FromSeconds(40));
        Append(store, log, 1, -1);
        _time.Advance(TimeSpan.FromSeconds(40));
        Assert.Equal(0, log.ApplyRetention());
        var place = log.Locate(Offset.Zero, mayReadFiles: true)!;
        Assert.Equal((-1, 20.0), (place.TimestampMs, log.RetentionHeadroomSeconds(Offset.Zero, place)));
        await store.CloseCleanlyAsync(default);
        await store.DisposeAsync();

        store = Open(config);
        log = store.Find(Orders)!;
        Assert.Equal(20.0, log.RetentionHeadroomSeconds(Offset.Zero, log.Locate(Offset.Zero, mayReadFiles: true)!));
        Assert.Equal(0, log.ApplyRetention());
        _time.Advance(TimeSpan.FromMilliseconds(20_001));
        Assert.Equal(1, log.ApplyRetention());
        await store.DisposeAsync();
    }

    [Fact]
    public async Task Segment_of_an_older_version_without_timestamps_is_as_old_as_its_file()
    {
        var config = LogConfig.Default with { RetentionMs = 60_000 };
        var store = Open();
        Append(store, await store.CreateAsync(Orders, "orders", config), 1, -1);
        await store.CloseCleanlyAsync(default);
        await store.DisposeAsync();
        ForgetAppendTimes();
        File.SetLastWriteTimeUtc(Path.Combine(_folder, "topics", "orders-0", "00000000000000000000.log"), DateTimeOffset.FromUnixTimeMilliseconds(StartMs + 40_000).UtcDateTime);
        _time.Advance(TimeSpan.FromSeconds(80));
        store = Open(config);
        var log = store.Find(Orders)!;
        Assert.Equal(20.0, log.RetentionHeadroomSeconds(Offset.Zero, log.Locate(Offset.Zero, mayReadFiles: true)!));
        Assert.Equal(0, log.ApplyRetention());
        _time.Advance(TimeSpan.FromMilliseconds(20_001));
        Assert.Equal(1, log.ApplyRetention());
        await store.DisposeAsync();
    }

    [Fact]
    public async Task Records_without_timestamps_stay_although_older_records_with_timestamps_share_their_segment()
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { RetentionMs = 60_000 });
        Append(store, log, 1, StartMs);
        _time.Advance(TimeSpan.FromSeconds(40));
        Append(store, log, 1, -1);
        _time.Advance(TimeSpan.FromSeconds(40));
        Assert.Equal(0, log.ApplyRetention());
        Assert.Equal(20.0, log.RetentionHeadroomSeconds(Offset.Zero, log.Locate(Offset.Zero, mayReadFiles: true)!));
        _time.Advance(TimeSpan.FromMilliseconds(20_001));
        Assert.Equal(1, log.ApplyRetention());
    }

    [Fact]
    public async Task Records_without_timestamps_stay_beside_older_ones_with_timestamps_after_two_crashes()
    {
        var config = LogConfig.Default with { RetentionMs = 60_000 };
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", config);
        store.CheckpointOnce();
        Append(store, log, 1, StartMs);
        _time.Advance(TimeSpan.FromSeconds(40));
        Append(store, log, 1, -1);
        for (var crash = 0; crash < 2; crash++)
        {
            await store.DisposeAsync();
            _time.Advance(TimeSpan.FromSeconds(15));
            store = Open(config);
        }

        log = store.Find(Orders)!;
        log.HighWatermark = log.EndOffset;
        Assert.Equal(30.0, log.RetentionHeadroomSeconds(Offset.Zero, log.Locate(Offset.Zero, mayReadFiles: true)!));
        Assert.Equal(0, log.ApplyRetention());
        _time.Advance(TimeSpan.FromMilliseconds(30_001));
        Assert.Equal(1, log.ApplyRetention());
        await store.DisposeAsync();
    }

    [Fact]
    public async Task Data_folder_of_a_version_without_times_of_appends_keeps_all_records_and_their_full_time()
    {
        // The files of an earlier build that was killed: a record with the timestamp StartMs, and one without.
        WriteFile("log-checkpoint", "flymq-log-checkpoint 1\n0 2049 1\n0000000000004000800000000000abcd 0 0 0 0 0 0 0 0 -1 0\nfe579911\n"u8);
        WriteFile("topics/orders-0/partition.metadata", "version: 0\ntopic_id: AAAAAAAAQACAAAAAAACrzQ\ncrc: c1324e5f\n"u8);
        var journal = new byte[8192];
        Convert.FromBase64String(
            "Rk1KMQEBAABJAAAAyFzE+wEIAAAAAAAAAQAAAAAAAAABAAAAAAAAAAAAAAAAAABAgAAAAAAAq80AAAAAAQAAAAAAAAAAAAAAAAAAAAAAAAAAAAA9AAAAAQJrKHMNAAAAAAAAAAABoxhcUAAAAAGjGFxQAP//////////////////AAAAARYAAAAIAAAAAAIH").CopyTo(journal, 0);
        Convert.FromBase64String(
            "Rk1KMQEBAABJAAAAyFvIYwEIAAAAAAAAAgAAAAAAAAACAAAAAAAAAAAAAAAAAABAgAAAAAAAq80AAAAAAQAAAAEAAAAAAAAAAAAAAAAAAAEAAAA9AAAAAQL8i9Z+AAAAAAAA////////////////////////////////////////AAAAARYAAAAIAAAAAAIH").CopyTo(journal, 4096);
        WriteFile("journal/00000001.journal", journal);

        _time.Advance(TimeSpan.FromSeconds(40));
        await using var store = Open(LogConfig.Default with { RetentionMs = 60_000 });
        var log = store.Find(Orders)!;
        Assert.Equal([StartMs, -1], log.ReadAll(Offset.Zero).Select(b => b.Header.MaxTimestamp));
        Assert.Equal(60.0, log.RetentionHeadroomSeconds(Offset.Zero, log.Locate(Offset.Zero, mayReadFiles: true)!));
    }

    [Fact]
    public async Task A_segment_without_timestamps_rolls_by_the_time_of_its_appends()
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentMs = 10_000 });
        Append(store, log, 1, -1);
        _time.Advance(TimeSpan.FromSeconds(10));
        Append(store, log, 1, -1);
        Assert.Equal([0], Segments());
        _time.Advance(TimeSpan.FromMilliseconds(1));
        Append(store, log, 1, -1);
        Assert.Equal([0, 2], Segments());
    }

    [Fact]
    public async Task Nothing_above_the_high_watermark_and_nothing_of_a_compacted_topic_is_deleted()
    {
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = 1000, RetentionMs = 1, RetentionBytes = 1 });
        log.Listener = new PartitionWithoutProducers(log);
        Append(store, log, 30, StartMs);
        _time.Advance(TimeSpan.FromHours(1));
        log.HighWatermark = new Offset(12);
        log.ApplyRetention();
        Assert.InRange(log.StartOffset.Value, 1, 12);
        var start = log.StartOffset;
        log.HighWatermark = log.EndOffset;
        log.Config = log.Config with { Delete = false };
        Assert.Equal(0, log.ApplyRetention());
        Assert.Equal(start, log.StartOffset);
        await store.DisposeAsync();
    }

    [Fact]
    public async Task A_segment_rolls_when_a_record_is_that_much_younger_than_its_first()
    {
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentMs = 10_000 });
        Append(store, log, 2, StartMs);
        Append(store, log, 1, StartMs + 10_000);
        Assert.Equal([0], Segments());
        Append(store, log, 1, StartMs + 10_001);
        Assert.Equal([0, 3], Segments());
        await store.CloseCleanlyAsync(default);
        await store.DisposeAsync();

        // The checkpoint has the time of each segment's first record, so it is known after a clean start too.
        store = Open(LogConfig.Default with { SegmentMs = 10_000 });
        Append(store, store.Find(Orders)!, 1, StartMs + 20_002);
        Assert.Equal([0, 3, 4], Segments());
        await store.DisposeAsync();
    }

    [Fact]
    public async Task Reader_of_a_deleted_segment_reads_on_and_its_files_go_with_the_last_reader()
    {
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = 1000, RetentionBytes = 1 });
        log.Listener = new PartitionWithoutProducers(log);
        Append(store, log, 30, StartMs);
        var expected = log.ReadAll(Offset.Zero)[0].Bytes;
        var reader = log.Read(Offset.Zero, log.EndOffset, expected.Length, atLeastOneBatch: true);
        Assert.True(log.ApplyRetention() > 0);
        Assert.Equal(LogFault.OffsetOutOfRange, log.Read(Offset.Zero, log.EndOffset, 1, atLeastOneBatch: true).Fault);
        Assert.Contains(0, Segments());
        var bytes = new ArrayBufferWriter<byte>();
        reader.Records!.CopyTo(bytes);
        Assert.Equal(expected, bytes.WrittenSpan.ToArray());
        reader.Records.Dispose();
        Assert.DoesNotContain(0, Segments());
        await store.DisposeAsync();
    }

    // Each segment costs the settler some files, and all producers wait for the settler.
    [Fact]
    public async Task Small_records_that_are_weeks_apart_share_segments_while_the_settler_has_many_to_make()
    {
        const int records = 1000;
        const long week = 7L * 24 * 3600 * 1000;
        var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        for (var i = 0; i < records; i++)
        {
            Assert.Equal(LogFault.None, log.Append(TestBatches.Batch(1, 1 + (i * (week + 1)), valueBytes: 10), Epoch).Fault);
        }

        store.FlushOnce();
        store.SettleOnce();
        Assert.InRange(Segments().Length, 2, 100);
        Assert.Equal(Enumerable.Range(0, records).Select(i => new Offset(i)), log.ReadAll(Offset.Zero).Select(b => b.Header.BaseOffset));
        var before = Segments().Length;
        Append(store, log, 1, 1 + (records * (week + 1)));
        Assert.Equal(before + 1, Segments().Length);
        await store.DisposeAsync();
    }

    private void Append(LogStore store, IPartitionLog log, int batches, long timestampMs)
    {
        for (var i = 0; i < batches; i++)
        {
            Assert.Equal(LogFault.None, log.Append(TestBatches.Batch(1, timestampMs, valueBytes: 100), Epoch).Fault);
        }

        store.FlushOnce();
        store.SettleOnce();
        log.HighWatermark = log.FlushedOffset;
    }

    // Versions that did not note the time of such appends ended a segment's note after the number of its records.
    private void ForgetAppendTimes()
    {
        var path = Path.Combine(_folder, "log-checkpoint");
        var text = Regex.Replace(File.ReadAllText(path)[..^9], "( 0:[0-9]+):[0-9]+:-1:[0-9]+\n", "$1\n");
        File.WriteAllText(path, string.Create(CultureInfo.InvariantCulture, $"{text}{Crc32C.Compute(Encoding.UTF8.GetBytes(text)):x8}\n"));
    }

    private void WriteFile(string path, ReadOnlySpan<byte> content)
    {
        var file = Path.Combine(_folder, path);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        File.WriteAllBytes(file, content);
    }

    private long[] Segments()
        => [.. Directory.GetFiles(Path.Combine(_folder, "topics", "orders-0"), "*.log").Select(f => long.Parse(Path.GetFileNameWithoutExtension(f), null)).Order()];

    private LogStore Open(LogConfig? config = null)
        => LogStore.Open(OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => config ?? LogConfig.Default, _time, NullLogger.Instance);
}
