using System.Diagnostics;
using FlyMQ.TestKit.Processes;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Tests;

/// <summary>Three broker processes under the verifying load.</summary>
[Trait("needs", "processes")]
public sealed class ClusterLoadTests
{
    [Fact]
    [Trait("long", "cluster")]
    public async Task Every_record_is_in_its_place_after_a_leader_is_killed_and_a_node_is_wiped()
    {
        var options = new LoadOptions
        {
            IsCluster = true,
            Faults = [Fault.Kill, Fault.Wipe],
            Duration = TimeSpan.Zero,
            Seed = Random.Shared.Next(1_000_000),
            SyncModes = ["commit"],
            Topics = 8,
            Producers = 6,
            Groups = 3,
            Readers = 2,
            RestMs = 40,
            Binary = BrokerBinary.Path,
        };
        await using var load = new Load(options, _ => { });
        await load.RunAsync(TestContext.Current.CancellationToken);
        TestContext.Current.TestOutputHelper?.WriteLine($"seed {options.Seed}\n{Soak.Table(load)}");
        Assert.True(
            load.Findings.Count == 0,
            $"seed {options.Seed}, evidence in {load.Folder}\n{string.Join('\n', load.Findings.Kept)}"
        );
        Assert.True(
            load.Tally is { Verified: > 1000, LeaderChanges: > 0, Compared: > 0, TransactionsVerified: > 0 },
            Soak.Table(load)
        );
    }

    /// <summary>The soak as people run it. It makes every kind of fault before it repeats one.</summary>
    [Fact]
    [Trait("long", "cluster")]
    public async Task Every_record_is_in_its_place_after_faults_of_processes_network_and_disks() =>
        Assert.Matches("records equal on three replicas +[1-9]", await SoakAsync("150", "--cluster"));

    [Fact]
    [Trait("long", "everything")]
    public async Task All_features_at_once_keep_their_promises_under_those_faults()
    {
        Installed.Require(Programs.Find("minio") is not null, "minio is not installed.");
        Assert.Matches(" [1-9][0-9]* mirrored records", await SoakAsync("150", "--cluster", "--everything"));
    }

    private static async Task<string> SoakAsync(params string[] arguments)
    {
        var cancellation = TestContext.Current.CancellationToken;
        var start = new ProcessStartInfo(Environment.ProcessPath!, ["soak", .. arguments])
        {
            RedirectStandardOutput = true,
        };
        using var soak = Process.Start(start)!;
        // The inner process cleans up when the outer one is gone.
        using var ended = cancellation.Register(soak.Kill);
        var output = await soak.StandardOutput.ReadToEndAsync(cancellation);
        await soak.WaitForExitAsync(cancellation);
        Assert.SkipWhen(soak.ExitCode == PrivateNetwork.Skipped, output);
        TestContext.Current.TestOutputHelper?.WriteLine(output);
        Assert.True(soak.ExitCode == 0, output);
        return output;
    }
}
