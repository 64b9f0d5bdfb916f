using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

public sealed class TailRoomTests : IDisposable
{
    private const int Mebi = 1 << 20;

    private static readonly TopicIdPartition Orders = new(Guid.NewGuid(), 0);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_deletion_of_records_stops_waiting_when_the_journal_finds_no_room()
    {
        var files = new FullFolder("journal");
        await using var store = Open(files, tailBytes: 4 * Mebi, threads: true);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        Assert.Equal(LogFault.None, Append(log));
        await store.Journal.WhenFlushedAsync(store.Journal.AppendedSequence, waitsForRoom: true);
        files.IsFull = true;

        var deletion = log.AdvanceStartOffsetAsync(log.EndOffset).AsTask();
        files.Tells.SetResult();
        await deletion.WaitAsync(Patience, TestContext.Current.CancellationToken);
        Assert.Equal(log.EndOffset, log.StartOffset);
    }

    /// <summary>The health check asks for the restart of a failed store only when the disk is not full.</summary>
    [Fact]
    public async Task A_store_that_has_failed_sees_room_come_back()
    {
        var files = new FullFolder("none") { IsFull = true };
        await using var store = LogStore.Open(files, new LogStoreOptions { DataDir = _folder }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        store.Fail(new IOException(), "The disk has failed.");
        Assert.True(store.IsFull);

        files.IsFull = false;
        store.SettleSoon();
        Assert.True(SpinWait.SpinUntil(() => !store.IsFull, Patience));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task The_log_says_that_writes_are_accepted_again_only_if_the_store_has_not_failed(bool hasFailed)
    {
        var (files, lines) = (new FullFolder("none") { IsFull = true }, new LoggedLines(LogLevel.Information));
        await using var store = LogStore.Open(files, new LogStoreOptions { DataDir = _folder, Threads = false }, _ => LogConfig.Default, TimeProvider.System, lines);
        if (hasFailed)
        {
            store.Fail(new IOException(), "The disk has failed.");
        }

        files.IsFull = false;
        lines.Clear();
        store.WatchSpaceOnce();

        string[] accepted = [$"There is room again in {_folder}: produces are accepted.", $"There is room for groups again in {_folder}: commits of offsets are accepted."];
        Assert.Equal(hasFailed ? [] : accepted, lines);
    }

    /// <summary>They got no answer until there was room, and the broker could not stop meanwhile.</summary>
    [Theory]
    [InlineData("orders-0")]
    [InlineData("journal")]
    public async Task Producers_are_refused_while_the_tails_are_full_and_a_folder_has_no_room(string folder)
    {
        var files = new FullFolder(folder);
        await using var store = Open(files, tailBytes: 4 * Mebi, threads: true);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        files.IsFull = true;
        try
        {
            while (!store.TailsAreFull)
            {
                Assert.Equal(LogFault.None, Append(log));
            }

            // The producer waits before the store knows that the disk is full.
            Assert.NotEqual(TimeSpan.Zero, store.PauseBefore(Mebi));
            var waiting = store.WaitForRoomAsync(CancellationToken.None).AsTask();
            files.Tells.SetResult();
            await waiting.WaitAsync(Patience, TestContext.Current.CancellationToken);
            Assert.Equal(LogFault.StorageFull, Append(log));
            Assert.Equal(TimeSpan.Zero, store.PauseBefore(Mebi));
        }
        finally
        {
            files.IsFull = false;
            files.Tells.TrySetResult();
        }

        Assert.True(SpinWait.SpinUntil(() => log.TailStartOffset == log.EndOffset && !store.LacksRoom, Patience));
        Assert.Equal(LogFault.None, Append(log));
        Assert.All(log.ReadAll(Offset.Zero), batch => Assert.Equal(batch.Header.BaseOffset.Value, batch.Bytes[1000]));
    }

    /// <summary>The journal kept the large chunk to fill its end. It filled the tails by itself, so no producer ever came to do that.</summary>
    [Fact]
    public async Task The_tails_have_room_again_after_a_batch_that_is_larger_than_their_limit()
    {
        await using var store = Open(OsFiles.Instance, tailBytes: 4 * Mebi, threads: false);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        log.Append(TestBatches.Batch(1, valueBytes: 5 * Mebi), new LeaderEpoch(1));
        Assert.True(store.TailsAreFull);

        store.FlushOnce();
        store.SettleOnce();

        Assert.False(store.TailsAreFull);
    }

    [Theory]
    [InlineData(1, 17, 32)]
    [InlineData(192, 25, 40)]
    [InlineData(10_000, 33, 48)]
    public void The_settler_is_woken_and_then_hurried_before_producers_wait(int logs, int wokenAtMebi, int hurriedAtMebi)
    {
        var chunks = new ChunkPool(Mebi, maxKeptBytes: 0);
        var room = new TailRoom(chunks, 64 * Mebi);
        room.NoteUnsettled(logs);
        var rented = new List<Chunk>();

        Assert.Equal((wokenAtMebi, hurriedAtMebi, 65), (RentUntil(() => room.IsFilling), RentUntil(() => room.Pressure == 1), RentUntil(() => room.IsTaken)));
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

    [Theory]
    [InlineData(64, 16)]
    [InlineData(16, 8)]
    [InlineData(4, 4)]
    public void Producers_wait_earlier_while_memory_is_low_and_the_settler_is_hurried_before(int limitMebi, int loweredMebi)
    {
        var chunks = new ChunkPool(Mebi, maxKeptBytes: 0);
        var room = new TailRoom(chunks, limitMebi * Mebi) { LimitNow = limit => limit / 4, MinLimitBytes = 8 * Mebi };
        room.NoteUnsettled(10_000);
        var rented = Enumerable.Range(0, loweredMebi).Select(_ => chunks.Rent(1)).ToList();

        Assert.Equal((false, 1.0), (room.IsTaken, room.Pressure));
        rented.Add(chunks.Rent(1));
        Assert.True(room.IsTaken);
        rented.ForEach(chunk => chunk.Release());
    }

    [Theory]
    [InlineData(48, 1024, 0)]
    [InlineData(52, 64, 1.25)]
    [InlineData(52, 256, 5)]
    [InlineData(56, 64, 5)]
    [InlineData(64, 64, 20)]
    [InlineData(64, 3, 0)]
    [InlineData(80, 100_000, 40)]
    public void In_the_last_quarter_producers_pause_by_what_they_send(int tailMebi, int requestKibi, double pauseMs)
    {
        var chunks = new ChunkPool(Mebi, maxKeptBytes: 0);
        var room = new TailRoom(chunks, 64 * Mebi);
        var rented = Enumerable.Range(0, tailMebi).Select(_ => chunks.Rent(1)).ToList();

        Assert.Equal(pauseMs, room.PauseBefore(requestKibi << 10).TotalMilliseconds);
        rented.ForEach(chunk => chunk.Release());
    }

    [Fact]
    public async Task Producers_that_are_woken_together_stop_soon_after_the_limit()
    {
        const int limit = 16, producers = 200;
        var chunks = new ChunkPool(Mebi, maxKeptBytes: 0);
        var room = new TailRoom(chunks, limit * Mebi);
        var rented = new System.Collections.Concurrent.ConcurrentQueue<Chunk>(Enumerable.Range(0, limit + 1).Select(_ => chunks.Rent(1)));
        var waits = 0;
        var all = Task.WhenAll(Enumerable.Range(0, producers).Select(async _ =>
        {
            await room.WaitAsync(() => Interlocked.Increment(ref waits), CancellationToken.None).ConfigureAwait(false);
            rented.Enqueue(chunks.Rent(1));
        }));

        Release();
        // Each producer has either appended or begun a second wait.
        while (Volatile.Read(ref waits) + rented.Count < (2 * producers) + limit)
        {
            await Task.Delay(1, TestContext.Current.CancellationToken);
        }

        // Threads may look at the same moment.
        Assert.InRange(rented.Count, limit + 1, limit + 5 + ThreadPool.ThreadCount);
        while (!all.IsCompleted || !rented.IsEmpty)
        {
            Release();
            await Task.Yield();
        }

        void Release()
        {
            if (rented.TryDequeue(out var chunk))
            {
                chunk.Release();
            }
        }
    }

    private static LogFault Append(IPartitionLog log) => log.Append(TestBatches.Batch(1, valueBytes: Mebi / 2, fill: (byte)log.EndOffset.Value), new LeaderEpoch(1)).Fault;

    private LogStore Open(IFiles files, int tailBytes, bool threads) => LogStore.Open(
        files, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, TailMemoryBytes = tailBytes, Threads = threads }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);

    private sealed class FullFolder(string name) : ForwardedFiles
    {
        private volatile bool _isFull;

        public bool IsFull
        {
            get => _isFull;
            set => _isFull = value;
        }

        /// <summary>Writes to the full folder fail only after this.</summary>
        public TaskCompletionSource Tells { get; } = new();

        public override long FreeBytes(string path) => IsFull ? 0 : long.MaxValue;

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
            Path.GetFileName(Path.GetDirectoryName(path)) == name ? new FullFile(this, base.Open(path, mode, hint)) : base.Open(path, mode, hint);

        private sealed class FullFile(FullFolder folder, IFile file) : ForwardedFile(file)
        {
            public override void Write(ReadOnlySpan<byte> source, long position)
            {
                RequireRoom();
                base.Write(source, position);
            }

            public override void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
            {
                RequireRoom();
                base.Write(sources, position);
            }

            private void RequireRoom()
            {
                if (folder.IsFull)
                {
                    folder.Tells.Task.Wait();
                    throw new StorageFullException("No room.");
                }
            }
        }
    }
}
