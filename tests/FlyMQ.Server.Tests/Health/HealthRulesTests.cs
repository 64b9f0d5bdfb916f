using FlyMQ.Broker;
using FlyMQ.Observability.Health;
using FlyMQ.Observability.Metrics.Sections;
using static FlyMQ.Server.Tests.Health.Facts;

namespace FlyMQ.Server.Tests.Health;

public sealed class HealthRulesTests
{
    private const long Stuck = 60_000;

    private static readonly Case[] Cases =
    [
        new("well", Well, null, null, "healthy"),

        new("starting", Well with { Phase = HealthPhase.Starting, Recovering = false, Serving = null }, null, "starting", "unhealthy"),
        new("recovering", Well with { Phase = HealthPhase.Starting, Serving = null, RecoveryPercent = 40 }, null, "recovering", "unhealthy"),
        new("serving before the first look", Well with { Serving = null }, null, "starting", "unhealthy"),
        new("draining", Well with { Phase = HealthPhase.Draining }, null, "draining", "unhealthy"),
        new("failed", Well with { Phase = HealthPhase.Failed, FailureReason = "the log failed" }, "failed", "failed", "unhealthy"),

        new("a job has failed", Well with { Serving = Serving with { FailedJobs = ["canary"] } }, null, null, "degraded"),
        new("a job has failed before the drain", Well with { Phase = HealthPhase.Draining, Serving = Serving with { FailedJobs = ["canary"] } }, null, "draining", "unhealthy"),

        new("the disk is full", Well with { Serving = Serving with { StorageFull = true } }, null, null, "unhealthy"),
        new("the disk is full and hangs", Well with { Serving = Serving with { StorageFull = true }, Probe = new(2, 3000, null, Full: false) }, null, "storage_silent", "unhealthy"),
        new("the disk is full and there is no leader", Well with { Serving = Serving with { StorageFull = true, LeaderId = null } }, null, "no_leader", "unhealthy"),
        new("the probe finds no room", Well with { Probe = new(2, 0, "No room for 4096 bytes", Full: true) }, null, null, "unhealthy"),
        new("the probe cannot write", Well with { Probe = new(2, 0, "open: Read-only file system", Full: false) }, null, null, "unhealthy"),
        new("the disk is slow", Well with { Probe = new(1000, 0, null, Full: false) }, null, null, "degraded"),
        new("the disk is not slow yet", Well with { Probe = new(999, 0, null, Full: false) }, null, null, "healthy"),
        new("a write takes long", Well with { Probe = new(2, 2999, null, Full: false) }, null, null, "degraded"),
        new("a write does not come back", Well with { Probe = new(2, 3000, null, Full: false) }, null, "storage_silent", "unhealthy"),
        new("a write has not come back for an hour", Well with { Probe = new(2, 3_600_000, null, Full: false), Stalls = new(3_600_000, 3_600_000, 3_600_000) }, null, "storage_silent", "unhealthy"),

        new("the journal failed", Well with { Serving = Serving with { StoreFailure = "fdatasync: Input/output error" } }, "store_failed", "store_failed", "unhealthy"),
        new("the journal failed for want of room", Well with { Serving = Serving with { StoreFailure = "No room", StorageFull = true } }, null, null, "unhealthy"),
        new("the journal is stuck", Well with { Stalls = new(Stuck, 0, 0) }, "journal_stuck", "journal_stuck", "unhealthy"),
        new("the settler is stuck", Well with { Stalls = new(0, Stuck, 0) }, "settler_stuck", "settler_stuck", "unhealthy"),
        new("the metadata log is stuck", Well with { Stalls = new(0, 0, Stuck) }, "metadata_log_stuck", "metadata_log_stuck", "unhealthy"),
        new("nothing is stuck yet", Well with { Stalls = new(Stuck - 1, Stuck - 1, Stuck - 1) }, null, null, "healthy"),
        new("threads wait for a slow disk", Well with { Stalls = new(Stuck, Stuck, Stuck), Probe = new(1500, 0, null, Full: false) }, null, null, "degraded"),
        new("threads wait for a silent disk", Well with { Stalls = new(Stuck, Stuck, Stuck), Probe = new(2, Stuck, null, Full: false) }, null, "storage_silent", "unhealthy"),
        new("threads wait for a full disk", Well with { Stalls = new(Stuck, Stuck, 0), Serving = Serving with { StorageFull = true } }, null, null, "unhealthy"),
        new("threads wait, and no probe has told of the disk", Well with { Stalls = new(Stuck, Stuck, Stuck), Probe = ProbeFacts.None }, null, null, "healthy"),
        new("threads that ended with the drain", Well with { Phase = HealthPhase.Draining, Stalls = new(Stuck, Stuck, Stuck) }, null, "draining", "unhealthy"),

        new("the certificate is for another host", Well with { Serving = Serving with { MissingCertificateName = "It is for b." } }, null, null, "degraded"),
        new("the certificate has expired", Well with { Serving = Serving with { CertificateInvalidity = "It expired." } }, null, null, "degraded"),
        new("no leader", Well with { Serving = Serving with { LeaderId = null } }, null, "no_leader", "unhealthy"),
        new("fenced by the cluster", Well with { Serving = Serving with { Fenced = true } }, null, "fenced", "unhealthy"),
        new("a node catches up", InCluster(new(IsCatchingUp: true, 2, "orders-0", [])), null, "catching_up", "unhealthy"),
        new("a node is cut off", Well with { Serving = Serving with { Cluster = new(IsCatchingUp: false, 0, null, []), LeaderId = null, IsCutOff = true } }, null, "cut_off", "unhealthy"),
        new("a node is demoted", InCluster(new(IsCatchingUp: false, 2, "orders-0", []) { IsDemoted = true }), null, null, "degraded"),
        new("a node falls behind later", InCluster(new(IsCatchingUp: false, 2, "orders-0", [])), null, null, "degraded"),
        new("another node is away", InCluster(new(IsCatchingUp: false, 0, null, [3])), null, null, "degraded"),
        new("a node serves without a quorum", InCluster(new(IsCatchingUp: false, 0, null, []), leader: null), null, null, "unhealthy"),
        new("a node catches up without a quorum", InCluster(new(IsCatchingUp: true, 2, "orders-0", []), leader: null), null, "catching_up", "unhealthy"),
        new("one log damaged", Well with { Serving = Serving with { DamagedLogs = 1 } }, null, null, "degraded"),
        new("one log fenced", Well with { Serving = Serving with { FencedLogs = 1 } }, null, null, "degraded"),
        new("some groups cannot be loaded", Well with { Serving = Serving with { GroupShards = 50, FailedGroupShards = 49 } }, null, null, "unhealthy"),
        new("a feature has a problem", WithProblems(new FeatureProblem("mirror_failing", "A mirror fails.")), null, null, "degraded"),
        new("the offsets of groups nearly fill their memory", Well with { Serving = Serving with { NearlyFullGroupMemory = "offsets.memory_bytes" } }, null, null, "degraded"),
        new("a feature has a problem with groups", WithProblems(new FeatureProblem("queue_full", "A queue is full.") { IsOfGroups = true }), null, null, "degraded"),
        new("no group can be loaded", Well with { Serving = Serving with { GroupShards = 50, FailedGroupShards = 50 } }, null, "groups_unavailable", "unhealthy"),
        new("no group can be written to a full disk", Well with { Serving = Serving with { GroupShards = 50, FailedGroupShards = 50, StorageFull = true } }, null, null, "unhealthy"),

        new("memory is high", Well with { UsedMb = 1844 }, null, null, "degraded"),
        new("a request found no memory", Well with { Serving = Serving with { RefusedForMemory = true } }, null, null, "degraded"),
        new("memory is not high yet", Well with { UsedMb = 1843 }, null, null, "healthy"),
        new("memory is over its limit", Well with { UsedMb = 2049 }, null, null, "unhealthy"),
        new("no limit of memory is known", Well with { LimitMb = 0 }, null, null, "healthy"),
        new("all connections are taken", Well with { Serving = Serving with { Connections = 100 } }, null, "connections_at_limit", "unhealthy"),
        new("one address has taken all connections", Well with { Serving = Serving with { Connections = 100, CanAdmitNewAddress = true } }, null, null, "degraded"),
        new("one connection is left", Well with { Serving = Serving with { Connections = 99 } }, null, null, "healthy"),
        new("connections have taken their memory", Well with { Serving = Serving with { ConnectionsLackMemory = true } }, null, "connections_at_limit", "unhealthy"),

        new("the pool is starved", Well with { Pool = new(1000, 200, 12) }, null, null, "degraded"),
        new("the pool is late", Well with { Pool = new(999, 200, 12) }, null, null, "healthy"),

        new("the canary is slow", WithCanary(lastMs: 60_000, pendingMs: 14_999), null, null, "healthy"),
        new("the canary has failed once", WithCanary(lastMs: 2, pendingMs: 1000, "Produce got no answer."), null, null, "healthy"),
        new("the canary does not come back", WithCanary(lastMs: 2, pendingMs: 15_000, "Produce got\nno answer."), null, "canary_failed", "unhealthy"),
        new("the canary waits for a silent disk", WithCanary(lastMs: 2, pendingMs: 15_000) with { Probe = new(2, 3000, null, Full: false) }, null, "storage_silent", "unhealthy"),

        new("the monitor is stuck", Well, "monitor_stuck", "monitor_stuck", "unhealthy", 15_001),
        new("the monitor is late", Well, null, null, "healthy", 15_000),
    ];

    private static HealthFacts InCluster(ClusterFacts cluster, int? leader = 1) => Well with { Serving = Serving with { Cluster = cluster, LeaderId = leader } };

    private static HealthFacts WithProblems(params FeatureProblem[] problems) => Well with { Serving = Serving with { FeatureProblems = problems } };

    public static TheoryData<string> Names => [.. Cases.Select(c => c.Name)];

    [Fact]
    public void Each_check_shows_the_first_problem_of_its_features_that_is_not_minor()
    {
        var facts = WithProblems(
            new("queue_full", "A queue is full.") { IsOfGroups = true },
            new("retention_held", "Retention waits.") { IsMinor = true },
            new("mirror_failing", "A mirror fails."),
            new("later", "Another one."));
        var checks = Verdict(facts, 0).Body.Checks;
        Assert.Equal(("mirror_failing", "queue_full"), (checks.Logs.Reason, checks.Groups.Reason));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Facts_make_the_verdict(string name)
    {
        var @case = Cases.Single(c => c.Name == name);
        var verdict = Verdict(@case.Facts, @case.AgeMs);
        Assert.Equal(@case.Live, verdict.Live?.Reason);
        Assert.Equal(@case.Ready, verdict.Ready?.Reason);
        Assert.Equal(@case.Health, verdict.Body.Status);
        Assert.Equal(@case.Health != "unhealthy", verdict.Body.IsHealthy);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Reasons_are_codes_and_messages_are_one_sentence_on_one_line(string name)
    {
        var @case = Cases.Single(c => c.Name == name);
        var checks = Verdict(@case.Facts, @case.AgeMs).Body.Checks;
        HealthCheck[] all =
        [
            checks.Storage, checks.Cluster, checks.Memory, checks.Process, checks.Recovery, checks.Journal, checks.Settler, checks.Metadata, checks.Logs, checks.Groups, checks.Connections,
            checks.Threadpool, checks.Canary, checks.Security, checks.Listeners,
        ];
        Assert.Equal(typeof(HealthChecks).GetProperties().Length, all.Length);
        Assert.All(all, check =>
        {
            Assert.Equal(check.Status == "healthy", check.Reason is null);
            Assert.Equal(check.Reason is null, check.Message is null);
            Assert.Matches("^([a-z_]+)?$", check.Reason ?? "");
            Assert.DoesNotContain('\n', check.Message ?? "");
        });
        // The metrics page has a series for each of them.
        Assert.Equal(all, HealthSection.Checks.Select(c => c.Of(checks)).OrderBy(check => Array.IndexOf(all, check)));
        Assert.All(HealthSection.Checks, c => Assert.True(c.Of(checks).Reason is not { } reason || c.Reasons.Contains(reason), $"{c.Check} does not know {c.Of(checks).Reason}"));
    }

    [Fact]
    public void Hanging_disk_is_told_within_five_seconds()
    {
        // The disk may begin to hang right after a probe, and the monitor may have looked just before the limit.
        var limits = HealthLimits.Of(new HealthOptions());
        Assert.InRange(new HealthOptions().ProbeIntervalMs + limits.SilentDiskMs + limits.LookIntervalMs, 0, 5000);
    }

    [Fact]
    public void Message_names_the_limit_that_was_reached()
    {
        var full = Serving with { Connections = 100 };
        string Connections(ServingFacts serving) => Verdict(Well with { Serving = serving }).Body.Checks.Connections.Message!;
        Assert.Equal("100 connections are open and 100 are allowed (network.max_connections).", Connections(full));
        Assert.Equal("100 connections are open and 100 are allowed (the limit of open files, LimitNOFILE or ulimit -n).", Connections(full with { IsConnectionLimitOfFiles = true }));
        Assert.Equal("3 connections are open and leave no memory for another (network.connection_memory_bytes).", Connections(Serving with { ConnectionsLackMemory = true }));

        string Storage(ServingFacts serving) => Verdict(Well with { Serving = serving }).Body.Checks.Storage.Message!;
        Assert.StartsWith("The disk has too little room (storage.min_free_bytes)", Storage(Serving with { StorageFull = true }), StringComparison.Ordinal);
        Assert.StartsWith("The disk has no room left, or a quota", Storage(Serving with { StorageFull = true, StorageLacksRoom = true }), StringComparison.Ordinal);
    }

    [Fact]
    public void Recovery_message_has_the_progress_when_it_is_known()
    {
        var recovering = Well with { Phase = HealthPhase.Starting, Serving = null };
        Assert.Equal("recovering: The broker recovers its data: 40% of the journal is replayed.", Verdict(recovering with { RecoveryPercent = 40 }).Ready!.Line);
        Assert.Equal(
            "recovering: The broker recovers its data: 40% of the journal is replayed, about 12 s are left.",
            Verdict(recovering with { RecoveryPercent = 40, RecoverySecondsLeft = 12 }).Ready!.Line);
        Assert.Equal("recovering: The broker recovers its data.", Verdict(recovering with { RecoveryPercent = null }).Ready!.Line);
    }

    [Fact]
    public void Message_about_a_starved_thread_pool_has_its_numbers()
    {
        var pool = Verdict(Well with { Pool = new(3500, 200, 12) }).Body.Checks.Threadpool;
        Assert.Equal(("threadpool_starved", 200L, 12), (pool.Reason, pool.Queued, pool.Threads));
        Assert.Equal("An item of the thread pool has waited 3.5 s for a thread; 200 wait and 12 threads are busy.", pool.Message);
    }

    [Fact]
    public void Quoted_text_in_a_message_stays_on_one_line() =>
        Assert.Equal(
            "failed: The broker cannot go on and ends: first second",
            Verdict(Well with { Phase = HealthPhase.Failed, FailureReason = "first\r\nsecond\n" }).Live!.Line);

    [Fact]
    public void A_stall_is_counted_from_the_first_look_that_saw_work_at_that_place()
    {
        var watch = new StallWatch();
        Assert.Equal(0, watch.Look(5, hasWork: false, 1000));
        Assert.Equal(0, watch.Look(5, hasWork: false, 9000));
        // An append after a long rest is no stall.
        Assert.Equal(0, watch.Look(5, hasWork: false, 10_000));
        Assert.Equal(500, watch.Look(5, hasWork: true, 10_500));
        Assert.Equal(1000, watch.Look(5, hasWork: true, 11_000));
        Assert.Equal(0, watch.Look(6, hasWork: true, 11_500));
        Assert.Equal(700, watch.Look(6, hasWork: true, 12_200));
    }

    [Fact]
    public void A_process_that_was_stopped_for_an_hour_is_not_stuck()
    {
        var watch = new StallWatch();
        watch.Look(5, hasWork: true, 1000);
        Assert.InRange(watch.Look(5, hasWork: true, 3_601_000), 1, Limits.StuckAfterMs / 10);
    }

    private static HealthFacts WithCanary(int lastMs, int pendingMs, string? failure = null) =>
        Well with { Serving = Serving with { Canary = new(TimeSpan.FromMilliseconds(lastMs), TimeSpan.FromMilliseconds(pendingMs), failure) } };

    /// <param name="Live">The reason, or null for 200.</param>
    /// <param name="Ready">The reason, or null for 200.</param>
    private sealed record Case(string Name, HealthFacts Facts, string? Live, string? Ready, string Health, long AgeMs = 0);
}
