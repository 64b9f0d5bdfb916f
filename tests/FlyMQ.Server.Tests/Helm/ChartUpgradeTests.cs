using FlyMQ.TestKit.Processes;

namespace FlyMQ.Server.Tests.Helm;

/// <summary>The chart under Kubernetes' own API server and controllers, in a network of the test's own.</summary>
[Trait("long", "kubernetes")]
public sealed class ChartUpgradeTests
{
    [Fact]
    public async Task An_upgrade_of_the_released_chart_waits_for_a_voter_that_is_down_and_one_voter_recovers_the_cluster()
    {
        foreach (
            var program in "helm kubectl etcd kube-apiserver kube-controller-manager curl jq ip openssl git".Split(' ')
        )
        {
            Installed.Require(Programs.Find(program) is not null, $"{program} is not installed");
        }

        string[] namespaces = "--map-root-user --net --pid --fork --mount-proc --kill-child".Split(' ');
        var probe = await ProgramRun.OfAsync("unshare", [.. namespaces, "true"]);
        Assert.SkipUnless(probe.ExitCode == 0, $"This machine makes no namespaces: {probe.Error}");
        using var folder = new TempFolder();

        var run = await ProgramRun.OfAsync(
            "unshare",
            [.. namespaces, "bash", Path.Combine(Repository.Root, "tests/FlyMQ.Server.Tests/Helm/upgrade.sh")],
            limit: TimeSpan.FromMinutes(15),
            folder: folder.Path,
            environment: new Dictionary<string, string> { ["CHECKOUT"] = Repository.Root }
        );

        Assert.Equal(
            [
                "Stopped flymq-0.",
                "Waiting. The cluster cannot spare flymq-2: flymq-0 is not ready.",
                "kept: flymq-1 flymq-2",
                "Stopped flymq-0. Stopped flymq-2. Stopped flymq-1.",
                "after the upgrade: first",
                "refused: still has 1 replica, 4 pods",
                "drained: 3 pods",
                "Nothing was changed.",
                "after the recovery: first",
                "after a rollback to the release: 0",
            ],
            run.Succeeded().Lines
        );
    }
}
