using System.Text;
using System.Text.Json;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Processes;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Audit;

/// <summary>
/// The command lines for the audit trail that users' scripts rely on. The broker has all its defaults, in a network and with a
/// <c>/var</c> of its own. Each line runs a second time with one word changed, and its check has to fail then.
/// </summary>
public sealed class FixedCommandLines
{
    private const string Trail = "/var/lib/flymq/audit/audit.log";

    // Two users fail to log in, so that a filter has something to leave out.
    private const string Start = """
        ip link set lo up
        mkdir var var/lib var/log
        mount --bind var /var
        FLYMQ_ADMIN_PASSWORD=password flymq > log 2>&1 &
        until curl -s -f -o /dev/null http://localhost:9095/ready; do kill -0 $! && sleep 0.1; done
        curl -s -o /dev/null -u admin:wrong-secret http://localhost:8080/api/v1/me
        curl -s -o /dev/null -u anna:wrong-secret http://localhost:8080/api/v1/me
        until flymq-cli audit query --user anna | grep auth.failure; do sleep 0.1; done

        """;

    private static readonly Row[] Rows =
    [
        new("flymq-cli audit list", "list", "list --type topic", "", text =>
            text.Contains(" cluster.join ", StringComparison.Ordinal)
            && text.Contains(" auth.failure ", StringComparison.Ordinal)
        ),
        new(
            "flymq-cli audit query --user admin --type auth.failure --start 2026-01-01T00:00:00Z",
            "2026-",
            "2126-",
            "",
            text => Lines(text) is [_, var only] && only.Contains("auth.failure  admin", StringComparison.Ordinal)
        ),
        new(
            "flymq-cli audit export --format json --output /var/log/flymq-audit.json",
            "--format json",
            "--format csv",
            "/var/log/flymq-audit.json",
            text => text.StartsWith('[') && Parse(text).EnumerateArray().Any(e => e.Text("type") == "cluster.join")
        ),
        new(
            "curl -u admin:password \"http://localhost:8080/api/v1/audit/events?type=auth.failure&limit=100\"",
            "auth.failure",
            "auth.success",
            "",
            text =>
                Parse(text)
                    .GetProperty("events")
                    .EnumerateArray()
                    .Select(e => $"{e.Text("type")} {e.Text("user")}")
                    .ToList()
                    is ["auth.failure anna", "auth.failure admin"]
        ),
        new(
            "curl -u admin:password \"http://localhost:8080/api/v1/audit/export?format=csv\" > audit.csv",
            "format=csv",
            "format=json",
            "audit.csv",
            text =>
                text.StartsWith(
                    "id,timestamp,type,user,client_ip,resource,action,result,details,node_id,seq,prev,hash\r\n",
                    StringComparison.Ordinal
                ) && text.Contains(",cluster.join,", StringComparison.Ordinal)
        ),
        // Shippers such as Filebeat read this file.
        new($"cat {Trail}", "audit.log", "audit.json", "", text =>
            text.Length > 0 && Lines(text).All(line => Parse(line).Text("type") is not null)
        ),
    ];

    [Fact]
    public async Task Each_line_does_its_job_and_a_changed_line_does_not()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Programs.Require("curl");
        Programs.Require("ip");
        Assert.SkipWhen(
            new[] { Repository.Root, Path.GetTempPath() }.Any(path =>
                path.StartsWith("/var/", StringComparison.Ordinal)
            ),
            "the test hides /var, and the checkout or the temporary folder is in it"
        );
        var script = new StringBuilder(Start);
        foreach (var (number, row) in Rows.Index())
        {
            Assert.Contains(row.Word, row.Command, StringComparison.Ordinal);
            script
                .Append(row.Script(row.Command, $"{number}.verbatim"))
                .Append(
                    row.Script(
                        row.Command.Replace(row.Word, row.OtherWord, StringComparison.Ordinal) + " || true",
                        $"{number}.changed"
                    )
                );
        }

        var folder = Directory.CreateTempSubdirectory("flymq-audit-");
        try
        {
            (
                await ProgramRun.OfAsync(
                    Programs.Require("unshare"),
                    [
                        "--map-root-user",
                        "--net",
                        "--pid",
                        "--fork",
                        "--mount-proc",
                        "--kill-child",
                        "bash",
                        "-euo",
                        "pipefail",
                        "-c",
                        script.ToString(),
                    ],
                    limit: AdminRequests.Patience,
                    folder: folder.FullName,
                    environment: new Dictionary<string, string>
                    {
                        ["PATH"] =
                            $"{FlyMQCli.Folder}:{Path.GetDirectoryName(SuiteEnvironment.FlyMQBinary)}:{Environment.GetEnvironmentVariable("PATH")}",
                        ["TMPDIR"] = folder.FullName,
                    }
                )
            ).Succeeded();
            Assert.All(Rows, (row, number) =>
            {
                var (verbatim, changed) = (
                    File.ReadAllText($"{folder.FullName}/{number}.verbatim"),
                    File.ReadAllText($"{folder.FullName}/{number}.changed")
                );
                Assert.True(row.Holds(verbatim), verbatim);
                Assert.False(row.Holds(changed), changed);
            });
            Assert.Empty(
                Secrets.ShownBy(Path.Combine(folder.FullName, "log"), Path.Combine(folder.FullName, "var/lib/flymq"))
            );
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public void The_example_for_Filebeat_reads_the_trail()
    {
        var example = File.ReadAllText(Path.Combine(Repository.Root, "examples/filebeat/filebeat-flymq.yml"));
        Assert.Contains($"- {Trail}\n", example, StringComparison.Ordinal);
        // By default Filebeat ignores a file below 1 KiB, and a quiet day's trail is smaller.
        Assert.Contains("    prospector.scanner.fingerprint.length: 64\n", example, StringComparison.Ordinal);
    }

    private static string[] Lines(string text) => text.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private static JsonElement Parse(string json) => JsonDocument.Parse(json).RootElement;

    /// <param name="Word">The part of the command that <paramref name="OtherWord"/> replaces in the second run.</param>
    /// <param name="OutputFile">The file that the command writes; empty for its standard output.</param>
    /// <param name="Holds">Whether the output is what the command promises.</param>
    private sealed record Row(
        string Command,
        string Word,
        string OtherWord,
        string OutputFile,
        Func<string, bool> Holds
    )
    {
        public string Script(string command, string keptIn) =>
            $"{{\n{command}\n}} > {keptIn}\n" + (OutputFile.Length == 0 ? "" : $"mv {OutputFile} {keptIn}\n");
    }
}
