using System.CommandLine;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Features;
using FlyMQ.Verification.Measuring;
using FlyMQ.Verification.Running;
using FlyMQ.Verification.Tests;

// "soak SECONDS" runs the load for as long as one likes; anything else is for the tests' runner.
if (args is not ["soak", ..])
{
    if (args is [.. var forRunner, PrivateNetwork.OuterOption, var machines])
    {
        (FaultScene.Interrupt, args) = (PrivateNetwork.Arrive(machines, CancellationToken.None), forRunner);
    }

    return await Xunit.Runner.InProc.SystemConsole.ConsoleRunner.Run(args);
}

var seconds = new Argument<int>("seconds") { Description = "How long the broker is disturbed" };
var seed = new Option<int>("--seed") { DefaultValueFactory = _ => Random.Shared.Next(1_000_000), Description = "Repeats the choices of a run" };
var sync = new Option<string[]>("--sync") { DefaultValueFactory = _ => ["commit", "interval", "none"], Description = "Values of storage.sync; one is chosen at each start" };
var cluster = new Option<bool>("--cluster") { Description = "Three nodes, each with a network namespace and a disk in memory (needs root)" };
var faults = new Option<Fault[]>("--faults") { AllowMultipleArgumentsPerToken = true, Description = "In a cluster: only these kinds of fault" };
var busy = new Option<bool>("--busy") { Description = "In a cluster: no faults, but clients that never rest and a busy loop for each core. Counts fencings and elections" };
var everything = new Option<bool>("--everything") { Description = "In a cluster: tiering to MinIO, compaction, all kinds of group, schemas and a mirror too, on nodes of 1 GiB" };
var outerNetwork = new Option<string>(PrivateNetwork.OuterOption) { Hidden = true };
var rest = new Option<int?>("--rest-ms") { Description = "The mean rest of a client between its requests; 0, or 100 in a cluster" };
var topics = new Option<int?>("--topics") { Description = "200, or 12 in a cluster" };
var producers = new Option<int?>("--producers") { Description = "Producers at any time; 12, or 6 in a cluster" };
var disk = new Option<int?>("--disk-mb") { Description = "The size of a disk in memory that is filled now and then; 0 for the machine's own, which is not. 0, or in a cluster 256 and 15 more for each minute" };
var avoid = new Option<Avoid>("--avoid") { Description = "What to leave out, separated by commas" };
var binary = new Option<string>("--binary") { DefaultValueFactory = _ => BrokerBinary.Path, Description = "The broker's program" };
var soak = new Command("soak", "Runs the broker under a load that knows what must come out, and kills, stops and restarts it meanwhile") { seconds, seed, sync, cluster, faults, busy, everything, outerNetwork, rest, topics, producers, disk, avoid, binary };
soak.SetAction((parsed, interrupt) =>
{
    var isCluster = parsed.GetValue(cluster);
    var isBusy = isCluster && parsed.GetValue(busy);
    var kinds = isBusy ? [] : parsed.GetValue(faults) is { Length: > 0 } chosen ? chosen : Enum.GetValues<Fault>();
    // Some topics keep all their records. They took 3 MiB a minute on two cores.
    var clusterDisk = 256 + (parsed.GetValue(seconds) / 4);
    var options = new LoadOptions
    {
        Duration = TimeSpan.FromSeconds(parsed.GetValue(seconds)), Seed = parsed.GetValue(seed), SyncModes = parsed.GetValue(sync)!,
        Topics = parsed.GetValue(topics) ?? (isCluster ? 12 : 200), Producers = parsed.GetValue(producers) ?? (isCluster ? 6 : 12),
        DiskMegabytes = parsed.GetValue(disk) ?? (isCluster && !isBusy ? clusterDisk : 0), RestMs = parsed.GetValue(rest) ?? (isCluster && !isBusy ? 100 : 0),
        Avoid = parsed.GetValue(avoid), Binary = parsed.GetValue(binary)!,
    };
    Func<LoadOptions, TextWriter, CancellationToken, Task<int>> inNamespace = parsed.GetValue(everything) ? AllFeatures.SoakAsync : Soak.RunAsync;
    return !isCluster ? Soak.RunAsync(options, Console.Out, interrupt)
        : parsed.GetValue(outerNetwork) is not { } outer ? PrivateNetwork.RunInsideAsync(args, Console.Out, interrupt)
        : inNamespace(options with
        {
            IsCluster = true, HasPrivateNetwork = true, Groups = 3, Readers = 2, Kinds = kinds, ClocksCanJump = kinds.Contains(Fault.ClockJump), MeasuresPauses = !isBusy,
            Steps = isBusy ? (load, chaos) => BusyMachine.RunAsync(load, chaos, options.Duration, Console.Out) : null,
        }, Console.Out, PrivateNetwork.Arrive(outer, interrupt));
});
// Ctrl-C and SIGTERM end the run early. It gets the time to end the broker and to delete what it wrote.
return await new RootCommand { soak }.Parse(args).InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = TimeSpan.FromMinutes(1) });
