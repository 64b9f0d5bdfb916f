using System.Diagnostics;
using System.Text;

namespace FlyMQ.Cli.Tests;

/// <summary>Who gets which password. The program runs as a process, because it reads its variables and home.</summary>
[Collection(nameof(SharedBroker))]
public sealed class StoredPasswordTests(SharedBroker broker) : IAsyncLifetime
{
    private readonly DirectoryInfo _home = Directory.CreateTempSubdirectory("flymq-home-");
    private BrokerProxy _other = null!;

    public async ValueTask InitializeAsync() => _other = await BrokerProxy.StartAsync(broker);

    public async ValueTask DisposeAsync()
    {
        await _other.DisposeAsync();
        _home.Delete(recursive: true);
    }

    [Theory]
    [InlineData("default", "topics list")]
    [InlineData("named", "audit list --profile named")]
    public async Task A_profiles_password_goes_only_to_its_address(string profile, string line)
    {
        WriteProfile(profile, broker.Url, "admin", "stored");
        var run = await RunAsync($"{line} --url {_other.Url}");
        Assert.Empty(_other.Logins);
        run.FailedWith($"The password of the profile {profile} is for {broker.Url}");
    }

    [Fact]
    public async Task A_profile_that_names_a_user_runs_as_that_user()
    {
        WriteProfile("reader", _other.Url, "reader", "stored");
        await RunAsync($"topics list --profile reader --url {_other.Url}/", SharedBroker.Password);
        Assert.Equal(["reader:stored"], _other.Logins);
    }

    [Fact]
    public async Task A_profile_without_a_password_does_not_fall_back_on_admin()
    {
        WriteProfile("reader", _other.Url, "reader", "");
        (await RunAsync("topics list --profile reader", SharedBroker.Password)).FailedWith("the password of reader");
        Assert.Empty(_other.Logins);
    }

    [Fact]
    public async Task The_password_in_a_folder_that_nobody_named_goes_only_to_that_folders_broker()
    {
        var data = _home.CreateSubdirectory("data").FullName;
        await File.WriteAllTextAsync(Path.Combine(data, "admin-password"), SharedBroker.Password);
        await File.WriteAllTextAsync(Path.Combine(data, "admin-address"), broker.Url.Replace("127.0.0.1", "localhost"));
        var run = await RunAsync($"topics list --url {_other.Url}");
        Assert.Empty(_other.Logins);
        run.FailedWith($"The password in {data} is for http://localhost:");
        (await RunAsync($"topics list --url {broker.Url}")).Succeeded();
    }

    private void WriteProfile(string name, string url, string user, string password)
    {
        var path = Path.Combine(_home.CreateSubdirectory(".config/flymq").FullName, "profiles.json");
        File.WriteAllText(
            path,
            $$"""{"{{name}}": {"url": "{{url}}", "user": "{{user}}", "password": "{{password}}"} }"""
        );
        File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite);
    }

    private async Task<CliRun> RunAsync(string line, string? adminPassword = null)
    {
        var start = new ProcessStartInfo(Path.Combine(AppContext.BaseDirectory, "flymq-cli"), CliRun.Split(line))
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = _home.FullName,
            Environment =
            {
                ["HOME"] = _home.FullName,
                ["XDG_CONFIG_HOME"] = null,
                ["XDG_DATA_HOME"] = null,
                ["FLYMQ_DATA_DIR"] = null,
                ["FLYMQ_ADMIN_PASSWORD"] = adminPassword,
            },
        };
        using var patience = new CancellationTokenSource(SharedBroker.Patience);
        var run = await Process.RunAndCaptureTextAsync(start, patience.Token);
        return new CliRun(run.ExitStatus.ExitCode, Encoding.UTF8.GetBytes(run.StandardOutput), run.StandardError);
    }
}
