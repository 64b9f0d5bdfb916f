using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Recovery;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>The journal of an older version, whose generations are the numbers 1, 2, 3 and so on.</summary>
public sealed class OldJournalTests : IDisposable
{
    private const uint Secret = 0xABCD1234;
    // Each batch takes a page, so these fill more than two files.
    private const int Batches = 40, FileBytes = 16 * 4096;

    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-old-").FullName;
    private int _appended;

    private string[] Journal => Directory.GetFiles(Path.Combine(_folder, "journal"));

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory, InlineData(true), InlineData(false)]
    public async Task Journal_of_an_older_version_is_read_and_continued(bool stoppedCleanly)
    {
        await using (var store = Open())
        {
            await store.CreateAsync(Orders, "orders", LogConfig.Default);
            Append(store);
            if (stoppedCleanly)
            {
                // An older version has left its records in the journal.
                var files = Journal.ToDictionary(path => path, File.ReadAllBytes);
                await store.CloseCleanlyAsync(CancellationToken.None);
                files.ToList().ForEach(file => File.WriteAllBytes(file.Key, file.Value));
            }
        }

        RemoveSecrets();
        // Each of these processes is killed.
        for (var start = 0; start < 3; start++)
        {
            await using var store = Open();
            Assert.Equal(Enumerable.Range(0, _appended).Select(i => (long)i), store.Find(Orders)!.ReadAll(Offset.Zero).Select(b => b.Header.BaseTimestamp));
            Append(store);
            Assert.Equal(Secret, (uint)Journal.Max(path => FirstIn(File.ReadAllBytes(path)).Generation));
        }
    }

    private void Append(LogStore store)
    {
        for (var i = 0; i < Batches; i++)
        {
            Assert.Equal(LogFault.None, store.Find(Orders)!.Append(TestBatches.Batch(1, timestampMs: _appended++), new LeaderEpoch(1)).Fault);
            Assert.True(store.FlushOnce());
        }
    }

    private void RemoveSecrets()
    {
        var checkpoint = StoreCheckpoint.Read(OsFiles.Instance, _folder);
        StoreCheckpoint.Write(OsFiles.Instance, _folder, checkpoint with { Generation = Old(checkpoint.Generation) });
        foreach (var path in Journal)
        {
            var bytes = File.ReadAllBytes(path);
            var generation = FirstIn(bytes).Generation;
            for (var page = 0; page < bytes.Length && JournalRecord.TryRead(bytes.AsSpan(page), out var record) && record.Generation == generation; page += 4096)
            {
                JournalRecord.Write(
                    bytes.AsSpan(page), record.Kind, record.IsFlushed, record.FollowsGap, record.PayloadLength, Old(generation), record.Sequence, record.Round, record.Id, record.Epoch, record.AppendedMs);
            }

            File.WriteAllBytes(path, bytes);
        }
    }

    private static long Old(long generation) => generation >> 32;

    private static JournalRecord FirstIn(byte[] bytes)
    {
        Assert.True(JournalRecord.TryRead(bytes, out var first));
        return first;
    }

    private LogStore Open() => LogStore.Open(
        OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0, JournalFileBytes = FileBytes, NewSecret = () => Secret }, _ => LogConfig.Default, TimeProvider.System,
        NullLogger.Instance);
}
