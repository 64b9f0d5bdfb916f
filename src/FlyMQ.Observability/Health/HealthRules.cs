using System.Globalization;

namespace FlyMQ.Observability.Health;

/// <summary>
/// The verdict: facts in, answers out. <c>/live</c> fails only where a restart would help, so neither for a full disk nor for a slow one;
/// <c>/ready</c> fails only for what a client cannot do anywhere on this broker, and never for a full disk (decision 0018); <c>/health</c> says everything.
/// </summary>
internal static class HealthRules
{
    /// <param name="ageMs">How old the facts are.</param>
    public static HealthVerdict Judge(HealthFacts facts, long ageMs, HealthLimits limits)
    {
        var process = ProcessProblem(facts, ageMs, limits);
        var jobs = JobsProblem(facts);
        var recovery = RecoveryProblem(facts);
        var storage = StorageProblem(facts, limits);
        var cluster = ClusterProblem(facts);
        var memory = MemoryProblem(facts, limits);
        var journal = JournalProblem(facts, limits);
        var settler = StuckProblem(facts, facts.Stalls.SettlerMs, "settler_stuck", "The settler has moved nothing", limits);
        var metadata = StuckProblem(facts, facts.Stalls.MetadataMs, "metadata_log_stuck", "The metadata log has applied nothing", limits);
        var logs = LogsProblem(facts);
        var groups = GroupsProblem(facts);
        var connections = ConnectionsProblem(facts);
        var pool = PoolProblem(facts, limits);
        var canary = CanaryProblem(facts, limits);
        var security = SecurityProblem(facts);
        var listeners = facts.Serving?.Cluster?.Listeners;
        Problem?[] all = [process ?? jobs, recovery, journal, settler, metadata, storage, cluster, memory, logs, groups, connections, pool, canary, security, listeners];

        var helpedByRestart = facts.Phase == HealthPhase.Failed || ageMs > limits.StaleAfterMs ? process : HelpedByRestart(journal, facts) ?? settler ?? metadata;
        var unready = process ?? recovery ?? HelpedByRestart(journal, facts) ?? settler ?? metadata ?? SilentDiskProblem(facts, limits) ?? UnreadyInCluster(cluster, facts)
            ?? OfAllGroups(groups, facts) ?? (connections is { Severe: true } ? connections : null) ?? canary;
        return new HealthVerdict(
            helpedByRestart,
            unready,
            new HealthBody(
                StatusOf(all),
                new HealthChecks(
                    new StorageCheck(storage, facts.Probe.LatencyMs),
                    new ClusterCheck(cluster, facts.Serving?.LeaderId is { } leader ? string.Create(CultureInfo.InvariantCulture, $"node-{leader}") : null),
                    new MemoryCheck(memory, facts.UsedMb, facts.LimitMb),
                    new HealthCheck(process ?? jobs),
                    new RecoveryCheck(recovery, recovery is null ? null : facts.RecoveryPercent, recovery is null ? null : facts.RecoverySecondsLeft),
                    new HealthCheck(journal),
                    new HealthCheck(settler),
                    new HealthCheck(metadata),
                    new LogsCheck(logs, facts.Serving?.FencedLogs ?? 0),
                    new HealthCheck(groups),
                    new ConnectionsCheck(connections, facts.Serving?.Connections ?? 0, facts.Serving?.ConnectionLimit ?? 0),
                    new ThreadPoolCheck(pool, facts.Pool),
                    new CanaryCheck(canary, facts.Serving?.Canary?.Last is { } last ? (long)Math.Round(last.TotalMilliseconds) : null),
                    // Somebody has decided on the open listeners, so they are no problem, but nobody should have to guess them.
                    new SecurityCheck(security, facts.Serving?.Anonymous ?? []),
                    new HealthCheck(listeners)),
                UptimeText.Of(facts.Uptime),
                facts.Version)) { Problems = all.OfType<Problem>() };
    }

    private static string StatusOf(Problem?[] problems) =>
        HealthBody.StatusOf(Array.Find(problems, p => p is { Severe: true }) ?? Array.Find(problems, p => p is not null));

    private static Problem? ProcessProblem(HealthFacts facts, long ageMs, HealthLimits limits) => facts switch
    {
        _ when ageMs > limits.StaleAfterMs => new Problem("monitor_stuck", $"The health monitor has not looked for {Seconds(ageMs)}."),
        { Phase: HealthPhase.Failed } => new Problem("failed", $"The broker cannot go on and ends: {OneLine(facts.FailureReason ?? "unknown reason")}"),
        { Phase: HealthPhase.Draining } => new Problem("draining", "The broker was told to stop: it answers what is in flight and takes nothing new."),
        { Phase: HealthPhase.Starting, Recovering: false } => new Problem("starting", OneLine(facts.WaitsFor ?? "The broker starts.")),
        _ => null,
    };

    private static Problem? JobsProblem(HealthFacts facts) => facts.Serving is { FailedJobs: [_, ..] failed }
        ? new Problem("job_failed", OneLine($"Work in the background has failed ({string.Join("; ", failed)}); the broker's log says why."), Severe: false)
        : null;

    private static Problem? RecoveryProblem(HealthFacts facts) => facts switch
    {
        not { Phase: HealthPhase.Starting, Recovering: true } => null,
        { RecoveryPercent: { } percent, RecoverySecondsLeft: { } left } => new Problem(
            "recovering", string.Create(CultureInfo.InvariantCulture, $"The broker recovers its data: {percent}% of the journal is replayed, about {left} s are left.")),
        { RecoveryPercent: { } percent } => new Problem(
            "recovering", string.Create(CultureInfo.InvariantCulture, $"The broker recovers its data: {percent}% of the journal is replayed.")),
        _ => new Problem("recovering", "The broker recovers its data."),
    };

    private static Problem? StorageProblem(HealthFacts facts, HealthLimits limits) => facts switch
    {
        { Serving.StorageLacksRoom: true } => new Problem("storage_full", "The disk has no room left, or a quota is used up: produces are refused until there is some."),
        { Serving.StorageFull: true } => new Problem("storage_full", "The disk has too little room (storage.min_free_bytes), or too few inodes: produces are refused until there is more."),
        { Probe.Full: true } => new Problem("storage_full", $"The data folder cannot be written for want of room: {OneLine(facts.Probe.Error ?? "")}"),
        { Probe.Error: { } error } => new Problem("storage_failed", $"The data folder cannot be written: {OneLine(error)}"),
        _ when SilentDiskProblem(facts, limits) is { } silent => silent,
        _ when IsDiskSlow(facts, limits) => new Problem(
            "storage_slow", $"A small write to the data folder took {Seconds(Math.Max(facts.Probe.PendingMs, facts.Probe.LatencyMs ?? 0))}.", Severe: false),
        _ => null,
    };

    private static Problem? SilentDiskProblem(HealthFacts facts, HealthLimits limits) => facts.Probe.PendingMs >= limits.SilentDiskMs
        ? new Problem("storage_silent", $"A small write to the data folder has taken {Seconds(facts.Probe.PendingMs)} and is not done.")
        : null;

    private static Problem? ClusterProblem(HealthFacts facts) => facts.Serving switch
    {
        null => facts.Phase is HealthPhase.Starting or HealthPhase.Serving ? new Problem("starting", OneLine(facts.WaitsFor ?? "The metadata is not loaded yet.")) : null,
        { LeaderId: null, IsCutOff: true } => new Problem("no_leader", "This node knows no leader of the metadata quorum, and hears too few replicas to serve its partitions."),
        { LeaderId: null } => new Problem("no_leader", "The metadata quorum has no leader."),
        { } serving when NodeProblem(serving) is { } problem => problem,
        { Cluster.IsDemoted: true } => new Problem("demoted", "This node's disk is far slower than the others'. It leads and is in sync only where it is needed.", Severe: false),
        { Cluster: { Behind: > 0 } cluster } serving => new Problem("replicas_behind", BehindText(cluster) + (serving.StorageFull ? " Its disk is full." : ""), Severe: false),
        { Cluster.NodesAway: [_, ..] away } => new Problem("nodes_away", $"These nodes are fenced or shut down: {string.Join(", ", away)}.", Severe: false),
        _ => null,
    };

    private static Problem? NodeProblem(ServingFacts serving) => serving switch
    {
        { Fenced: true } => new Problem("fenced", "The cluster has fenced this broker."),
        { IsCutOff: true } => new Problem("cut_off", "This node gets no metadata, and hears too few replicas to serve its partitions."),
        { Cluster: { IsCatchingUp: true } cluster } => new Problem("catching_up", $"{BehindText(cluster)} It has not caught up since its start."),
        _ => null,
    };

    private static string BehindText(ClusterFacts cluster) =>
        string.Create(CultureInfo.InvariantCulture, $"This node is not in sync in {cluster.Behind} partition(s), such as {cluster.Example}.");

    // Partitions are served without a leader of the quorum, and an election would otherwise take all nodes off the network at once.
    private static Problem? UnreadyInCluster(Problem? cluster, HealthFacts facts) => facts.Serving is { Cluster: not null } serving ? NodeProblem(serving) : cluster;

    public static bool IsMemoryHigh(HealthFacts facts, HealthLimits limits) => facts.LimitMb > 0 && facts.UsedMb * 100 >= facts.LimitMb * limits.HighMemoryPercent;

    /// <summary>A peak is over, and has left a heap that is mostly empty. A busy broker keeps it: compacting stops every thread, and the memory would be taken again at once.</summary>
    public static bool IsMuchSpare(HealthFacts facts, HealthLimits limits) =>
        !facts.Collects && facts.SpareMb >= limits.MuchSpareMb && facts.SpareMb >= facts.HeapMb && facts.HeapMb <= limits.QuicklyCompactedMb;

    private static Problem? MemoryProblem(HealthFacts facts, HealthLimits limits) =>
        IsMemoryHigh(facts, limits)
            ? new Problem(
                "memory_high", string.Create(CultureInfo.InvariantCulture, $"{facts.UsedMb} of {facts.LimitMb} MiB are resident."), Severe: facts.UsedMb > facts.LimitMb)
            : facts.Serving is { RefusedForMemory: true }
                ? new Problem("memory_short", "A request found no memory in the last minute; the broker's log or the client's error says which.", Severe: false)
                : null;

    private static Problem? JournalProblem(HealthFacts facts, HealthLimits limits) =>
        facts.Serving?.StoreFailure is { } failure && facts.Phase == HealthPhase.Serving
            ? new Problem("store_failed", OneLine(failure))
            : StuckProblem(facts, facts.Stalls.JournalMs, "journal_stuck", "The journal's thread has flushed nothing", limits);

    // While the disk is full, a restart would not let a failed store write again.
    private static Problem? HelpedByRestart(Problem? journal, HealthFacts facts) =>
        facts.Serving is { StoreFailure: not null, StorageFull: true } ? null : journal;

    // Requests that write wait for a slow disk. They would wait after a restart as well, so it is no reason for one.
    private static Problem? StuckProblem(HealthFacts facts, long stalledMs, string reason, string what, HealthLimits limits) =>
        facts.Phase == HealthPhase.Serving && stalledMs >= limits.StuckAfterMs && DiskAnswers(facts, limits)
            ? new Problem(reason, $"{what} for {Seconds(stalledMs)} although there is work and the disk answers.")
            : null;

    private static bool DiskAnswers(HealthFacts facts, HealthLimits limits) =>
        facts.Probe is { LatencyMs: not null, Error: null } && !IsDiskSlow(facts, limits) && facts.Serving is not { StorageFull: true };

    private static bool IsDiskSlow(HealthFacts facts, HealthLimits limits) =>
        facts.Probe.PendingMs >= limits.SlowDiskMs || facts.Probe.LatencyMs >= limits.SlowDiskMs;

    private static Problem? LogsProblem(HealthFacts facts) => facts.Serving switch
    {
        { FencedLogs: 1, FencedNames: var names } => new Problem("logs_fenced", $"1 partition log takes no more writes ({string.Join(", ", names)}); the broker's log says why.", Severe: false),
        { FencedLogs: > 1 and var fenced, FencedNames: var names } => new Problem(
            "logs_fenced", string.Create(CultureInfo.InvariantCulture, $"{fenced} partition logs take no more writes, among them {string.Join(", ", names)}; the broker's log says why."), Severe: false),
        { DamagedLogs: > 0 and var damaged } => new Problem(
            "logs_damaged", string.Create(CultureInfo.InvariantCulture, $"Partition logs with a missing or damaged file: {damaged}. The broker's log says which."), Severe: false),
        var serving => ProblemOfFeatures(serving, isOfGroups: false),
    };

    private static Problem? GroupsProblem(HealthFacts facts) => facts.Serving switch
    {
        { FailedGroupShards: > 0 and var failed } => new Problem(
            "groups_unavailable",
            string.Create(CultureInfo.InvariantCulture, $"The groups of {failed} partition(s) of __consumer_offsets cannot be loaded or written; the broker's log says why.")),
        { FailedTransactionShards: > 0 and var failed } => new Problem(
            "groups_unavailable",
            string.Create(CultureInfo.InvariantCulture, $"The transactional ids of {failed} partition(s) of __transaction_state cannot be loaded or written; the broker's log says why.")),
        { NearlyFullGroupMemory: { } key } => new Problem(
            "group_memory_high", $"Groups take over 90 % of {key}. At the limit new groups are refused. Delete groups that are not needed, or raise that setting.", Severe: false),
        var serving => ProblemOfFeatures(serving, isOfGroups: true),
    };

    private static Problem? ProblemOfFeatures(ServingFacts? serving, bool isOfGroups) =>
        serving?.FeatureProblems.Where(p => p.IsOfGroups == isOfGroups).MinBy(p => p.IsMinor) is { } first ? new Problem(first.Reason, first.Message, Severe: false) : null;

    // While one partition of __consumer_offsets works, its groups need the broker. A full disk may be why none does.
    private static Problem? OfAllGroups(Problem? groups, HealthFacts facts) =>
        groups is { Severe: true } && facts.Serving is { StorageFull: false, FailedGroupShards: > 0 } serving && serving.FailedGroupShards >= serving.GroupShards ? groups : null;

    private static Problem? ConnectionsProblem(HealthFacts facts) => ConnectionLimitProblem(facts) switch
    {
        { } full when facts.Serving!.CanAdmitNewAddress => full with { Message = $"{full.Message} Addresses with few connections can still connect.", Severe = false },
        var problem => problem,
    };

    private static Problem? ConnectionLimitProblem(HealthFacts facts) => facts.Serving switch
    {
        { } serving when serving.Connections >= serving.ConnectionLimit => new Problem(
            "connections_at_limit",
            string.Create(CultureInfo.InvariantCulture, $"{serving.Connections} connections are open and {serving.ConnectionLimit} are allowed ({(serving.IsConnectionLimitOfFiles ? "the limit of open files, LimitNOFILE or ulimit -n" : "network.max_connections")}).")),
        { ConnectionsLackMemory: true } serving => new Problem(
            "connections_at_limit", string.Create(CultureInfo.InvariantCulture, $"{serving.Connections} connections are open and leave no memory for another (network.connection_memory_bytes).")),
        _ => null,
    };

    private static Problem? PoolProblem(HealthFacts facts, HealthLimits limits) => facts.Pool.WaitedMs >= limits.StarvedPoolMs
        ? new Problem(
            "threadpool_starved",
            string.Create(
                CultureInfo.InvariantCulture,
                $"An item of the thread pool has waited {Seconds(facts.Pool.WaitedMs)} for a thread; {facts.Pool.Queued} wait and {facts.Pool.Threads} threads are busy."),
            Severe: false)
        : null;

    // The canary itself leaves out the time that it waits for room on the disk.
    private static Problem? CanaryProblem(HealthFacts facts, HealthLimits limits) =>
        facts is { Phase: HealthPhase.Serving, Serving.Canary: { } canary } && canary.Pending.TotalMilliseconds >= limits.CanaryTimeoutMs
            ? new Problem("canary_failed", OneLine($"The broker has tried for {Seconds((long)canary.Pending.TotalMilliseconds)} to write a record to itself and read it back. {canary.Failure}"))
            : null;

    private static Problem? SecurityProblem(HealthFacts facts) => facts.Serving switch
    {
        { CertificateInvalidity: { } invalidity } => new Problem("certificate_invalid", OneLine(invalidity), Severe: false),
        { MissingCertificateName: { } missing } => new Problem("certificate_name_missing", OneLine(missing), Severe: false),
        { ForeignCertificates: { } warning } => new Problem("machine_authorities", warning, Severe: false),
        _ => null,
    };

    private static string Seconds(long ms) => string.Create(CultureInfo.InvariantCulture, $"{ms / 1000.0:0.#} s");

    private static string OneLine(string text) => text.ReplaceLineEndings(" ").Trim();
}
