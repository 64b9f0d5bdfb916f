using FlyMQ.TestKit.Processes;

namespace FlyMQ.Server.Tests.Helm;

/// <summary>The chart's pods, each in a network namespace on a bridge of the test's own. All end with the script.</summary>
[Trait("long", "cluster")]
public sealed class ChartPodsTests
{
    private const string Script = """
        trap '[ $? = 0 ] || tail -n 20 */log >&2' EXIT
        ip link add name pods type bridge && ip address add 10.244.0.1/24 dev pods && ip link set pods up
        echo '127.0.0.1 localhost' > hosts && mount --bind hosts /etc/hosts
        inside() { mapfile -t variables < $1/variables; exec nsenter -t ${net[$1]} -n env "${variables[@]}" "${@:2}"; }
        cli() { (inside 0 "$CLI" --data-dir 0/data "$@"); }
        ask() { curl -sSf --noproxy '*' --retry 90 --retry-delay 1 --retry-all-errors "http://flymq-$1.$DOMAIN:$2"; }
        kafka() { kcat -b flymq-$1.$DOMAIN -t orders -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-512 \
          -X sasl.username=admin -X "sasl.password=$PASSWORD" "${@:2}"; }
        start() { # POD ADDRESS
          unshare --net sleep 600 & net[$1]=$!
          until [ "$(readlink /proc/$!/ns/net)" != "$(readlink /proc/self/ns/net)" ]; do sleep 0.01; done
          ip link add name pod$2 type veth peer name eth0 netns $! && ip link set pod$2 master pods up
          nsenter -t $! -n sh -c "ip link set lo up && ip address add 10.244.0.$2/24 dev eth0 && ip link set eth0 up"
          mkdir -p $1/data/lost+found
          mapfile -t arguments < $1/arguments
          inside $1 "$BROKER" "${arguments[@]}" >> $1/log 2>&1 & broker[$1]=$!
          until nsenter -t ${net[$1]} -n curl -sf --noproxy '*' -o /dev/null localhost:9095/live; do kill -0 $!; sleep 0.1; done
          # As in Kubernetes, the name follows its pod.
          others=$(grep -v flymq-$1 hosts)
          printf '%s\n' "$others" "10.244.0.$2 flymq-$1.$DOMAIN" > hosts
        }

        for pod in 0 1 2; do start $pod 1$pod; done
        for pod in 0 1 2; do ask $pod 9095/ready >&2; done
        cli topics create orders --partitions 4 >&2
        echo first | kafka 0 -P -p 0

        kill ${broker[1]} && wait ${broker[1]} && ip link delete pod11
        start 1 21 && start 3 13
        for pod in 1 3; do ask $pod 9095/ready >&2; done
        cli cluster balance --yes >&2
        echo second | kafka 1 -P -p 0
        kafka 3 -C -p 0 -c 2
        cli cluster status -o json | jq -r '.nodes[] | "\(.address) \(.state) \(.quorum_role != "observer") \(.replicas > 0)"'
        ask 3 9094/metrics | grep '^flymq_health_ok{endpoint="live"'
        curl -s --noproxy '*' "http://flymq-3.$DOMAIN:8081/subjects" | jq .error_code
        curl -s --noproxy '*' -u "admin:$PASSWORD" "http://flymq-3.$DOMAIN:8081/config" | jq -r .compatibilityLevel
        """;

    [Fact]
    public async Task Three_pods_form_a_cluster_one_gets_another_address_and_a_fourth_joins_without_a_vote()
    {
        var chart = await RenderedChart.OfAsync("replicas=4");
        Array.ForEach(["curl", "jq", "kcat", "ip", "nsenter"], program => Programs.Require(program));
        var unshare = Programs.Require("unshare");
        var bridge = await ProgramRun.OfAsync(
            unshare,
            "--map-root-user --net ip link add name pods type bridge".Split(' ')
        );
        Assert.SkipUnless(bridge.ExitCode == 0, $"This machine makes no bridge in a namespace: {bridge.Error}");
        using var folder = new TempFolder();
        for (var pod = 0; pod < 4; pod++)
        {
            WritePod(chart, pod, Directory.CreateDirectory(Path.Combine(folder.Path, $"{pod}")).FullName);
        }

        var domain = $"{chart.Set["serviceName"]}.shop.svc.cluster.local";
        var run = await ProgramRun.OfAsync(
            unshare,
            [
                .. "--map-root-user --net --pid --fork --mount-proc --kill-child bash -euo pipefail -c".Split(' '),
                Script,
            ],
            limit: TimeSpan.FromMinutes(3),
            folder: folder.Path,
            environment: new Dictionary<string, string>
            {
                ["BROKER"] = Path.Combine(Repository.Root, "src/FlyMQ.Server/bin/Release/net11.0/flymq"),
                ["CLI"] = Path.Combine(Repository.Root, "src/FlyMQ.Cli/bin/Release/net11.0/flymq-cli"),
                ["DOMAIN"] = domain,
                ["PASSWORD"] = chart.VariablesOf(0)["FLYMQ_ADMIN_PASSWORD"],
                ["TMPDIR"] = folder.Path,
            }
        );

        Assert.Equal(
            [
                "first",
                "second",
                $"flymq-0.{domain}:9092 up true true",
                $"flymq-1.{domain}:9092 up true true",
                $"flymq-2.{domain}:9092 up true true",
                $"flymq-3.{domain}:9092 up false true",
                "flymq_health_ok{endpoint=\"live\"} 1",
                "40101",
                "BACKWARD",
            ],
            run.Succeeded().Lines
        );
    }

    // Folders of the test stand for the volumes.
    private static void WritePod(RenderedChart chart, int pod, string folder)
    {
        string Mounted(string text) =>
            text.Replace(
                    (string)chart.Container["volumeMounts"][0]["mountPath"]!,
                    $"{folder}/data",
                    StringComparison.Ordinal
                )
                .Replace((string)chart.Container["volumeMounts"][1]["mountPath"]!, folder, StringComparison.Ordinal);

        File.WriteAllText($"{folder}/flymq.json", Mounted(chart.Config));
        File.WriteAllLines($"{folder}/arguments", chart.ArgumentsOf(pod).Select(Mounted));
        File.WriteAllLines($"{folder}/variables", chart.VariablesOf(pod).Select(v => $"{v.Key}={v.Value}"));
    }
}
