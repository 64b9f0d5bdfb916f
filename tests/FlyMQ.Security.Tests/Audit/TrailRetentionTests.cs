using FlyMQ.Base.Files;
using FlyMQ.Security.Audit;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Security.Tests.Audit;

public sealed class TrailRetentionTests : IDisposable
{
    private readonly TrailFolder _folder = new();
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2026, 3, 1, 12, 0, 0, TimeSpan.Zero));
    private readonly HeldRetention _disk = new();

    /// <summary>The trail has one archive, which has expired.</summary>
    public TrailRetentionTests()
    {
        _folder.Options = _folder.Options with { OnFailure = AuditFailureMode.Continue, RetentionDays = 1 };
        using var writer = _folder.Writer(_time);
        writer.Append(TrailFolder.Entries(_time, "old"));
        _time.Advance(TimeSpan.FromDays(1));
        writer.Append(TrailFolder.Entries(_time, "new"));
        _time.Advance(TimeSpan.FromDays(1) + TimeSpan.FromHours(1));
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task An_archive_stays_if_the_line_about_its_deletion_is_not_written()
    {
        var trail = Start();
        await _disk.Begun.Task;
        var stopped = trail.DisposeAsync();
        _disk.GoOn.SetResult();
        await stopped;
        Assert.Equal((null, 1), (_folder.Verify().Problem, _folder.Verify().FirstSeq));
    }

    [Fact]
    public async Task An_archive_is_deleted_after_the_line_about_its_deletion()
    {
        _disk.GoOn.SetResult();
        await using (Start())
        {
            await _disk.Deleted.Task;
        }

        Assert.Equal((null, 3), (_folder.Verify().Problem, _folder.Verify().FirstSeq));
    }

    private AuditTrail Start() => AuditTrail.Start(_disk, _folder.Options, nodeId: 1, _time, NullLogger.Instance, ChainHead.Start, _ => { });

    /// <summary>A disk on which retention waits for the test before it looks at the archives.</summary>
    private sealed class HeldRetention : ForwardedFiles
    {
        public TaskCompletionSource Begun { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource GoOn { get; } = new();

        public TaskCompletionSource Deleted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override IReadOnlyList<FolderEntry> List(string path)
        {
            if (Thread.CurrentThread.Name == "flymq-audit-archives")
            {
                Begun.TrySetResult();
                GoOn.Task.Wait();
            }

            return base.List(path);
        }

        public override void Delete(string path)
        {
            base.Delete(path);
            if (path.EndsWith(".log", StringComparison.Ordinal))
            {
                Deleted.TrySetResult();
            }
        }
    }
}
