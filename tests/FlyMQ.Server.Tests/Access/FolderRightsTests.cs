using System.Diagnostics;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Server.Tests.Options;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Server.Tests.Access;

public sealed class FolderRightsTests : IDisposable
{
    private const string Warning = "Every user of this machine can read";

    private static readonly string[] Confidential = ["audit", "journal", "metadata", "topics"];

    private readonly TempFolder _folder = new();

    private string Data => Path.Combine(_folder.Path, "data");

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_data_folder_and_the_folders_in_it_are_closed_to_others(bool isMadeBefore)
    {
        if (isMadeBefore)
        {
            Open(Directory.CreateDirectory(Data).FullName);
        }

        Assert.Empty(await RunAsync());

        Assert.All(["", .. Confidential], (string name) => Assert.Equal(0, OthersOf(name)));
    }

    [Fact]
    public async Task An_open_folder_with_data_stays_as_it_is_and_gets_a_warning()
    {
        await RunAsync();
        Open(Data);
        Open(Path.Combine(Data, "audit"));

        Assert.StartsWith(
            $"{Warning} audit in the data folder. Close it with: chmod o-rwx {Data}",
            Assert.Single(await RunAsync()),
            StringComparison.Ordinal
        );
        Assert.Equal((5, 5), (OthersOf(""), OthersOf("audit")));
    }

    [Fact]
    public async Task A_group_gets_the_trail_and_nothing_else()
    {
        await RunAsync();
        // The folder of a release, after the operator has followed the warning.
        Confidential.ToList().ForEach(name => Open(Path.Combine(Data, name)));
        // Nobody can change its rights, as with a file of another user.
        File.CreateSymbolicLink(Path.Combine(Data, "not-ours"), "/proc/self/status");
        var group = Environment.IsPrivilegedProcess ? "daemon" : await OutputOfAsync("id", "-gn");

        Assert.Empty(await RunAsync(("audit.group", group)));

        Assert.Equal($"{group} 2750", await OutputOfAsync("stat", "-c", "%G %a", Path.Combine(Data, "audit")));
        Assert.Equal(1, OthersOf(""));
        Assert.All(Confidential, name => Assert.Equal(0, OthersOf(name)));
        Assert.Equal("600", await OutputOfAsync("stat", "-c", "%a", Path.Combine(Data, "audit", "audit.key")));
    }

    [Fact]
    public async Task A_group_that_does_not_exist_is_named()
    {
        var error = await Assert.ThrowsAsync<StartException>(() => RunAsync(("audit.group", "no-such-group")));

        Assert.Matches(@"no-such-group \(audit.group\) .* has no such group", error.Message);
    }

    private static void Open(string folder) => File.SetUnixFileMode(folder, (UnixFileMode)0b111_101_101);

    private static async Task<string> OutputOfAsync(string program, params string[] arguments) =>
        (
            await Process.RunAndCaptureTextAsync(program, arguments, TestContext.Current.CancellationToken)
        ).StandardOutput.Trim();

    /// <summary>The last digit of a folder's mode.</summary>
    private int OthersOf(string name) => (int)File.GetUnixFileMode(Path.Combine(Data, name)) & 7;

    /// <returns>The warnings of one start about the folder's rights.</returns>
    private async Task<IEnumerable<string>> RunAsync(params (string, string)[] more)
    {
        var options = Loading.Accepted(
            null,
            [
                ("data_dir", Data),
                ("listeners", "clients=127.0.0.1:0"),
                ("storage.journal_file_bytes", $"{4 << 20}"),
                ("observability.metrics.enabled", "false"),
                ("admin.enabled", "false"),
                .. more,
            ]
        );
        using var log = new LogLines();
        using var folder = DataFolder.Open(Data);
        var watch = new BrokerWatch(TimeProvider.System);
        var levels = new LogLevels(LogLevel.None);
        await using var broker = await BrokerHost.StartAsync(
            options,
            log,
            levels,
            watch,
            Assert.Fail,
            CancellationToken.None
        );
        await broker.StopAsync(CancellationToken.None);
        return log.All.Where(line => line.StartsWith(Warning, StringComparison.Ordinal));
    }
}
