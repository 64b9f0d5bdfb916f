using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Packages;

/// <summary>FlyMQ.Queues in new projects. It runs alone, because packing may rebuild the broker.</summary>
[Trait("long", "queues")]
[Collection(nameof(InstalledPackages))]
public sealed class QueuesPackage
{
    private const string Page = "docs/queues.md";

    [Fact]
    public Task The_worker_of_the_manual_runs_by_itself_and_beside_FlyMQ_Testing() =>
        PrivateMachine.RunAsync("queues", [Page], PackAsync);

    private static async Task<string> PackAsync(DirectoryInfo folder)
    {
        var root = Repository.Root;
        var page = await File.ReadAllTextAsync(Path.Combine(root, Page));
        var worker = page.Split("```csharp\n")[1].Split("```")[0];
        await File.WriteAllTextAsync(Path.Combine(folder.FullName, "blocks/Worker.cs"), worker);
        if (PrivateMachine.ReadyPackages is { } ready)
        {
            return ready;
        }

        var packages = folder.CreateSubdirectory("packages").FullName;
        foreach (var project in (string[])["src/FlyMQ.Queues", "src/FlyMQ.Testing"])
        {
            string[] pack =
            [
                "pack",
                Path.Combine(root, project),
                "-c",
                "Release",
                "-o",
                packages,
                "--disable-build-servers",
            ];
            (await ProgramRun.OfAsync("dotnet", pack, limit: TimeSpan.FromMinutes(20))).Succeeded();
        }

        return packages;
    }
}
