using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

public sealed class JournalDamageTests : IDisposable
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-damage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory, InlineData(true), InlineData(false)]
    public async Task Lost_first_page_of_the_journal_is_told_whether_the_process_began_after_a_clean_stop_or_a_crash(bool stoppedCleanly)
    {
        await using (var store = Open())
        {
            await store.CreateAsync(Orders, "orders", LogConfig.Default);
            if (stoppedCleanly)
            {
                await store.CloseCleanlyAsync(CancellationToken.None);
            }
        }

        await using (var store = Open())
        {
            for (var i = 0; i < 5; i++)
            {
                Assert.Equal(LogFault.None, store.Find(Orders)!.Append(TestBatches.Batch(1), new LeaderEpoch(1)).Fault);
                Assert.True(store.FlushOnce());
            }
        }

        var path = Path.Combine(_folder, "journal", JournalReader.NameOf(1));
        await using (var file = File.OpenWrite(path))
        {
            file.Write(Enumerable.Repeat((byte)'x', 4096).ToArray());
        }

        Assert.Equal(path, Assert.Throws<JournalDamagedException>(Open).FilePath);
    }

    private LogStore Open() => LogStore.Open(
        OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
}
