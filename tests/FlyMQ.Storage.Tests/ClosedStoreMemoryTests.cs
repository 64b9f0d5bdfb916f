using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>A process that tests with FlyMQ.Testing outlives hundreds of stores.</summary>
[Trait("needs", "linux")]
public sealed class ClosedStoreMemoryTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-closed-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task The_batches_of_a_disposed_store_have_left_the_process(bool flushes, bool settles)
    {
        var store = Open();
        var log = await CreateAsync(store);
        var batches = Enumerable.Range(0, 12).Select(_ => Append(log)).ToList();
        if (flushes)
        {
            store.FlushOnce();
        }

        if (settles)
        {
            store.CheckpointOnce();
        }

        Assert.True(IsInMemory(batches[0]));

        await store.DisposeAsync();

        Assert.DoesNotContain(batches, IsInMemory);
    }

    [Fact]
    public async Task A_batch_that_is_being_read_leaves_with_its_reader()
    {
        var store = Open();
        var log = await CreateAsync(store);
        var batch = Append(log);
        store.FlushOnce();

        using (log.State.Hold(Offset.Zero))
        {
            await store.DisposeAsync();
            Assert.True(IsInMemory(batch));
        }

        Assert.False(IsInMemory(batch));
    }

    private static bool IsInMemory((byte[] Bytes, long Address) batch) =>
        ChunkPoolTests.ProcessHas(batch.Bytes, batch.Address);

    private static async Task<PartitionLog> CreateAsync(LogStore store) =>
        (PartitionLog)await store.CreateAsync(new TopicIdPartition(Guid.NewGuid(), 0), "orders", LogConfig.Default);

    // The timestamp makes the batch unlike those of other tests, which may get the same address.
    private static unsafe (byte[] Bytes, long Address) Append(PartitionLog log)
    {
        var offset = log.EndOffset;
        log.Append(TestBatches.Batch(1, Random.Shared.NextInt64(1L << 40), valueBytes: 20_000), new LeaderEpoch(1));
        using var part = log.State.Hold(offset)!.Value;
        using var pinned = part.Batch.Pin();
        return (part.Batch.ToArray(), (long)pinned.Pointer);
    }

    private LogStore Open() =>
        LogStore.Open(
            OsFiles.Instance,
            new LogStoreOptions
            {
                DataDir = _folder,
                Threads = false,
                MinFreeBytes = 0,
                ChunkBytes = 64 << 10,
            },
            _ => LogConfig.Default,
            TimeProvider.System,
            NullLogger.Instance
        );
}
