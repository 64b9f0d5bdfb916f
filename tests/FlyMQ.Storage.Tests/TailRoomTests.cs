using FlyMQ.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

public sealed class TailRoomTests
{
    private const int Mebi = 1 << 20;

    /// <summary>They got no answer until there was room, and the broker could not stop meanwhile.</summary>
    [Fact]
    public async Task Producers_are_refused_while_the_tails_are_full_and_segments_have_no_room()
    {
        var folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;
        var files = new FullForSegments();
        try
        {
            await using var store = LogStore.Open(
                files, new LogStoreOptions { DataDir = folder, MinFreeBytes = 0, TailMemoryBytes = 4 * Mebi }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
            var log = await store.CreateAsync(new TopicIdPartition(Guid.NewGuid(), 0), "orders", LogConfig.Default);
            while (await AppendAsync() == LogFault.None)
            {
                Assert.InRange(log.EndOffset.Value, 1, 20);
            }

            Assert.Equal(LogFault.StorageFull, await AppendAsync());
            files.HasRoom = true;
            Assert.True(SpinWait.SpinUntil(() => log.TailStartOffset == log.EndOffset, TimeSpan.FromSeconds(30)));
            Assert.Equal(LogFault.None, await AppendAsync());
            Assert.All(log.ReadAll(Offset.Zero), batch => Assert.Equal(batch.Header.BaseOffset.Value, batch.Bytes[1000]));

            async Task<LogFault> AppendAsync()
            {
                await store.WaitForRoomAsync(CancellationToken.None).AsTask().WaitAsync(TimeSpan.FromSeconds(30));
                return log.Append(TestBatches.Batch(1, valueBytes: Mebi / 2, fill: (byte)log.EndOffset.Value), new LeaderEpoch(1)).Fault;
            }
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Theory]
    [InlineData(1, 17, 33)]
    [InlineData(192, 25, 41)]
    [InlineData(10_000, 33, 49)]
    public void The_settler_is_woken_before_producers_are_slowed_and_that_before_they_wait(int logs, int wokenAtMebi, int slowedAtMebi)
    {
        var chunks = new ChunkPool(Mebi, kept: 0);
        var room = new TailRoom(chunks, 64 * Mebi);
        room.NoteUnsettled(logs);
        var rented = new List<Chunk>();

        Assert.Equal((wokenAtMebi, slowedAtMebi, 65), (RentUntil(() => room.IsFilling), RentUntil(() => room.IsBehind), RentUntil(() => room.IsTaken)));
        rented.ForEach(chunk => chunk.Release());

        int RentUntil(Func<bool> condition)
        {
            while (!condition() && rented.Count < 100)
            {
                rented.Add(chunks.Rent(1));
            }

            return rented.Count;
        }
    }

    private sealed class FullForSegments : ForwardedFiles
    {
        public bool HasRoom { get; set; }

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
            !HasRoom && path.EndsWith(".log", StringComparison.Ordinal) ? throw new StorageFullException("No room.") : base.Open(path, mode, hint);
    }
}
