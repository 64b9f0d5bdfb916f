using System.Diagnostics;
using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Running;

/// <summary>Starts the broker, and kills it, stops it, and kills it while it recovers, until the time is over. An interrupt cancels whatever it waits for.</summary>
internal sealed class Chaos(BrokerUnderTest broker, SmallDisk? disk, Load load, LoadOptions options, Random random, CancellationToken interrupt) : IChaos
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    // Sizes of a journal's file and of the whole journal: small ones are written anew all the time.
    private static readonly (int File, int Journal)[] Journals = [(1 << 20, 2 << 20), (4 << 20, 16 << 20), (64 << 20, 256 << 20)];

    /// <returns>False when the broker does not start, which has then been reported.</returns>
    public async Task<bool> StartAsync()
    {
        Start();
        return await ReadyAsync();
    }

    /// <param name="fault">A task of the load that has failed, which ends the run.</param>
    /// <returns>Whether the broker runs at the end and it is worth to read the rest.</returns>
    public async Task<bool> DisturbAsync(Func<Task?> fault)
    {
        // The time counts once the load runs. On a slow machine, starting could take all of it.
        if (!await ProgressAsync(fault))
        {
            return false;
        }

        var end = DateTime.UtcNow + options.Duration;
        while (DateTime.UtcNow < end && load.Findings.Count < options.MaxFindings)
        {
            var life = TimeSpan.FromMilliseconds(random.Next(500, (int)options.LongestLife.TotalMilliseconds));
            var full = disk is null || random.Next(2) == 0 ? TimeSpan.MaxValue : life * random.NextDouble();
            for (var began = DateTime.UtcNow; DateTime.UtcNow < began + life && DateTime.UtcNow < end;)
            {
                if (DateTime.UtcNow - began > full)
                {
                    full = TimeSpan.MaxValue;
                    if (!await FillDiskAsync())
                    {
                        return false;
                    }
                }

                if (!await WatchAsync(fault))
                {
                    return false;
                }
            }

            if (!await (random.Next(4) == 0 ? StopAndStartAsync() : KillAndStartAsync()))
            {
                return false;
            }
        }

        return await ProgressAsync(fault);
    }

    public async Task<bool> KillAndStartAsync()
    {
        await broker.KillAsync();
        load.Tally.Kills++;
        while (random.Next(4) == 0)
        {
            Start();
            await Task.Delay(random.Next(1500), interrupt);
            await broker.KillAsync();
            load.Tally.Kills++;
            load.Tally.RecoveryKills++;
        }

        return await StartAsync();
    }

    /// <summary>Waits for 1,000 more verified records, and until the load has fenced its first zombie.</summary>
    /// <returns>False when the run is over.</returns>
    private async Task<bool> ProgressAsync(Func<Task?> fault)
    {
        var before = Interlocked.Read(ref load.Tally.Verified);
        var clock = Stopwatch.StartNew();
        while (load.Findings.Count < options.MaxFindings && await WatchAsync(fault))
        {
            var (records, zombies) = (Interlocked.Read(ref load.Tally.Verified) - before, Interlocked.Read(ref load.Tally.ZombiesFenced));
            if (records > 1000 && (zombies > 0 || options.Avoid.HasFlag(Avoid.Transactions)))
            {
                return true;
            }

            if (clock.Elapsed > Patience)
            {
                load.Report(Wrong.Unanswered, "a load that goes on", $"{records} new records and {zombies} fenced zombies after {Patience.TotalSeconds} s");
                break;
            }
        }

        return false;
    }

    /// <summary>Waits a moment, and throws the failure of a client.</summary>
    /// <returns>False when the broker has ended by itself.</returns>
    private async Task<bool> WatchAsync(Func<Task?> fault)
    {
        await Task.Delay(50, interrupt);
        await (fault() ?? Task.CompletedTask);
        if (!broker.HasEnded)
        {
            return true;
        }

        load.Report(Wrong.Process, "a broker that runs", $"one that ended by itself\n{broker.LogTail()}");
        return false;
    }

    /// <returns>False when the broker does not start on the full disk.</returns>
    private async Task<bool> FillDiskAsync()
    {
        load.Tally.FullDisks++;
        disk!.Fill();
        await Task.Delay(random.Next(100, 3000), interrupt);
        while (random.Next(2) == 0)
        {
            if (!await (random.Next(4) == 0 ? StopAndStartAsync() : KillAndStartAsync()))
            {
                return false;
            }

            await Task.Delay(random.Next(100, 1500), interrupt);
        }

        disk.MakeRoom();
        return true;
    }

    private async Task<bool> StopAndStartAsync()
    {
        if (await broker.StopAsync() is { } wrong)
        {
            load.Report(Wrong.Process, "a clean end", $"{wrong}\n{broker.LogTail()}");
        }

        load.Tally.Stops++;
        return await StartAsync();
    }

    private async Task<bool> ReadyAsync()
    {
        if (await broker.ReadyAsync(interrupt) is not { } wrong)
        {
            return true;
        }

        load.Report(Wrong.Process, "a broker that starts", $"{wrong}\n{broker.LogTail()}");
        return false;
    }

    private void Start()
    {
        options.BeforeStart(broker.Folder, broker.Life + 1);
        var (file, journal) = Journals[random.Next(disk is null ? Journals.Length : Journals.Length - 1)];
        broker.Start(disk?.Enter ?? [], options.SyncModes[random.Next(options.SyncModes.Count)], new Dictionary<string, string>
        {
            ["storage.journal_file_bytes"] = $"{file}",
            ["storage.journal_bytes"] = $"{journal}",
            ["storage.retention_check_interval_ms"] = "500",
            ["storage.min_free_bytes"] = random.Next(2) == 0 ? "0" : "16777216",
            // By default a full disk refuses all changes of topics, and the load would report that.
            ["audit.on_failure"] = disk is null ? "block" : "continue",
            ["groups.initial_rebalance_delay_ms"] = "0",
            ["transactions.topic_num_partitions"] = "6",
        });
    }
}
