using System.Text.RegularExpressions;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Health;

/// <summary>
/// The broker with the variables of examples/kubernetes/flymq.yaml, in a network of its own as in a pod. Kubelet, client and Prometheus are in another one, and reach it over a veth pair.
/// Both networks end with the test.
/// </summary>
public sealed partial class KubernetesPod
{
    // The arguments are the container's variables. The volume is a folder of the test.
    private const string Script = """
        unshare --net sleep 600 &
        pod=$!
        until [ "$(readlink /proc/$pod/ns/net)" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.01; done
        ip link add name node type veth peer name eth0 netns $pod
        ip address add 10.244.0.1/24 dev node
        ip link set node up
        nsenter --target $pod --net sh -c 'ip link set lo up && ip address add 10.244.0.2/24 dev eth0 && ip link set eth0 up'
        echo "10.244.0.2 $POD_NAME" > hosts
        mount --bind hosts /etc/hosts

        nsenter --target $pod --net env "$@" FLYMQ_DATA_DIR="$PWD/data" "$BROKER" > log 2>&1 &
        broker=$!
        ask() { curl --silent --show-error --fail --noproxy '*' "http://10.244.0.2:$1" "${@:2}"; }
        until ask 9095/ready > /dev/null 2>&1; do kill -0 $broker || { cat log >&2; exit 1; }; sleep 0.1; done
        ask 9095/live > /dev/null
        echo order | kcat -P -b 10.244.0.2:9092 -t orders
        until ask 9095/health | jq -e .checks.canary.latency_ms > /dev/null; do sleep 0.1; done
        ask "$SCRAPED" --retry 20 --retry-delay 1 --retry-connrefused
        """;

    [Fact]
    public async Task The_example_is_probed_written_to_and_scraped_from_outside_its_pod()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Array.ForEach(["curl", "jq", "kcat", "ip"], program => Programs.Require(program));
        var unshare = Programs.Require("unshare");
        var veth = await ProgramRun.OfAsync(unshare, ["--map-root-user", "--net", "ip", "link", "add", "name", "a0", "type", "veth", "peer", "name", "b0"]);
        Assert.SkipUnless(veth.ExitCode == 0, $"This machine makes no veth pair in a network of the test's own: {veth.Error}");

        var manifest = await File.ReadAllTextAsync(Path.Combine(Repository.Root, "examples/kubernetes/flymq.yaml"), TestContext.Current.CancellationToken);
        var variables = Variable().Matches(manifest).ToDictionary(m => m.Groups["name"].Value, m => m.Groups["value"].Value);
        var annotations = Annotation().Matches(manifest).ToDictionary(m => m.Groups["name"].Value, m => m.Groups["value"].Value);
        Assert.Equal("true", annotations.GetValueOrDefault("scrape"));
        var folder = Directory.CreateTempSubdirectory("flymq-pod-");
        try
        {
            var run = await ProgramRun.OfAsync(
                unshare,
                [
                    "--map-root-user", "--net", "--pid", "--fork", "--mount-proc", "--kill-child", "bash", "-euo", "pipefail", "-c", Script, "bash",
                    .. variables.Select(v => $"{v.Key}={v.Value}"), "FLYMQ_HEALTH_CANARY_INTERVAL_MS=100",
                ],
                limit: TimeSpan.FromSeconds(120),
                folder: folder.FullName,
                environment: new Dictionary<string, string>
                {
                    ["BROKER"] = SuiteEnvironment.FlyMQBinary,
                    ["POD_NAME"] = variables["FLYMQ_ADVERTISED_LISTENERS"].Split('=', ':')[1],
                    ["SCRAPED"] = annotations["port"] + annotations["path"],
                    ["TMPDIR"] = folder.FullName,
                });
            var page = Scrape.Parse(run.Succeeded().Output);
            Assert.Equal(1, page["flymq_messages_produced_total", ("topic", "orders")]);
            Assert.Equal(1, page["flymq_health_ok", ("endpoint", "live")]);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [GeneratedRegex("- name: (?<name>FLYMQ_\\w+)\\s+value: \"?(?<value>[^\"\\n]*)")]
    private static partial Regex Variable();

    [GeneratedRegex("prometheus\\.io/(?<name>\\w+): \"?(?<value>[^\"\\n]*)")]
    private static partial Regex Annotation();
}
