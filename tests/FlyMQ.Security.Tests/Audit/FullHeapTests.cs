using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Security.Tests.Audit;

/// <summary>The trail's writer finds the heap full for a moment. That used to stop the trail, and with it all administrative changes, until the next start.</summary>
public sealed class FullHeapTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private readonly TrailFolder _folder = new();
    private readonly LoggedLines _warnings = new();
    private int _isFull;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public Task Lines_that_were_written_and_not_flushed_are_written_again() => WritesEachLineOnceAsync(new HeldFlushes(_ => Allocate()), signed: _ => { });

    [Fact]
    public Task Lines_that_were_flushed_are_not_written_again() => WritesEachLineOnceAsync(OsFiles.Instance, signed: _ => Allocate());

    private async Task WritesEachLineOnceAsync(IFiles files, Action<ChainHead> signed)
    {
        await using (var trail = AuditTrail.Start(files, _folder.Options with { CheckpointLines = 1 }, nodeId: 1, TimeProvider.System, _warnings, ChainHead.Start, signed))
        {
            Assert.Null(await trail.RecordOnDiskAsync(TrailFolder.Event("before")));
            Volatile.Write(ref _isFull, 1);
            await trail.RecordOnDiskAsync(TrailFolder.Event("meanwhile"));
            Assert.True(SpinWait.SpinUntil(() => trail.FailedWrites > 0 && trail.Refusal is null, Patience), trail.Refusal);
            Assert.Null(await trail.RecordOnDiskAsync(TrailFolder.Event("after")));
        }

        Assert.Contains("The broker is out of memory.", Assert.Single(_warnings), StringComparison.Ordinal);
        var events = _folder.Lines().Where(line => !line.Contains(AuditType.TrailCheckpoint.Name, StringComparison.Ordinal));
        Assert.Equal(["Topic:before", "Topic:meanwhile", "Topic:after"], events.Select(line => line.Split("\"resource\":\"")[1].Split('"')[0]));
        Assert.Null(_folder.Verify().Problem);
    }

    private void Allocate()
    {
        if (Interlocked.Exchange(ref _isFull, 0) == 1)
        {
            throw new InsufficientMemoryException();
        }
    }
}
