using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Documentation;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Packages;

/// <summary>Runs a script of <c>Helpers/packages</c> in a root, a network and a process table that end with it.</summary>
internal static class PrivateMachine
{
    private static readonly string[] Pages =
    [
        "docs/aspire.md",
        "docs/install.md",
        "docs/operations.md",
        "examples/clients/README.md",
        "README.md",
    ];
    private static readonly Lazy<Task<string>> Published = new(PublishAsync);

    /// <summary>The folder that <c>PACKAGES_DIR</c> names.</summary>
    public static string? ReadyPackages =>
        Environment.GetEnvironmentVariable("PACKAGES_DIR") is { Length: > 0 } ready
            ? Path.GetFullPath(ready, Repository.Root)
            : null;

    /// <summary>The ready packages. Without them the first caller publishes.</summary>
    public static Task<string> PackagesAsync() => Published.Value;

    public static Task RunAsync(string script, params string[] programs) =>
        RunAsync(script, _ => PackagesAsync(), programs);

    /// <summary>The same with packages of the caller's, who gets a temporary folder and returns that of the packages.</summary>
    public static Task RunAsync(string script, Func<DirectoryInfo, Task<string>> pack, params string[] programs) =>
        RunAsync(script, Pages, pack, programs);

    /// <summary>The same with the blocks of commands of other pages.</summary>
    public static async Task RunAsync(
        string script,
        string[] pages,
        Func<DirectoryInfo, Task<string>> pack,
        params string[] programs
    )
    {
        SuiteEnvironment.OnlyFlyMQ();
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "A private root with several users needs root");
        foreach (var program in (string[])["unshare", "ip", "curl", "jq", "kcat", "dpkg", .. programs])
        {
            Installed.Require(Programs.Find(program) is not null, $"{program} is not installed");
        }

        var folder = Directory.CreateTempSubdirectory("flymq-packages-");
        try
        {
            var blocks = folder.CreateSubdirectory("blocks").FullName;
            var texts = pages.Select(page => File.ReadAllText(Path.Combine(Repository.Root, page)));
            foreach (var (number, block) in texts.SelectMany(ShellBlocks.Of).Index())
            {
                await File.WriteAllTextAsync(Path.Combine(blocks, $"{number}"), $"{block}\n");
            }

            var run = await ProgramRun.OfAsync(
                "bash",
                [Path.Combine(Repository.Root, "tests/FlyMQ.Compatibility/Helpers/packages/machine.sh"), script],
                limit: TimeSpan.FromMinutes(20),
                folder: folder.FullName,
                environment: new Dictionary<string, string>
                {
                    ["CHECKOUT"] = Repository.Root,
                    ["PACKAGES_DIR"] = await pack(folder),
                    ["KAFKA_PEER"] = Installed.Kafka ?? "",
                    ["KAFKAJS"] = SuiteEnvironment.HelperPath("kafkajs/node_modules"),
                }
            );
            run.Succeeded();
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task<string> PublishAsync()
    {
        if (ReadyPackages is { } ready)
        {
            return ready;
        }

        var root = Repository.Root;
        (
            await ProgramRun.OfAsync(Path.Combine(root, "publish.sh"), ["--unordered"], limit: TimeSpan.FromMinutes(40))
        ).Succeeded();
        return Path.Combine(root, "dist");
    }
}
