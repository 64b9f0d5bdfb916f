using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace FlyMQ.Server.Tests.Commands;

/// <summary>The options, variables and files of <c>flymq-cli</c> as people write them.</summary>
public sealed class CliInputTests : IDisposable
{
    private readonly TempFolder _home = new();

    public CliInputTests()
    {
        Directory.CreateDirectory(Path.Combine(_home.Path, "data", "audit"));
        Directory.CreateDirectory(Path.GetDirectoryName(Profiles)!);
    }

    private string Profiles => Path.Combine(_home.Path, ".config", "flymq", "profiles.json");

    public void Dispose() => _home.Dispose();

    [Theory]
    [InlineData("--start", "04.03.2026", "ambiguous")]
    [InlineData("--output", "", "--output is empty")]
    public async Task A_wrong_option_is_named_without_a_stack_trace(string option, string value, string cause)
    {
        var (code, error) = await RunAsync("audit", "export", option, value);
        Assert.Equal(2, code);
        Assert.Contains(cause, error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_tilde_is_the_home_folder_and_a_line_end_is_no_part_of_a_path()
    {
        Assert.Equal((0, ""), await RunAsync("audit", "export", "--output", "~/events.json\r"));
        Assert.StartsWith("[", await File.ReadAllTextAsync(Path.Combine(_home.Path, "events.json")));
    }

    [Fact]
    public async Task The_broker_gets_the_password_without_its_line_end_and_a_fixed_time()
    {
        using var broker = new TcpListener(IPAddress.Loopback, 0);
        broker.Start();
        var profile = $$"""{ "p": { "url": "http://{{broker.LocalEndpoint}}", "usr": "anna" } }""";
        await File.WriteAllTextAsync(Profiles, profile, Encoding.Unicode);
        var run = RunAsync("audit", "export", "--profile", "p", "--start", "1772614800");
        var accepted = broker.AcceptTcpClientAsync();
        Assert.Same(accepted, await Task.WhenAny(accepted, run));
        using var client = await accepted;
        using var reader = new StreamReader(client.GetStream());
        List<string> head = [];
        while (await reader.ReadLineAsync() is { Length: > 0 } line)
        {
            head.Add(line);
        }

        await client.GetStream().WriteAsync("HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
        Assert.Contains("start=2026-03-04T09:00:00", Uri.UnescapeDataString(head[0]), StringComparison.Ordinal);
        Assert.Contains($"Authorization: Basic {Convert.ToBase64String("admin:pass word"u8)}", head);
        Assert.Contains($"\"usr\" in {Profiles} is ignored", (await run).Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{ "p": { "url": "" } }""", "The url of the profile p")]
    [InlineData("{ \"p\": {\n \"password\": top-secret } }", "Line 2 is not JSON")]
    public async Task A_wrong_profile_is_named_and_its_password_is_not_shown(string content, string cause)
    {
        await File.WriteAllTextAsync(Profiles, content);
        var (code, error) = await RunAsync("audit", "list", "--profile", "p");
        Assert.Equal(2, code);
        Assert.Contains(cause, error, StringComparison.Ordinal);
        Assert.DoesNotContain("top-secret", error, StringComparison.Ordinal);
    }

    private async Task<(int Code, string Error)> RunAsync(params string[] args)
    {
        var tests = Path.Combine(Repository.Root, "tests", "FlyMQ.Server.Tests");
        var output = Path.GetRelativePath(tests, AppContext.BaseDirectory);
        var start = new ProcessStartInfo(Path.Combine(Repository.Root, "src", "FlyMQ.Cli", output, "flymq-cli"), args)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Path.Combine(_home.Path, ".config"),
            Environment =
            {
                ["HOME"] = _home.Path,
                ["XDG_CONFIG_HOME"] = null,
                ["FLYMQ_DATA_DIR"] = "~/data\r",
                ["FLYMQ_ADMIN_PASSWORD"] = "pass word\r\n",
            },
        };
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var run = await Process.RunAndCaptureTextAsync(start, patience.Token);
        return (run.ExitStatus.ExitCode, run.StandardError);
    }
}
