using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Simulation.Storage;

/// <summary>A store without threads and with a journal of a few pages, for tests of single cases.</summary>
internal static class SmallStore
{
    public static readonly TopicIdPartition Orders = new(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);

    public static LogStore Open(SimulatedDisk disk) => LogStore.Open(
        disk, new LogStoreOptions { DataDir = "/data", NewSecret = disk.NewSecret, Threads = false, MinFreeBytes = 0, JournalFileBytes = 24 << 10, JournalBytes = 256 << 10, ChunkBytes = 8 << 10 }, _ => LogConfig.Default,
        TimeProvider.System, NullLogger.Instance);

    /// <summary>Appends a batch with one record.</summary>
    public static void Append(IPartitionLog log, int bytes, byte fill = 1)
    {
        using var builder = new RecordBatchBuilder();
        builder.Append(1000, null, Enumerable.Repeat(fill, bytes).ToArray());
        var batch = builder.Build();
        RecordBatchHeader.TryRead(batch, out var header);
        Assert.Equal(LogFault.None, log.Append(new ReadOnlySequence<byte>(batch), header, log.EndOffset, new LeaderEpoch(1)).Fault);
    }

    /// <summary>Reads a log whose batches have one record each.</summary>
    public static byte[] BytesOf(IPartitionLog log)
    {
        var bytes = new ArrayBufferWriter<byte>();
        for (var offset = Offset.Zero; offset < log.EndOffset; offset += 1)
        {
            using var records = log.Read(offset, log.EndOffset, 1, atLeastOneBatch: true).Records!;
            records.CopyTo(bytes);
        }

        return bytes.WrittenSpan.ToArray();
    }
}
