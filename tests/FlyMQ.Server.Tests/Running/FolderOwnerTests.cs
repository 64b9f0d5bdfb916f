using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Files;
using FlyMQ.Hosting.Running;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Server.Tests.Running;

[Trait("needs", "linux")]
public sealed class FolderOwnerTests : IDisposable
{
    private const string Service = "54321:54322";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task All_that_root_writes_into_the_folder_of_a_service_belongs_to_that_service()
    {
        await GiveToServiceAsync(_folder.Path);

        using (DataFolder.Open(_folder.Path))
        {
            await using var broker = await SharedBroker.StartAsync(_folder.Path, ("listeners", "clients=127.0.0.1:0"));
            using var api = new Api(broker.AdminPort);
            await api.AskAsync<CreatedTopic>("POST topics", new CreateTopic("orders", 2));
            await broker.StopAsync(CancellationToken.None);
        }

        var entries = (await ProgramRun.OfAsync("find", [_folder.Path, "-printf", "%U:%G %P\n"])).Succeeded().Lines;
        Assert.Contains($"{Service} topics/orders-1", entries);
        Assert.All(entries, entry => Assert.StartsWith($"{Service} ", entry, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("--symbolic")]
    [InlineData("--physical")]
    public async Task A_file_of_root_stays_so_when_the_folder_has_a_link_to_it(string kind)
    {
        var (data, file) = (Path.Combine(_folder.Path, "data"), Path.Combine(_folder.Path, "of-root"));
        await GiveToServiceAsync(Directory.CreateDirectory(data).FullName);
        await File.WriteAllTextAsync(file, "");
        (await ProgramRun.OfAsync("ln", [kind, file, $"{data}/link"])).Succeeded();

        OsFiles.Instance.Open($"{data}/link", FileOpenMode.OpenOrCreate).Dispose();

        Assert.Equal(["0:0"], (await ProgramRun.OfAsync("stat", ["--format=%u:%g", file])).Lines);
    }

    [Theory]
    [InlineData("metadata/raft.log")]
    [InlineData("topics")]
    public async Task A_file_or_folder_that_cannot_be_opened_is_named_with_the_command_that_mends_it(string name)
    {
        // Without capabilities, also if the tests run as root.
        string[] stranger = ["--user", "--map-user=54321", "--map-group=54321"];
        var probe = await ProgramRun.OfAsync("unshare", [.. stranger, "true"]);
        Assert.SkipUnless(probe.ExitCode == 0, "the system has no user namespaces");
        await using (var broker = await SharedBroker.StartAsync(_folder.Path, ("listeners", "clients=127.0.0.1:0")))
        {
            using var api = new Api(broker.AdminPort);
            await api.AskAsync<CreatedTopic>("POST topics", new CreateTopic("orders", 1));
            await broker.StopAsync(CancellationToken.None);
        }

        var file = Path.Combine(_folder.Path, name);
        (await ProgramRun.OfAsync("chmod", ["0", file])).Succeeded();

        var run = await ProgramRun.OfAsync(
            "unshare",
            [
                .. stranger,
                Path.Combine(AppContext.BaseDirectory, "flymq"),
                $"--data_dir={_folder.Path}",
                .. "--listeners=clients=127.0.0.1:0 --health.enabled=false --admin.enabled=false".Split(' '),
                "--observability.metrics.enabled=false",
                "--schemas.enabled=false",
            ]
        );

        (await ProgramRun.OfAsync("chmod", ["700", file])).Succeeded();
        var last = run.Error.TrimEnd().Split('\n')[^1];
        Assert.Contains($"{file}: Permission denied", last, StringComparison.Ordinal);
        Assert.EndsWith($"sudo chown -R USER: {_folder.Path}", last, StringComparison.Ordinal);
        Assert.Equal(1, run.ExitCode);
    }

    private static async Task GiveToServiceAsync(string path)
    {
        var run = await ProgramRun.OfAsync("chown", [Service, path]);
        Assert.SkipUnless(run.ExitCode == 0, "only root can give a folder away");
    }
}
