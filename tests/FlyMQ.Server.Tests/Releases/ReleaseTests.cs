using System.Diagnostics;

namespace FlyMQ.Server.Tests.Releases;

/// <summary>Holds the real programs to the data folders and lists in <c>tests/releases</c>.</summary>
[Trait("needs", "processes")]
public sealed class ReleaseTests
{
    private static readonly string Releases = Path.Combine(Repository.Root, "tests", "releases");

    public static TheoryData<string> Folders => [.. ArchivesOf("killed."), ArchivesOf("clean.")[0]];

    // The quick suite opens the largest, which has the most features.
    public static TheoryData<string> Killed => [.. TestSize.Rows(1, ArchivesOf("killed."))];

    public static TheoryData<string> Stopped => [.. ArchivesOf("clean.")];

    public static TheoryData<string> Clusters => [.. ArchivesOf("cluster-")];

    [Theory, MemberData(nameof(Killed)), Trait("scaled", "releases")]
    public Task A_data_folder_of_a_release_opens_whole(string archive) => CheckAsync(archive);

    [Theory, MemberData(nameof(Stopped)), Trait("long", "releases")]
    public Task A_folder_that_a_release_has_closed_opens_whole(string archive) => CheckAsync(archive);

    [Theory, MemberData(nameof(Clusters)), Trait("long", "releases")]
    public Task The_folders_of_a_released_cluster_open_whole(string archive) => CheckAsync(archive);

    [Theory, InlineData("6035b765/cluster-clean.tar.xz"), InlineData("6035b765/cluster-killed.tar.xz")]
    [Trait("long", "releases")]
    public Task Two_voters_of_an_old_cluster_raise_its_level_and_serve_and_the_third_follows(string archive) =>
        CheckAsync(archive, "late");

    [Theory, MemberData(nameof(Folders)), Trait("long", "releases")]
    public Task A_single_node_of_a_release_grows_into_three_as_the_manual_says(string archive) =>
        CheckAsync(archive, "grow");

    [Fact, Trait("long", "releases")]
    public Task A_node_is_restored_from_the_bucket_of_a_release() => CheckAsync("84008379/clean.tar.xz", "restore");

    [Fact, Trait("scaled", "releases")]
    public Task What_the_releases_offered_still_works() => CheckAsync("surface");

    private static string[] ArchivesOf(string beginning) =>
        [
            .. Directory
                .EnumerateFiles(Releases, "*.tar.xz", SearchOption.AllDirectories)
                .Where(path => Path.GetFileName(path).StartsWith(beginning, StringComparison.Ordinal))
                .OrderByDescending(path => new FileInfo(path).Length)
                .Select(path => Path.GetRelativePath(Releases, path)),
        ];

    private static async Task CheckAsync(string what, params string[] how)
    {
        var output = Path.GetRelativePath(
            Path.Combine(Repository.Root, "tests", "FlyMQ.Server.Tests"),
            AppContext.BaseDirectory
        );
        var cli = Path.Combine(Repository.Root, "src", "FlyMQ.Cli", output, "flymq-cli");
        var program = Path.Combine(AppContext.BaseDirectory, "flymq");
        var start = new ProcessStartInfo(
            "python3",
            ["-B", Path.Combine(Releases, "check.py"), program, cli, what, .. how]
        )
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        // It would turn the script's assertions off.
        start.Environment.Remove("PYTHONOPTIMIZE");
        using var process = Process.Start(start)!;
        try
        {
            var cancellation = TestContext.Current.CancellationToken;
            var (printed, errors) = await process.ReadAllTextAsync(cancellation);
            await process.WaitForExitAsync(cancellation);
            Assert.True(process.ExitCode == 0, errors + printed);
            Assert.Equal($"{what} holds\n", printed);
        }
        finally
        {
            process.Kill(entireProcessTree: true);
        }
    }
}
