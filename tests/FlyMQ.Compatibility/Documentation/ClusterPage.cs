using FlyMQ.Compatibility.Packages;

namespace FlyMQ.Compatibility.Documentation;

[Trait("long", "growth")]
public sealed class ClusterPage
{
    [Fact]
    public Task Every_command_for_several_machines_does_what_the_page_says()
    {
        Installed.RequireKafka();
        return PrivateMachine.RunAsync(
            "cluster",
            ["docs/cluster.md"],
            _ => Task.FromResult(Path.Combine(Repository.Root, "src")),
            "java"
        );
    }
}
