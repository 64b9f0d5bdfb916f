using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Audit;

/// <summary><c>flymq-cli</c> on a machine that has no broker's files.</summary>
[Trait("long", "observability")]
public sealed class AskingCli : IAsyncLifetime
{
    private readonly DirectoryInfo _home = Directory.CreateTempSubdirectory("flymq-home-");
    private BrokerProcess _broker = null!;

    private string Url => $"http://127.0.0.1:{_broker.AdminPort}";

    public async ValueTask InitializeAsync()
    {
        SuiteEnvironment.OnlyFlyMQ();
        _broker = await BrokerProcess.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        if (_broker is not null)
        {
            await _broker.DisposeAsync();
        }

        _home.Delete(recursive: true);
    }

    [Fact]
    public async Task The_broker_answers_what_its_files_have()
    {
        var password = ("FLYMQ_ADMIN_PASSWORD", Password());
        var fromFiles = await FlyMQCli.RunAsync(_broker, "audit query --type cluster.join");
        Assert.Equal(fromFiles.Output, (await RunAsync($"audit query --type cluster.join --url {Url}", password)).Succeeded().Output);
        foreach (var format in new[] { "json", "jsonl", "csv" })
        {
            var arguments = $"audit export --type cluster --format {format} --start 2026-01-01T00:00:00+02:00";
            Assert.Equal((await FlyMQCli.RunAsync(_broker, arguments)).Output, (await RunAsync($"{arguments} --url {Url}", password)).Succeeded().Output);
        }

        var page = (await RunAsync($"audit list --limit 1 --format jsonl --url {Url}", password)).Succeeded();
        Assert.Single(page.Lines);
        Assert.StartsWith("There are more: --cursor ", page.Error, StringComparison.Ordinal);
        var verified = await RunAsync($"audit verify --url {Url}", password);
        Assert.Equal(2, verified.ExitCode);
        Assert.Contains("--data-dir", verified.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_cut_after_the_last_signature_is_found_with_the_brokers_help()
    {
        var password = ("FLYMQ_ADMIN_PASSWORD", Password());
        var whole = (await RunAsync($"audit verify --data-dir {_broker.DataFolder} --url {Url}", password)).Succeeded();
        Assert.StartsWith("The trail is as it was written", whole.Output, StringComparison.Ordinal);
        // A head that somebody has kept counts, too.
        Assert.Equal(1, (await RunAsync($"audit verify --data-dir {_broker.DataFolder} --url {Url} --head 1:{new string('a', 64)}", password)).ExitCode);

        // The broker would notice a cut of its own file at its next write, so this one is a copy.
        var cut = _home.CreateSubdirectory("cut/audit").FullName;
        var trail = Path.Combine(_broker.DataFolder, "audit");
        File.Copy(Path.Combine(trail, "audit.pub"), Path.Combine(cut, "audit.pub"));
        await File.WriteAllTextAsync(Path.Combine(cut, "audit.log"), TrailEvents.LinesOf(_broker.DataFolder)[0] + "\n", TestContext.Current.CancellationToken);
        Assert.Contains("unproven", (await RunAsync("audit verify --data-dir cut")).Succeeded().Output, StringComparison.Ordinal);
        var found = await RunAsync($"audit verify --data-dir cut --url {Url}", password);
        Assert.Equal(1, found.ExitCode);
        Assert.Contains("The end was cut", found.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_password_comes_from_the_first_place_that_has_one()
    {
        var right = Password();
        // Last: the file of a broker on this machine.
        (await RunAsync($"audit list --url {Url}", ("FLYMQ_DATA_DIR", _broker.DataFolder))).Succeeded();
        var none = await RunAsync($"audit list --url {Url}");
        Assert.Equal(2, none.ExitCode);
        Assert.Contains("--password, FLYMQ_ADMIN_PASSWORD or a profile", none.Error, StringComparison.Ordinal);

        // Before it: the profile, which names the address, too.
        WriteProfile(Secrets.Wrong);
        var wrong = await RunAsync("audit list --profile test", ("FLYMQ_DATA_DIR", _broker.DataFolder));
        Assert.Equal(2, wrong.ExitCode);
        Assert.Contains("Wrong user name or password", wrong.Error, StringComparison.Ordinal);
        WriteProfile(right);
        (await RunAsync("audit list --profile test")).Succeeded();

        // Before that: the variable, and before all the command line.
        Assert.Equal(2, (await RunAsync("audit list --profile test", ("FLYMQ_ADMIN_PASSWORD", Secrets.Wrong))).ExitCode);
        (await RunAsync($"audit list --profile test --password {right}", ("FLYMQ_ADMIN_PASSWORD", Secrets.Wrong))).Succeeded();

        // The user who asks stands before the command. After it the same name chooses events.
        var asked = (await RunAsync($"--user admin audit query --user admin --type auth.success --profile test")).Succeeded();
        Assert.All(asked.Lines.Skip(1), l => Assert.Contains("auth.success  admin", l, StringComparison.Ordinal));
        Assert.Equal(2, (await RunAsync($"--user anna --password {right} audit list --profile test")).ExitCode);

        File.SetUnixFileMode(ProfilePath, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.OtherRead);
        Assert.Contains("chmod 600", (await RunAsync("audit list --profile test")).Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task New_events_are_followed()
    {
        var run = await RunAsync(
            $$"""
            audit tail --type auth.failure --format jsonl --url {{Url}} > events &
            until [ -s events ]; do kill -0 $! && curl -s -o /dev/null -u anna:{{Secrets.Wrong}} {{Url}}/api/v1/me; done
            kill $!
            wait $! || true
            cat events
            """,
            ("FLYMQ_ADMIN_PASSWORD", Password()));
        Assert.Contains("\"user\":\"anna\"", run.Succeeded().Lines[0], StringComparison.Ordinal);
    }

    private string ProfilePath => Path.Combine(_home.FullName, ".config", "flymq", "profiles.json");

    private string Password() => File.ReadAllText(Path.Combine(_broker.DataFolder, "admin-password")).Trim();

    private void WriteProfile(string password)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(ProfilePath)!);
        File.WriteAllText(ProfilePath, $$"""{"test": {"url": "{{Url}}", "user": "admin", "password": "{{password}}" } }""");
        File.SetUnixFileMode(ProfilePath, UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }

    private Task<ProgramRun> RunAsync(string arguments, params (string Name, string Value)[] environment) => ProgramRun.OfAsync(
        "bash", ["-uo", "pipefail", "-c", $"flymq-cli {arguments}"], limit: AdminRequests.Patience, folder: _home.FullName,
        environment: new Dictionary<string, string>(environment.Select(e => KeyValuePair.Create(e.Name, e.Value)))
        {
            ["HOME"] = _home.FullName, ["XDG_CONFIG_HOME"] = "", ["PATH"] = $"{FlyMQCli.Folder}:{Environment.GetEnvironmentVariable("PATH")}",
        });
}
