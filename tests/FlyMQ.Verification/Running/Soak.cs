using System.Diagnostics;
using System.Globalization;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Running;

/// <summary>A run for people to watch: progress every ten seconds, a table at the end.</summary>
internal static class Soak
{
    private static readonly TimeSpan BetweenLines = TimeSpan.FromSeconds(10);

    /// <param name="options">The load.</param>
    /// <param name="output">Gets the progress and the table.</param>
    /// <param name="interrupt">Ends the run early, with a table of what was verified so far.</param>
    /// <returns>0 when nothing was wrong.</returns>
    public static async Task<int> RunAsync(LoadOptions options, TextWriter output, CancellationToken interrupt)
    {
        await output.WriteLineAsync(Invariant($"seed {options.Seed}, {options.Duration.TotalSeconds:0} s, sync {string.Join(' ', options.SyncModes)}"));
        var clock = Stopwatch.StartNew();
        await using var load = new Load(options, finding => output.WriteLine($"WRONG {finding}"));
        var running = load.RunAsync(interrupt);
        while (await Task.WhenAny(running, Task.Delay(BetweenLines)) != running)
        {
            await output.WriteLineAsync(Progress(load, clock.Elapsed));
        }

        await running;
        if (interrupt.IsCancellationRequested)
        {
            await output.WriteLineAsync("interrupted: records that nobody has read yet are not verified");
        }

        await output.WriteLineAsync(Progress(load, clock.Elapsed));
        await output.WriteLineAsync(Table(load));
        await output.WriteAsync(load.Pauses.ToString());
        if (load.Findings.Count == 0)
        {
            return 0;
        }

        await output.WriteLineAsync(Invariant($"data and broker.log are kept in {load.Folder}; again with --seed {options.Seed}"));
        return 1;
    }

    private static string Progress(Load load, TimeSpan elapsed) => load.Cluster is { } cluster
        ? Invariant($"{elapsed:hh\\:mm\\:ss}  acknowledged {load.Tally.Acknowledged:#,0}  verified {load.Tally.Verified:#,0}  wrong {load.Findings.Count}  {cluster.Situation}")
        : Progress(load.Tally, elapsed, load.Findings.Count);

    private static string Progress(Tally tally, TimeSpan elapsed, int wrong) => Invariant(
        $"{elapsed:hh\\:mm\\:ss}  acknowledged {Millions(tally.Acknowledged)}  verified {Millions(tally.Verified)}  read again {Millions(tally.ReadAgain)}  kills {tally.Kills}  stops {tally.Stops}  topics {tally.TopicsCreated}  connections {tally.Connections}  wrong {wrong}");

    public static string Table(Load load)
    {
        var (tally, findings) = (load.Tally, load.Findings);
        (string, long)[] faults = load.Cluster is { } cluster
            ?
            [
                ("records equal on three replicas", tally.Compared), ("acks=1 records gone with a leader", tally.LostWithLeader), ("new leader epochs", tally.LeaderChanges),
                ("faults", cluster.Faults.Sum()), .. Enum.GetValues<Fault>().Select(f => ($"  {f}", cluster.Faults[(int)f])),
            ]
            : [("kills", tally.Kills), ("of these during recovery", tally.RecoveryKills), ("stops", tally.Stops), ("full disks", tally.FullDisks)];
        List<(string What, long Count)> rows =
        [
            ("records acknowledged", tally.Acknowledged), ("records verified", tally.Verified), ("records read again", tally.ReadAgain),
            ("records deleted", tally.RecordsDeleted), ("lookups by time", tally.TimeLookups),
            ("offsets committed by groups", tally.Commits),
            ("transactions verified", tally.TransactionsVerified), ("transactions aborted", tally.TransactionsAborted),
            ("transactions timed out", tally.TransactionsTimedOut), ("zombies fenced", tally.ZombiesFenced),
            ("topics created", tally.TopicsCreated), ("connections", tally.Connections),
            .. faults, ("wrong", findings.Count),
            .. findings.Counts.Select(c => ($"  {c.Key}", (long)c.Value)),
        ];
        return string.Join('\n', rows.Select(r => Invariant($"  {r.What,-36}{r.Count,14:#,0}")));
    }

    private static string Millions(long records) => Invariant($"{records / 1e6:0.0} M");

    private static string Invariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
