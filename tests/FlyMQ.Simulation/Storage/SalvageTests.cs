using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Simulation.Storage;

/// <summary>A damaged log's acknowledged batches go from the journal to files beside the log. The journal loses them then.</summary>
public class SalvageTests
{
    private const string OrdersFolder = "/data/topics/orders-0";
    private static readonly TopicIdPartition Orders = new(new Guid(1, 2, 3, new byte[8]), 0), Payments = new(new Guid(1, 2, 4, new byte[8]), 0);

    [Fact]
    [Trait("long", "simulation")]
    public async Task Each_batch_is_salvaged_once_however_often_the_recovery_is_interrupted()
    {
        var (interrupted, inParts) = (0, 0);
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var disk = new SimulatedDisk(random);
            var expected = await WithDamage(disk, truncatesAnother: seed % 2 == 0);
            for (var start = 0; start < 8; start++)
            {
                disk.LosePowerAfter(random.Next(80));
                try
                {
                    Open(disk);
                }
                catch (PowerLossException)
                {
                    interrupted++;
                }

                (random.Next(2) == 0 ? disk.Kill : (Action)disk.LosePower)();
            }

            Assert.NotNull(Open(disk).Find(Orders)!.FenceReason);
            var salvage = Salvage(disk);
            Assert.True(expected.SequenceEqual(salvage.SelectMany(file => file)), $"seed {seed}: {salvage.Count} files with {salvage.Sum(file => file.Length)} bytes, expected {expected.Length}");
            inParts += salvage.Count > 1 ? 1 : 0;
        }

        Assert.True(interrupted > 100 && inParts > 100, $"{interrupted} interrupted, {inParts} in parts");
    }

    [Fact]
    public async Task Salvaged_batches_are_flushed_together()
    {
        var disk = new SimulatedDisk(new Random(1));
        await WithDamage(disk, truncatesAnother: false);
        var flushes = 0;
        disk.WhileFlushing = path => flushes += path.Contains("salvage", StringComparison.Ordinal) ? 1 : 0;
        Open(disk);
        Assert.Equal(1, flushes);
    }

    [Fact]
    public async Task A_start_that_has_no_room_to_salvage_is_refused_and_loses_nothing()
    {
        for (var freeBytes = 0; freeBytes < 10_000; freeBytes += 1000)
        {
            var disk = new SimulatedDisk(new Random(freeBytes));
            var expected = await WithDamage(disk, truncatesAnother: false);
            disk.Capacity = disk.UsedBytes + freeBytes;
            Assert.Contains("Nothing is lost; make room and start again.", Assert.Throws<StorageFullException>(() => Open(disk)).Message, StringComparison.Ordinal);

            disk.LosePower();
            disk.Capacity = long.MaxValue;
            Assert.NotNull(Open(disk).Find(Orders)!.FenceReason);
            Assert.Equal(expected, Assert.Single(Salvage(disk)));
        }
    }

    /// <summary>A full disk has no room for the folder's new name, so its files are deleted where they are.</summary>
    [Fact]
    [Trait("long", "simulation")]
    public async Task A_start_goes_on_after_a_power_loss_while_a_salvaged_log_was_deleted_from_a_full_disk()
    {
        var (deleted, interrupted) = (0, 0);
        for (var seed = 0; seed < 300; seed++)
        {
            var disk = new SimulatedDisk(new Random(seed));
            await WithDamage(disk, truncatesAnother: false);
            var store = Open(disk);
            Assert.NotEmpty(Salvage(disk));
            disk.Capacity = disk.UsedBytes;
            disk.LosePowerAfter(seed % 15);
            try
            {
                await store.DeleteAsync(Orders);
                deleted++;
            }
            catch (PowerLossException)
            {
                interrupted++;
            }

            disk.LosePower();
            disk.Capacity = long.MaxValue;
            var failure = Xunit.Record.Exception(() => Open(disk));
            Assert.True(failure is null, $"seed {seed}: {failure}");
        }

        Assert.True(deleted > 20 && interrupted > 100, $"{deleted} deleted, {interrupted} interrupted");
    }

    /// <returns>The batches that only the journal has now, because the file of the log's segment was cut.</returns>
    private static async Task<byte[]> WithDamage(SimulatedDisk disk, bool truncatesAnother)
    {
        var store = Open(disk);
        var (orders, payments) = (await store.CreateAsync(Orders, "orders", LogConfig.Default), await store.CreateAsync(Payments, "payments", LogConfig.Default));
        Append(orders, 1);
        Append(payments, 1);
        Append(payments, 2);
        store.FlushOnce();
        store.CheckpointOnce();
        var lost = new List<byte>();
        for (byte i = 0; i < 10; i++)
        {
            lost.AddRange(Append(orders, i));
            store.FlushOnce();
        }

        if (truncatesAnother)
        {
            // The process ends when the journal has the truncation and a later batch, and no checkpoint has them yet.
            disk.WhileWaiting = path =>
            {
                if (!path.Contains("journal", StringComparison.Ordinal))
                {
                    lost.AddRange(Append(orders, 11));
                    store.FlushOnce();
                    disk.LosePowerAfter(0);
                }
            };
            await Assert.ThrowsAsync<PowerLossException>(() => payments.TruncateAsync(new Offset(1)).AsTask());
        }

        disk.Kill();
        using (var log = disk.Open($"{OrdersFolder}/00000000000000000000.log", FileOpenMode.Existing, FileAccessHint.Buffered))
        {
            log.Truncate(10);
            log.Flush();
        }

        return [.. lost];
    }

    private static List<byte[]> Salvage(SimulatedDisk disk)
    {
        var found = new List<byte[]>();
        foreach (var entry in disk.List(OrdersFolder).Where(entry => entry.Name.Contains("salvage", StringComparison.Ordinal)))
        {
            found.Add(AtomicFile.Read(disk, $"{OrdersFolder}/{entry.Name}"));
        }

        return found;
    }

    private static byte[] Append(IPartitionLog log, byte fill)
    {
        using var builder = new RecordBatchBuilder();
        builder.Append(1000, [fill], new byte[1000]);
        var bytes = builder.Build();
        RecordBatchHeader.TryRead(bytes, out var header);
        Assert.Equal(LogFault.None, log.Append(new ReadOnlySequence<byte>(bytes), header, log.EndOffset, new LeaderEpoch(1)).Fault);
        // As the log has it: with its base offset and leader epoch.
        var stored = new ArrayBufferWriter<byte>();
        using var records = log.Read(log.EndOffset - 1, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!;
        records.CopyTo(stored);
        return stored.WrittenSpan.ToArray();
    }

    private static LogStore Open(SimulatedDisk disk) => LogStore.Open(
        disk, new LogStoreOptions { DataDir = "/data", NewSecret = disk.NewSecret, Threads = false, MinFreeBytes = 0, JournalFileBytes = 1 << 16, JournalBytes = 1 << 18 }, _ => LogConfig.Default, TimeProvider.System,
        NullLogger.Instance);
}
