using FlyMQ.Base.Files;
using FlyMQ.Base.Threads;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>
/// Whatever removes records does no file I/O under a lock that an acknowledgement needs. Each call to a file waits here until another thread has taken the log's gate, and has had a record acknowledged.
/// </summary>
public sealed class RemovalLockTests : IAsyncLifetime
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;
    private readonly WatchedFiles _files = new();
    private readonly Lock _producing = new();
    private LogStore _store = null!;
    private IPartitionLog _log = null!;
    private IPartitionLog _other = null!;
    private volatile string? _blocked;
    private volatile bool _hasRemovedRecords;

    public async ValueTask InitializeAsync()
    {
        _store = LogStore.Open(_files, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        _log = await _store.CreateAsync(Orders, "orders", LogConfig.Default);
        _other = await _store.CreateAsync(Orders with { Partition = 1 }, "orders", LogConfig.Default);
        for (var segment = 0; segment < 3; segment++)
        {
            _log.EndSegment();
            Produce(_log);
            Produce(_log);
        }

        _log.HighWatermark = _log.EndOffset;
        _log.TakeProducerSnapshot(_log.EndOffset, []);
        await _store.OnSettlerAsync(_store.CheckpointOnce);
    }

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public Task Retention_holds_up_no_acknowledgement() => WatchAsync(_log, nameof(IFiles.Delete), () => _store.OnSettlerAsync(() => _log.ApplyRetention()));

    [Fact]
    [Trait("long", "faults")]
    public Task A_deletion_of_records_holds_up_no_acknowledgement() => WatchAsync(_log, nameof(IFiles.Delete), async () =>
    {
        await _log.AdvanceStartOffsetAsync(new Offset(3));
        await _store.OnSettlerAsync(_store.CheckpointOnce);
    });

    // Nobody may append to a log that is being truncated or deleted.
    [Fact]
    [Trait("long", "faults")]
    public Task A_truncation_holds_up_no_acknowledgement() => WatchAsync(_other, nameof(IFile.Truncate), () => _log.TruncateAsync(new Offset(3)).AsTask());

    [Fact]
    public Task The_deletion_of_a_log_holds_up_no_acknowledgement() => WatchAsync(_other, nameof(IFiles.DeleteFolder), () => _store.DeleteAsync(Orders).AsTask());

    private async Task WatchAsync(IPartitionLog producedTo, string lastCall, Func<Task> remove)
    {
        // Not disposed: a thread may still be about to try it.
        var calls = new CountdownEvent(1);
        _files.Before = (call, path) =>
        {
            if (!calls.TryAddCount())
            {
                return;
            }

            try
            {
                Watch(producedTo, lastCall, call, path);
            }
            finally
            {
                calls.Signal();
            }
        };

        await remove();
        var isDone = SpinWait.SpinUntil(() => _hasRemovedRecords, 2 * Patience);
        _files.Before = (_, _) => { };
        // A call that is under way needs the lock below and the open store, and may hold a file that is read there.
        calls.Signal();
        calls.Wait();

        Assert.Null(_blocked);
        Assert.True(isDone);
        lock (_producing)
        {
            var (start, end) = ((int)producedTo.StartOffset.Value, (int)producedTo.EndOffset.Value);
            Assert.Equal(Enumerable.Range(start, end - start).Select(offset => (byte)offset), producedTo.ReadAll(producedTo.StartOffset).Select(batch => batch.Bytes[^10]));
        }
    }

    private void Watch(IPartitionLog producedTo, string lastCall, string call, string path)
    {
        // The acknowledgement itself writes the journal.
        if (_blocked is null && !path.StartsWith(Path.Combine(_folder, "journal"), StringComparison.Ordinal) && !OwnThread.Start(() => ReadAndProduce(producedTo), TaskScheduler.Default).Wait(Patience))
        {
            _blocked = $"{call} of {path}";
        }

        if (call == lastCall && (path.EndsWith(".log", StringComparison.Ordinal) || call == nameof(IFiles.DeleteFolder)))
        {
            _hasRemovedRecords = true;
        }
    }

    private void ReadAndProduce(IPartitionLog log)
    {
        // This takes the gate of the log that loses records, and no file.
        _ = _log.LatestEpoch;
        Produce(log);
    }

    private void Produce(IPartitionLog log)
    {
        lock (_producing)
        {
            log.Append(TestBatches.Batch(1, fill: (byte)log.EndOffset.Value), new LeaderEpoch(1));
            Assert.True(SpinWait.SpinUntil(() => log.FlushedOffset == log.EndOffset, 2 * Patience));
        }
    }
}
