using System.Text.Json.Nodes;
using FlyMQ.Compatibility.Audit;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Security;

/// <summary>A broker that is told to listen on every address. It runs in a network of its own, which no other machine reaches.</summary>
public sealed class OpenListeners
{
    private const string Script = """
        ip link set lo up
        flags=(--data_dir data --listeners 'open=*:9092,guarded=*:9192,local=localhost:9292' --advertised_listeners open=localhost,guarded=localhost --security.protocols guarded=SASL_PLAINTEXT)
        if "$0" "${flags[@]}" >&2; then exit 1; fi
        "$0" "${flags[@]}" --security.allow_anonymous true > log 2>&1 &
        until curl -s -f -o /dev/null http://localhost:9095/ready; do kill -0 $! && sleep 0.1; done
        curl -s http://localhost:9095/health
        """;

    [Fact]
    public async Task A_listener_without_authentication_is_refused_until_it_is_allowed_and_health_names_it_then()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Programs.Require("curl");
        Programs.Require("ip");
        var folder = Directory.CreateTempSubdirectory("flymq-open-");
        try
        {
            var run = (await ProgramRun.OfAsync(
                Programs.Require("unshare"),
                ["--map-root-user", "--net", "--pid", "--fork", "--mount-proc", "--kill-child", "bash", "-euo", "pipefail", "-c", Script, SuiteEnvironment.FlyMQBinary],
                limit: AdminRequests.Patience, folder: folder.FullName, environment: new Dictionary<string, string> { ["TMPDIR"] = folder.FullName })).Succeeded();
            Assert.Contains("other machines would reach it without authentication", run.Error, StringComparison.Ordinal);
            Assert.Equal("""["open"]""", JsonNode.Parse(run.Output)!["checks"]!["security"]!["anonymous"]!.ToJsonString());
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
