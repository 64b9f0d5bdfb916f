using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Processes;

namespace FlyMQ.Compatibility.Audit;

/// <summary>The examples that send the audit trail to other systems, each with the real program and a server that this test plays.</summary>
[Trait("long", "observability")]
public sealed class ShippedEvents : IDisposable
{
    private const string Line = """{"id":"019ca960-bc53-71c8-8000-0c0000000001","timestamp":"2026-03-01T12:30:15.123456Z","type":"topic.create"}""";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("flymq-shipped-");
    private readonly TcpListener _server = new(IPAddress.Loopback, 0);

    public ShippedEvents()
    {
        _server.Start();
        File.WriteAllText(Trail, "");
    }

    private string Trail => Path.Combine(_folder.FullName, "audit.log");

    private int Port => ((IPEndPoint)_server.LocalEndpoint).Port;

    public void Dispose()
    {
        _server.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task Rsyslog_sends_each_line_to_a_syslog_server()
    {
        var rsyslogd = Programs.Require("rsyslogd");
        var example = (await File.ReadAllTextAsync(Example("rsyslog/flymq-audit.conf")))
            .Replace("/var/lib/flymq/audit/audit.log", Trail, StringComparison.Ordinal)
            .Replace("target=\"syslog.example.org\" port=\"514\"", $"target=\"127.0.0.1\" port=\"{Port}\"", StringComparison.Ordinal);
        Assert.Contains($"port=\"{Port}\"", example, StringComparison.Ordinal);
        var config = Path.Combine(_folder.FullName, "rsyslog.conf");
        await File.WriteAllTextAsync(config, $"global(workDirectory=\"{_folder.FullName}\")\n{example}");
        await ExpectAsync(new ProcessStartInfo(rsyslogd, ["-n", "-f", config, "-i", Path.Combine(_folder.FullName, "pid")]), received => received.EndsWith($" flymq-audit - - - {Line}\n", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_script_for_Splunk_sends_each_line_as_an_event()
    {
        Programs.Require("jq");
        Programs.Require("curl");
        var start = new ProcessStartInfo(Example("splunk/send-audit.sh"), [Trail]) { Environment = { ["SPLUNK_URL"] = $"http://127.0.0.1:{Port}", ["SPLUNK_TOKEN"] = "a-token" } };
        var received = await ExpectAsync(start, text => text.EndsWith("}}\n", StringComparison.Ordinal));
        Assert.StartsWith("POST /services/collector/event HTTP/1.1\r\n", received, StringComparison.Ordinal);
        Assert.Contains("\r\nAuthorization: Splunk a-token\r\n", received, StringComparison.Ordinal);
        Assert.EndsWith($$"""{"time":1772368215,"source":"flymq","sourcetype":"flymq:audit","event":{{Line}}}""" + "\n", received, StringComparison.Ordinal);
    }

    private static string Example(string name) => Path.Combine(SuiteEnvironment.RepositoryRoot, "examples", name);

    /// <summary>Starts a program, and adds lines to the trail until the server has received what is expected.</summary>
    private async Task<string> ExpectAsync(ProcessStartInfo start, Func<string, bool> isExpected)
    {
        using var limit = new CancellationTokenSource(Patience);
        using var process = Process.Start(start)!;
        try
        {
            // The program may begin at the end of the trail, whenever it has started.
            var accepting = _server.AcceptTcpClientAsync(limit.Token).AsTask();
            while (!accepting.IsCompleted)
            {
                await File.AppendAllTextAsync(Trail, Line + "\n", limit.Token);
                await Task.WhenAny(accepting, Task.Delay(500, limit.Token));
            }

            using var client = await accepting;
            var received = new StringBuilder();
            var buffer = new byte[4096];
            while (!isExpected(received.ToString()))
            {
                var read = await client.GetStream().ReadAsync(buffer, limit.Token);
                Assert.True(read > 0, $"The connection ended after: {received}");
                received.Append(Encoding.UTF8.GetString(buffer, 0, read));
            }

            return received.ToString();
        }
        finally
        {
            process.Kill(entireProcessTree: true);
            await process.WaitForExitAsync(CancellationToken.None);
        }
    }
}
