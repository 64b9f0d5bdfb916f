using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>A whole file of the journal is gone. Each has room for four batches.</summary>
public sealed class LostJournalTests : IDisposable
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-lost-journal-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(2, 3, 1, 2)]
    [InlineData(2, 12, 1, 2)]
    [InlineData(2, 12, 2, 4)]
    public async Task A_file_after_the_checkpoint_stops_the_start_until_it_is_back_or_given_up(
        int covered,
        int written,
        int file,
        int left
    )
    {
        await WriteAsync(covered, written);
        File.Delete(PathOf(file));

        var message = Assert.Throws<JournalDamagedException>(Open).Message;
        Assert.Contains("is lost", message, StringComparison.Ordinal);
        var marker = message[message.LastIndexOf("touch '", StringComparison.Ordinal)..].Split('\'')[1];
        await File.WriteAllBytesAsync(marker, []);

        await using (var store = Open())
        {
            AssertHas(store, left);
            Append(store, upTo: left + 1);
        }

        Assert.False(File.Exists(marker));
        await using var next = Open();
        AssertHas(next, left + 1);
    }

    [Theory, InlineData(4, 6), InlineData(5, 7)]
    public async Task A_file_that_the_checkpoint_covers_stops_nothing(int covered, int written)
    {
        await WriteAsync(covered, written);
        File.Delete(PathOf(1));

        await using var store = Open();

        AssertHas(store, written);
    }

    [Fact]
    public async Task No_file_is_needed_after_a_clean_stop()
    {
        await WriteAsync(covered: 2, written: 6);
        await using (var before = Open())
        {
            await before.CloseCleanlyAsync(default);
        }

        Directory.Delete(Path.Combine(_folder, "journal"), recursive: true);

        await using var store = Open();
        AssertHas(store, 6);
    }

    [Fact, Trait("needs", "linux")]
    public async Task A_free_file_that_is_deleted_under_a_running_store_gets_no_more_records()
    {
        await WriteAsync(covered: 2, written: 6);
        await using (var before = Open())
        {
            Array.ForEach([PathOf(1), PathOf(2)], File.Delete);
            Append(before, upTo: 8);
        }

        await using var store = Open();
        AssertHas(store, 8);
    }

    private static void AssertHas(LogStore store, int batches) =>
        Assert.Equal(
            Enumerable.Range(0, batches).Select(i => (long)i),
            store.Find(Orders)!.ReadAll(Offset.Zero).Select(batch => batch.Header.BaseTimestamp)
        );

    private static void Append(LogStore store, int upTo)
    {
        for (var log = store.Find(Orders)!; log.EndOffset.Value < upTo; store.FlushOnce())
        {
            Assert.Equal(
                LogFault.None,
                log.Append(TestBatches.Batch(1, log.EndOffset.Value), new LeaderEpoch(1)).Fault
            );
        }
    }

    private string PathOf(int file) => Path.Combine(_folder, "journal", JournalReader.NameOf(file));

    private async Task WriteAsync(int covered, int written)
    {
        await using var store = Open();
        await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Append(store, covered);
        store.CheckpointOnce();
        Append(store, written);
    }

    private LogStore Open() =>
        LogStore.Open(
            OsFiles.Instance,
            new LogStoreOptions
            {
                DataDir = _folder,
                Threads = false,
                MinFreeBytes = 0,
                JournalFileBytes = 16 << 10,
                ChunkBytes = 8 << 10,
            },
            _ => LogConfig.Default,
            TimeProvider.System,
            NullLogger.Instance
        );
}
