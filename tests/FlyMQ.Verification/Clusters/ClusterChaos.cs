using System.Diagnostics;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Verification.Faults;
using FlyMQ.Verification.Measuring;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Clusters;

/// <summary>
/// Makes one fault after the other, and holds the cluster to replacing leaders and to healing without help. A fault may
/// follow before the last one has healed. Damage stands alone, because the cluster survives one damaged node at a time.
/// <see cref="LoadOptions.Steps"/> can use the public methods in place of the faults.
/// </summary>
internal sealed class ClusterChaos(
    ClusterUnderTest cluster,
    Load load,
    LoadOptions options,
    Random random,
    CancellationToken interrupt
) : IChaos
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    private readonly HashSet<int> _running = [];
    private readonly Dictionary<int, Task> _routes = [];
    private Func<Task?> _failedClient = () => null;
    private bool _isHealed;

    private PauseWatch? _pauses;

    private bool IsScripted => options.Faults is not null;

    public Task<bool> StartAsync() =>
        TryAsync(async () =>
        {
            await cluster.PrepareAsync();
            StartAll();
            await HealAsync();
        });

    public Task<bool> DisturbAsync(Func<Task?> fault) =>
        TryAsync(async () =>
        {
            _failedClient = fault;
            await ProgressAsync();
            await using var features = options.Features?.Invoke(new(load, this));
            await (features?.StartAsync() ?? Task.CompletedTask);
            await using var pauses = _pauses = options.MeasuresPauses ? new PauseWatch(cluster, load, this) : null;
            await (pauses?.StartAsync() ?? Task.CompletedTask);
            await (options.Steps?.Invoke(load, this) ?? Task.CompletedTask);
            var clock = Stopwatch.StartNew();
            foreach (var next in options.Faults ?? AllKinds().TakeWhile(_ => clock.Elapsed < options.Duration))
            {
                var isDamage = next == Fault.Wipe || DamageFaults.Kinds.Contains(next);
                // A node that is still starting may end with any code after SIGTERM.
                if (isDamage || next == Fault.Stop || PartialFaults.Kinds.Contains(next))
                {
                    await HealAsync();
                }

                await MakeAsync(next);
                if (isDamage || IsScripted || random.Next(4) > 0)
                {
                    await HealAsync();
                    await ProgressAsync();
                }

                await HoldAsync(0, IsScripted ? 1000 : 3000 + (40 * options.RestMs));
                await (pauses?.EndFaultAsync() ?? Task.CompletedTask);
            }

            await HealAsync();
            await (pauses?.VerifyAsync() ?? Task.CompletedTask);
            await (features?.VerifyAsync() ?? Task.CompletedTask);
        });

    public Task<bool> KillAndStartAsync() =>
        TryAsync(async () =>
        {
            cluster.Note("all killed for the last reading");
            await KillAllAsync();
            await HealAsync();
        });

    /// <summary>Stops all nodes, and compares their files.</summary>
    public async Task StopAndCompareAsync()
    {
        cluster.Note("all stopped for the comparison");
        if ((await Task.WhenAll(cluster.Members.Select(StopAsync))).All(isClean => isClean))
        {
            ReplicaComparison.Compare(cluster, load.Topics, load.Context);
        }
    }

    private static async Task<bool> TryAsync(Func<Task> steps)
    {
        try
        {
            await steps();
            return true;
        }
        catch (RunIsOverException)
        {
            return false;
        }
    }

    private static string? FirstPartition(
        MetadataResponse told,
        Func<MetadataResponse.MetadataResponsePartition, bool> isWrong
    ) =>
        (
            from topic in told.Topics
            from partition in topic.Partitions
            where isWrong(partition)
            select $"{topic.Name}-{partition.PartitionIndex} with leader {partition.LeaderId} "
                + $"and ISR {string.Join(',', partition.IsrNodes)}"
        ).FirstOrDefault();

    /// <summary>Each kind once in any order, again and again.</summary>
    private IEnumerable<Fault> AllKinds()
    {
        Fault[] kinds = [.. (options.Kinds ?? Enum.GetValues<Fault>()).Where(IsPossible)];
        while (kinds.Length > 0)
        {
            random.Shuffle(kinds);
            foreach (var kind in kinds)
            {
                yield return kind;
            }
        }
    }

    private bool IsPossible(Fault fault) =>
        fault is not (Fault.FullDisk or Fault.HungDisk or Fault.SlowDisk) || options.DiskMegabytes > 0;

    private async Task MakeAsync(Fault fault)
    {
        // Every node leads partitions. One of them also leads the quorum.
        var takesController = random.Next(2) == 0 || (IsScripted && fault == Fault.Kill);
        var (any, controller) = (load.AnyNode(random), cluster.Routes.Controller);
        var node = takesController && ClusterUnderTest.Ids.Contains(controller) ? controller : any;
        // Some faults are over before the others have noticed.
        var lasts = (random.Next(3) > 0 || IsScripted) && _isHealed;
        _pauses?.BeginFault(_isHealed ? fault : null);
        _isHealed = false;
        cluster.Faults[(int)fault]++;
        cluster.Note(fault == Fault.KillAll ? $"{fault}" : $"{fault} of node {node}, controller {controller}");
        switch (fault)
        {
            case Fault.Kill or Fault.Stop or Fault.Wipe:
                await RestartAsync(node, fault, lasts);
                break;
            case Fault.Pause:
                cluster[node].Pause();
                await (lasts ? FailoverAsync(node) : Task.CompletedTask);
                await (lasts ? FlowAsync() : Task.CompletedTask);
                await HoldAsync(100, 4000);
                cluster[node].Resume();
                break;
            case Fault.FullDisk:
                await FillDiskAsync(node);
                break;
            case Fault.KillAll:
                await KillAllAsync();
                break;
            case var _ when PartialFaults.Kinds.Contains(fault):
                await using (await PartialFaults.BeginAsync(cluster, fault, node, random))
                {
                    await HoldAsync(7000, 12_000);
                    // The load may need more than such links carry.
                    await (fault == Fault.SlowLinks ? Task.CompletedTask : FlowAsync());
                }

                break;
            case var _ when DamageFaults.Kinds.Contains(fault):
                await new DamageFaults(cluster, load, this, random).MakeAsync(fault, node);
                break;
            default:
                await CutAsync(node, fault, lasts);
                break;
        }

        _pauses?.EndCause();
        cluster.Note($"after {fault}{(fault == Fault.KillAll ? "" : $" of node {node}")}");
    }

    private async Task RestartAsync(int node, Fault fault, bool lasts)
    {
        await (fault == Fault.Stop ? StopAsync(node) : KillAsync(node));
        if (fault == Fault.Wipe)
        {
            Directory.Delete(cluster.DataOf(node), recursive: true);
        }

        if (lasts)
        {
            await FailoverAsync(node);
            await ProgressAsync();
        }

        Start(node);
        if (!IsScripted && random.Next(4) == 0)
        {
            // While it recovers or copies.
            await HoldAsync(500, 5000);
            cluster.Faults[(int)Fault.Kill]++;
            cluster.Note($"{Fault.Kill} of the starting node {node}");
            await RestartAsync(node, Fault.Kill, lasts: false);
        }
    }

    private async Task CutAsync(int node, Fault fault, bool lasts)
    {
        var others = cluster.OthersThan(node).ToList();
        var peers = fault is Fault.CutPair or Fault.CutPairOneWay ? [others[random.Next(others.Count)]] : others;
        var isOneWay = fault is Fault.CutPairOneWay or Fault.CutOffOneWay;
        var isOutward = random.Next(2) == 0;
        List<(int From, int To)> ways =
        [
            .. peers.Where(_ => !isOneWay || isOutward).Select(peer => (node, peer)),
            .. peers.Where(_ => !isOneWay || !isOutward).Select(peer => (peer, node)),
        ];
        foreach (var (from, to) in ways)
        {
            await cluster.Network!.CutAsync(from, to, port: null);
        }

        var cuts = string.Join(' ', ways.Select(way => $"{way.From}>{way.To}"));
        cluster.Note($"{fault} {cuts}");
        if (lasts && peers.Count > 1)
        {
            await FailoverAsync(node);
            await HoldAsync(100, 4000);
        }
        else
        {
            // A follower leaves the ISR after ten seconds.
            await HoldAsync(500, lasts ? 16_000 : 3000);
        }

        await (lasts ? FlowAsync() : Task.CompletedTask);
        await cluster.Network!.MendAsync();
    }

    private Task FlowAsync() => _pauses?.RequireFlowAsync() ?? Task.CompletedTask;

    private async Task FillDiskAsync(int node)
    {
        var disk = cluster.DiskOf(node)!;
        disk.Fill();
        await HoldAsync(1000, 8000);
        if (random.Next(3) == 0)
        {
            cluster.Faults[(int)Fault.Kill]++;
            cluster.Note($"{Fault.Kill} of node {node} on its full disk");
            await RestartAsync(node, Fault.Kill, lasts: false);
            await HoldAsync(1000, 8000);
        }

        disk.MakeRoom();
    }

    /// <param name="meanwhile">Is done while all nodes are down.</param>
    public async Task KillAllAsync(Func<Task>? meanwhile = null)
    {
        _isHealed = false;
        await cluster.KillAllAsync();
        await (meanwhile?.Invoke() ?? Task.CompletedTask);
        StartAll();
    }

    private void StartAll() => cluster.Members.ToList().ForEach(Start);

    public void Start(int node)
    {
        cluster.Start(node, random);
        _running.Add(node);
        if (!_routes.ContainsKey(node))
        {
            _routes[node] = cluster.Routes.FollowAsync(node);
        }
    }

    public Task KillAsync(int node)
    {
        _running.Remove(node);
        return cluster[node].KillAsync();
    }

    public async Task<bool> StopAsync(int node)
    {
        _running.Remove(node);
        if (await cluster[node].StopAsync() is not { } wrong)
        {
            return true;
        }

        load.Report(Wrong.Process, $"a clean end of node {node}", $"{wrong}\n{cluster[node].LogTail()}");
        return false;
    }

    public async Task HealAsync()
    {
        var leaders = Told(cluster.Members, Unserved);
        var replicas = Told(cluster.Members, told =>
            Unserved(told) ?? FirstPartition(told, p => p.IsrNodes.Count < Copies(p))
        );
        await UntilAsync("leaders for all partitions", leaders);
        await WithinAsync(Patience + Probation.LongestAfter(cluster.Faults.Sum()), "full ISRs", replicas);
        _isHealed = true;
        cluster.NoteHealed();

        string? Unserved(MetadataResponse told) =>
            told.Brokers.Count < cluster.Members.Count ? $"only {told.Brokers.Count} brokers"
            : load.Topics.Present.FirstOrDefault(t => !t.IsGone && !told.Topics.Exists(o => o.TopicId == t.Id))
                is { } missing
                ? $"no topic {missing.Name}"
            : FirstPartition(told, p => p.LeaderId < 0);

        int Copies(MetadataResponse.MetadataResponsePartition partition) =>
            options.BeginsAlone ? partition.ReplicaNodes.Count : ClusterUnderTest.Size;
    }

    public async Task FailoverAsync(int node)
    {
        await UntilToldAsync([.. cluster.OthersThan(node)], $"other leaders than node {node}", told =>
            FirstPartition(told, p => p.LeaderId < 0 || p.LeaderId == node)
        );
        cluster.Note($"node {node} is replaced");
    }

    /// <summary>Waits until a node that was started serves. Its replicas may still be behind.</summary>
    public Task UntilBackAsync(int node) =>
        UntilToldAsync(cluster.Members, $"node {node} to be back", told =>
            told.Brokers.Exists(broker => broker.NodeId == node) ? null : "that it is away"
        );

    public Task ProgressAsync()
    {
        var before = Interlocked.Read(ref load.Tally.Verified);
        return UntilAsync("new records", () =>
            Interlocked.Read(ref load.Tally.Verified) - before is < 1000 and var few ? $"only {few}" : null
        );
    }

    private Task UntilToldAsync(IReadOnlyList<int> nodes, string wanted, Func<MetadataResponse, string?> flaw) =>
        UntilAsync(wanted, Told(nodes, flaw));

    /// <summary>Looks for a flaw in what the nodes tell from now on.</summary>
    private Func<string?> Told(IReadOnlyList<int> nodes, Func<MetadataResponse, string?> flaw)
    {
        var since = Stopwatch.GetTimestamp();
        return () => nodes.Select(FlawAt).FirstOrDefault(found => found is not null);

        string? FlawAt(int node) =>
            (cluster.Routes.ToldBy(node, since) is { } told ? flaw(told) : "no answer") is { } found
                ? $"{found} at node {node}"
                : null;
    }

    /// <param name="flaw">Null once all is as wanted.</param>
    public Task UntilAsync(string wanted, Func<string?> flaw) => WithinAsync(Patience, wanted, flaw);

    private async Task WithinAsync(TimeSpan limit, string wanted, Func<string?> flaw)
    {
        for (var clock = Stopwatch.StartNew(); flaw() is { } found; await WatchAsync())
        {
            if (clock.Elapsed > limit)
            {
                load.Report(Wrong.Unhealed, wanted, $"{found} after {limit.TotalSeconds} s");
                throw new RunIsOverException();
            }
        }
    }

    /// <summary>Ends the run with a finding, unless a step has done what it should.</summary>
    public void Require(bool isMet, string wanted, string found)
    {
        if (!isMet)
        {
            load.Report(Wrong.Step, wanted, found);
            throw new RunIsOverException();
        }
    }

    public async Task HoldAsync(int leastMs, int mostMs)
    {
        var (clock, ms) = (Stopwatch.StartNew(), random.Next(leastMs, mostMs));
        while (clock.ElapsedMilliseconds < ms)
        {
            await WatchAsync();
        }
    }

    /// <summary>Waits a moment, and ends the run if it cannot go on.</summary>
    private async Task WatchAsync()
    {
        await Task.Delay(100, interrupt);
        await (_failedClient() ?? _routes.Values.FirstOrDefault(task => task.IsFaulted) ?? Task.CompletedTask);
        var ended = _running.Where(node => cluster[node].HasEnded).ToList();
        foreach (var node in ended)
        {
            load.Report(Wrong.Process, $"node {node} to run", $"that it ended by itself\n{cluster[node].LogTail()}");
        }

        if (ended.Count > 0 || load.Findings.Count >= options.MaxFindings)
        {
            throw new RunIsOverException();
        }
    }

    /// <summary>The reason has been reported.</summary>
    private sealed class RunIsOverException : Exception;
}
