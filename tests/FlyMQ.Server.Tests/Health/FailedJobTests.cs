using FlyMQ.Base.Files;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Server.Tests.Options;
using FlyMQ.TestKit.Disks;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Server.Tests.Health;

public sealed class FailedJobTests
{
    [Fact]
    public async Task The_log_and_the_health_check_name_a_job_that_has_failed_and_the_broker_stays_ready()
    {
        using var folder = new TempFolder();
        using var log = new LogLines();
        await using var broker = await BrokerHost.StartAsync(
            Loading.Accepted(
                null,
                ("data_dir", folder.Path),
                ("listeners", "clients=127.0.0.1:0"),
                ("metadata.listen", "127.0.0.1:0"),
                ("observability.metrics.enabled", "false"),
                ("admin.enabled", "false")
            ),
            log,
            new LogLevels(LogLevel.None),
            new BrokerWatch(TimeProvider.System),
            Assert.Fail,
            TimeProvider.System,
            new DefectiveFiles(),
            CancellationToken.None
        );

        await Until.TrueAsync(() => Task.FromResult(broker.Look().FailedJobs.Count > 0), "the failure");

        var verdict = Facts.Verdict(Facts.Well with { Serving = broker.Look() });
        var process = verdict.Body.Checks.Process;
        Assert.Equal(
            (
                "degraded",
                "job_failed",
                "Work in the background has failed (saving of the time); the broker's log says why."
            ),
            (process.Status, process.Reason, process.Message)
        );
        Assert.Equal((null, null), (verdict.Live, verdict.Ready));
        Assert.Contains(
            "The job \"saving of the time\" has failed. The broker goes on without it; a restart brings it back: A defect.",
            log.All
        );
    }

    private sealed class DefectiveFiles : ForwardedFiles
    {
        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
            Path.GetFileName(path) == LastTimeFile.Name && mode == FileOpenMode.OpenOrCreate
                ? throw new NotSupportedException("A defect.")
                : base.Open(path, mode, hint);
    }
}
