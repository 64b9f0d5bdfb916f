using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Packages;

/// <summary>The shortest way to the native binaries: no packages, no order of methods, and no analyzers.</summary>
[Trait("long", "native")]
[Collection(nameof(InstalledPackages))]
public sealed class NativeBinaries
{
    [Fact]
    public Task They_compile_and_keep_records_through_restarts() => PrivateMachine.RunAsync("native", PublishAsync);

    private static async Task<string> PublishAsync(DirectoryInfo folder)
    {
        if (PrivateMachine.ReadyPackages is { } ready)
        {
            return ready;
        }

        var run = await ProgramRun.OfAsync(
            Path.Combine(Repository.Root, "publish.sh"),
            ["--unordered", "--binaries"],
            limit: TimeSpan.FromMinutes(40),
            environment: new Dictionary<string, string> { ["RunAnalyzers"] = "false" }
        );
        run.Succeeded();
        return Path.Combine(Repository.Root, "dist");
    }
}
