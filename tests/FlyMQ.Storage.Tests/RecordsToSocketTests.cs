using System.Buffers;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Segments;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>Records that the system sends straight from their files.</summary>
public sealed class RecordsToSocketTests : IDisposable
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    [Trait("needs", "linux")]
    public async Task Files_are_sent_as_far_as_the_socket_has_room_and_the_tail_is_copied()
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = 2_000_000 });
        for (var i = 0; i < 600; i++)
        {
            log.Append(TestBatches.Batch(1, valueBytes: 20_000 + i, fill: (byte)i), new LeaderEpoch(3));
            if (i < 590)
            {
                store.FlushOnce();
                store.SettleOnce();
            }
        }

        store.FlushOnce();
        var expected = log.ReadAll(Offset.Zero).SelectMany(b => b.Bytes).ToArray();
        var (server, client) = Connected();
        using (server)
        using (client)
        using (var records = log.Read(Offset.Zero, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!)
        {
            Assert.Equal(expected.Length, records.Length);
            var received = new byte[expected.Length];
            int sent = 0, arrived = 0, copied = 0;
            while (sent < expected.Length)
            {
                var now = records.IsInFile ? records.SendTo(server.SafeHandle, sent, expected.Length - sent) : 0;
                if (now == 0)
                {
                    var rest = new ArrayBufferWriter<byte>();
                    records.CopyTo(rest, sent, Math.Min(10_000, expected.Length - sent));
                    for (now = 0; now < rest.WrittenCount;)
                    {
                        arrived += Receive(client, received.AsSpan(arrived));
                        now += server.Send(rest.WrittenSpan[now..], SocketFlags.None, out _);
                    }

                    copied += now;
                }

                sent += now;
            }

            server.Shutdown(SocketShutdown.Send);
            client.Blocking = true;
            while (client.Receive(received.AsSpan(arrived)) is > 0 and var last)
            {
                arrived += last;
            }

            Assert.True(expected.AsSpan().SequenceEqual(received), "Other bytes than were written.");
            Assert.InRange(copied, 1, expected.Length / 2);
        }
    }

    // The answer waits in its socket while the broker is killed, and the next start may cut the segment back to the checkpoint that is on disk.
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [Trait("needs", "linux")]
    public async Task Records_in_a_socket_keep_their_bytes_when_the_next_start_cuts_their_file(bool isCheckpointUnderWay, bool isItOnDisk)
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Settle(store, log, valueBytes: 5000);
        store.CheckpointOnce();
        var file = Assert.Single(Directory.GetFiles(_folder, "0*.log", SearchOption.AllDirectories));
        var cut = new FileInfo(file).Length;
        Settle(store, log, valueBytes: 10_000);
        if (isCheckpointUnderWay)
        {
            Assert.True(store.BeginCheckpointOnce());
            cut = isItOnDisk ? new FileInfo(file).Length : cut;
        }

        Settle(store, log, valueBytes: 15_000);
        var expected = File.ReadAllBytes(file);
        var (server, client) = Connected();
        using (server)
        using (client)
        using (var records = log.Read(Offset.Zero, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!)
        {
            var sent = records.SendTo(server.SafeHandle, 0, records.Length);
            var rest = new ArrayBufferWriter<byte>();
            records.CopyTo(rest, sent, records.Length - sent);
            (server.Blocking, client.Blocking) = (true, true);
            var sending = server.SendAsync(rest.WrittenMemory);
            using (var cutFile = new FileStream(file, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
            {
                cutFile.SetLength(cut);
            }

            var received = new byte[expected.Length];
            await new NetworkStream(client).ReadExactlyAsync(received);
            await sending;
            Assert.Equal(expected, received);
            Assert.NotEqual(0, sent);
        }
    }

    [Fact]
    [Trait("needs", "linux")]
    public async Task Only_the_group_of_pages_behind_the_checkpoint_has_to_be_copied()
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Settle(store, log, valueBytes: 5000);
        store.CheckpointOnce();
        var cut = (int)log.SizeInBytes;
        while (log.SizeInBytes < CrashCut.LargestFolioBytes + 100)
        {
            Settle(store, log, valueBytes: 500_000);
        }

        var (server, client) = Connected();
        using (server)
        using (client)
        using (var records = log.Read(Offset.Zero, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!)
        {
            int[] positions = [cut - 10, cut, (int)CrashCut.LargestFolioBytes - 1, (int)CrashCut.LargestFolioBytes];
            Assert.Equal([10, 0, 0, 100], positions.Select(position => records.SendTo(server.SafeHandle, position, 100)));

            store.CheckpointOnce();
            Assert.Equal([100, 100, 100, 100], positions.Select(position => records.SendTo(server.SafeHandle, position, 100)));
        }
    }

    [Fact]
    [Trait("needs", "linux")]
    public async Task Records_behind_a_truncation_are_copied_until_the_next_checkpoint()
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Settle(store, log, valueBytes: 5000);
        var cut = (int)log.SizeInBytes;
        Settle(store, log, valueBytes: 10_000);
        store.CheckpointOnce();
        await log.TruncateAsync(new Offset(1));
        Settle(store, log, valueBytes: 15_000);

        var (server, client) = Connected();
        using (server)
        using (client)
        using (var records = log.Read(Offset.Zero, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!)
        {
            int[] positions = [cut - 10, cut];
            Assert.Equal([10, 0], positions.Select(position => records.SendTo(server.SafeHandle, position, 100)));

            store.CheckpointOnce();
            Assert.Equal([100, 100], positions.Select(position => records.SendTo(server.SafeHandle, position, 100)));
        }
    }

    // The transport closes a socket as soon as its client has gone, also in the middle of an answer.
    [Fact]
    [Trait("needs", "linux")]
    public async Task A_closed_socket_takes_nothing()
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Settle(store, log, valueBytes: 5000);
        store.CheckpointOnce();
        using var records = log.Read(Offset.Zero, log.EndOffset, int.MaxValue, atLeastOneBatch: true).Records!;
        var (server, client) = Connected();
        var socket = server.SafeHandle;
        using (server)
        using (client)
        {
            Assert.Equal(100, records.SendTo(socket, 0, 100));
        }

        Assert.Equal(0, records.SendTo(socket, 100, 100));
    }

    [Fact]
    [Trait("needs", "linux")]
    public async Task Kept_batches_in_a_socket_outlive_their_topic_and_are_freed_once_the_client_has_them()
    {
        Assert.SkipUnless(OsFiles.Instance.CanFreeRanges(_folder) && ((IFiles)OsFiles.Instance).SparesSentBytes, "Kept batches are not sent from their files here.");
        var options = new LogStoreOptions
        {
            DataDir = _folder, Threads = false, MinFreeBytes = 0, JournalFileBytes = 8 << 20, HasKeptFormat = () => true, Keeping = new() { MinBytesPerSecond = 0, KeepsFirstFile = true },
        };
        await using var store = LogStore.Open(OsFiles.Instance, options, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        var (log, other) = (await store.CreateAsync(Orders, "orders", LogConfig.Default), await store.CreateAsync(new(Guid.NewGuid(), 0), "other", LogConfig.Default));
        for (var round = 0; round < 250; round++)
        {
            other.Append(TestBatches.Batch(1, valueBytes: round == 0 ? 10 : 40_000, fill: (byte)'B'), new LeaderEpoch(3));
            Settle(store, log, valueBytes: round % 3 == 0 ? 100 : 40_000);
        }

        store.CheckpointOnce();
        var first = Directory.GetFiles(_folder, "*.kept", SearchOption.AllDirectories).Order(StringComparer.Ordinal).First();
        // A reader of the whole file gets large folios, where the kernel has them.
        var before = File.ReadAllBytes(first).AsSpan().Count((byte)'A');
        var (server, client) = Connected();
        using (server)
        using (client)
        {
            var expected = new ArrayBufferWriter<byte>();
            int sent;
            using (var records = log.Read(new Offset(100), log.EndOffset, 1 << 20, atLeastOneBatch: true).Records!)
            {
                records.CopyTo(expected);
                sent = records.SendTo(server.SafeHandle, 7, 200_000);
            }

            await store.DeleteAsync(Orders);
            store.CollectOnce();
            var received = new byte[sent];
            client.Blocking = true;
            new NetworkStream(client).ReadExactly(received);

            Assert.InRange(sent, 90_000, 200_000);
            Assert.Equal(expected.WrittenSpan.Slice(7, sent), received);
        }

        // The kernel may free a packet a moment after it is read.
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        for (var isSpared = true; isSpared; await Task.Delay(10, patience.Token))
        {
            store.CollectOnce();
            isSpared = File.ReadAllBytes(first).AsSpan().IndexOf(Enumerable.Repeat((byte)'A', 30_000).ToArray()) >= 0;
        }

        Assert.InRange(before, 2 << 20, 8 << 20);
    }

    private static void Settle(LogStore store, IPartitionLog log, int valueBytes)
    {
        log.Append(TestBatches.Batch(1, valueBytes: valueBytes, fill: (byte)'A'), new LeaderEpoch(3));
        store.FlushOnce();
        store.SettleOnce();
    }

    private LogStore Open() => LogStore.Open(
        OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0, JournalFileBytes = 8 << 20, ChunkBytes = 64 << 10 }, _ => LogConfig.Default, TimeProvider.System,
        NullLogger.Instance);

    private static int Receive(Socket client, Span<byte> buffer)
    {
        var received = client.Receive(buffer, SocketFlags.None, out var error);
        return error == SocketError.Success ? received : 0;
    }

    private static (Socket Server, Socket Client) Connected()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        client.Connect(listener.LocalEndPoint!);
        var server = listener.Accept();
        (server.Blocking, client.Blocking) = (false, false);
        return (server, client);
    }
}
