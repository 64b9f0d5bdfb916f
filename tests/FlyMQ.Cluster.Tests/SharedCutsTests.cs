using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Records;
using FlyMQ.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Cluster.Tests;

/// <summary>A store with its threads, whose settler is busy while a change of leader asks for many cuts.</summary>
public sealed class SharedCutsTests : ILogListener, IDisposable
{
    private const int Logs = 60;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-cuts-").FullName;
    private readonly TaskCompletionSource _settlerIsBusy = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ManualResetEventSlim _goOn = new();
    private int _checkpoints;

    public void Dispose()
    {
        _goOn.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Cuts_that_wait_together_share_a_checkpoint_and_each_log_ends_where_it_was_cut()
    {
        var ids = Enumerable.Range(0, Logs).Select(SimulatedCluster.IdOf).ToList();
        await using (var store = Open())
        {
            foreach (var log in await store.CreateAsync("orders", ids, LogConfig.Default))
            {
                Array.ForEach([0, 1, 2], _ => Append(log));
            }

            await store.CloseCleanlyAsync(CancellationToken.None);
        }

        await using (var store = Open())
        {
            var empty = await store.CreateAsync(SimulatedCluster.IdOf(Logs), "orders", LogConfig.Default);
            empty.Listener = this;
            var skip = empty.SkipToAsync(new Offset(7)).AsTask();
            await _settlerIsBusy.Task.WaitAsync(Patience);

            var cuts = ids.ConvertAll(id => store.Find(id)!.TruncateAsync(new Offset(id.Partition % 3)).AsTask());
            var areNoted = SpinWait.SpinUntil(() => store.Progress is var now && now.Flushed == now.Appended, Patience);
            _goOn.Set();
            await Task.WhenAll([skip, .. cuts]).WaitAsync(Patience);

            Assert.True(areNoted);
            // Each reaches the settler through the thread pool, so some may come late.
            Assert.InRange(_checkpoints, 2, Logs / 2);
        }

        await using var again = Open();
        Assert.All(ids, id =>
            Assert.Equal((id.Partition % 3, null), ((int)again.Find(id)!.EndOffset.Value, again.Find(id)!.FenceReason))
        );
        Assert.Equal(new Offset(7), again.Find(SimulatedCluster.IdOf(Logs))!.StartOffset);
    }

    // Each checkpoint begins with this question.
    ProducerSnapshot? ILogListener.TakeInlineSnapshot(int maxEntries)
    {
        Interlocked.Increment(ref _checkpoints);
        _settlerIsBusy.TrySetResult();
        _goOn.Wait(Patience);
        return null;
    }

    void ILogListener.OnFlushed(Offset flushed) { }

    void ILogListener.OnFenced(string reason) { }

    void ILogListener.OnStartOffsetAdvanced(Offset startOffset) { }

    private static void Append(IPartitionLog log)
    {
        using var builder = new RecordBatchBuilder();
        var batch = builder.Append(1000, null, new byte[10]).Build();
        RecordBatchHeader.TryRead(batch, out var header);
        Assert.Equal(
            LogFault.None,
            log.Append(new ReadOnlySequence<byte>(batch), header, log.EndOffset, new LeaderEpoch(1)).Fault
        );
    }

    private LogStore Open() =>
        LogStore.Open(
            OsFiles.Instance,
            new LogStoreOptions
            {
                DataDir = _folder,
                MinFreeBytes = 0,
                JournalFileBytes = 1 << 20,
            },
            _ => LogConfig.Default,
            TimeProvider.System,
            NullLogger.Instance
        );
}
