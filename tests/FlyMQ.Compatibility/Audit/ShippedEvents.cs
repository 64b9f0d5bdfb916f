using System.Diagnostics;
using System.IO.Compression;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Processes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;

namespace FlyMQ.Compatibility.Audit;

/// <summary>The examples that send the audit trail to other systems, each with the real program and a server that this test plays.</summary>
[Trait("long", "observability")]
public sealed class ShippedEvents : IDisposable
{
    private const string Line = """{"id":"019ca960-bc53-71c8-8000-0c0000000001","timestamp":"2026-03-01T12:30:15.123456Z","type":"topic.create","seq":1}""";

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
        var start = new ProcessStartInfo(Example("splunk/send-audit.sh"), [Trail]) { Environment = { ["SPLUNK_URL"] = $"http://127.0.0.1:{Port}", ["SPLUNK_TOKEN"] = "a-token" }, WorkingDirectory = _folder.FullName };
        var received = await ExpectAsync(start, text => text.EndsWith("}}\n", StringComparison.Ordinal));
        Assert.StartsWith("POST /services/collector/event HTTP/1.1\r\n", received, StringComparison.Ordinal);
        Assert.Contains("\r\nAuthorization: Splunk a-token\r\n", received, StringComparison.Ordinal);
        Assert.EndsWith($$"""{"time":1772368215,"source":"flymq","sourcetype":"flymq:audit","event":{{Line}}}""" + "\n", received, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_script_for_Splunk_goes_on_where_it_stopped()
    {
        Programs.Require("jq");
        Programs.Require("curl");
        static string Lines(int day, params int[] numbers) =>
            string.Concat(numbers.Select(seq => $$"""{"timestamp":"2026-03-0{{day}}T12:30:15.123456Z","seq":{{seq}}}""" + "\n"));

        await File.WriteAllTextAsync(Trail, Lines(1, 1, 2));
        Assert.Equal([1, 2], await SentToSplunkAsync(until: "2 2026-03-01"));

        // Meanwhile the broker has archived two files, and compressed the first one.
        await using (var archive = new GZipStream(File.Create(Path.Combine(_folder.FullName, "audit-20260302T000000Z-000000000003.log.gz")), CompressionMode.Compress))
        {
            await archive.WriteAsync(Encoding.UTF8.GetBytes(Lines(1, 1, 2, 3)));
        }

        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, "audit-20260303T000000Z-000000000004.log"), Lines(2, 4));
        await File.WriteAllTextAsync(Trail, Lines(3, 5));
        Assert.Equal([3, 4, 5], await SentToSplunkAsync(until: "5 2026-03-03"));

        // Retention has deleted line 6.
        await File.WriteAllTextAsync(Trail, Lines(4, 7));
        Assert.Equal([7], await SentToSplunkAsync(until: "7 2026-03-04"));

        // A new data folder.
        Array.ForEach(_folder.GetFiles("audit-*"), file => file.Delete());
        await File.WriteAllTextAsync(Trail, Lines(5, 1, 2));
        Assert.Equal([1, 2], await SentToSplunkAsync(until: "2 2026-03-05"));
    }

    /// <summary>Runs the script until its file has the given position.</summary>
    /// <returns>The numbers of the lines that it has sent.</returns>
    private async Task<List<int>> SentToSplunkAsync(string until)
    {
        var (sent, position) = (new List<int>(), Path.Combine(_folder.FullName, "position"));
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        await using var splunk = builder.Build();
        splunk.Run(async context => sent.Add((int)(await JsonNode.ParseAsync(context.Request.Body))!["event"]!["seq"]!));
        await splunk.StartAsync();
        using var script = Process.Start(new ProcessStartInfo(Example("splunk/send-audit.sh"), [Trail])
        {
            Environment = { ["SPLUNK_URL"] = splunk.Urls.Single(), ["SPLUNK_TOKEN"] = "a-token", ["SPLUNK_POSITION"] = position },
        })!;
        try
        {
            await Until.TrueAsync($"the position is {until}", () => File.Exists(position) && File.ReadAllText(position).StartsWith(until, StringComparison.Ordinal), Patience);
            return sent;
        }
        finally
        {
            script.Kill(entireProcessTree: true);
            await script.WaitForExitAsync(CancellationToken.None);
        }
    }

    private static string Example(string name) => Path.Combine(Repository.Root, "examples", name);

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
