using System.Text;
using FlyMQ.TestKit.Processes;
using YamlDotNet.RepresentationModel;

namespace FlyMQ.Server.Tests.Helm;

/// <summary>What helm makes of the chart, as the release "flymq" in the namespace "shop".</summary>
internal sealed class RenderedChart(List<YamlNode> objects)
{
    public YamlNode Set => this["StatefulSet"]["spec"];

    public YamlNode Container => Set["template"]["spec"]["containers"][0];

    public string Config => (string)this["ConfigMap"]["data"]["flymq.json"]!;

    public IEnumerable<string?> Kinds => objects.Select(o => (string?)o["kind"]);

    public YamlNode this[string kind, string? name = "flymq"] =>
        objects.Single(o => (string?)o["kind"] == kind && (string?)o["metadata"]["name"] == name);

    /// <summary>Skips the test without helm.</summary>
    public static Task<ProgramRun> HelmAsync(string command, params string[] values)
    {
        var helm = Programs.Find("helm");
        Installed.Require(helm is not null, "helm is not installed");
        return ProgramRun.OfAsync(
            helm,
            [
                .. command.Split(' '),
                "deploy/helm/flymq",
                "--namespace=shop",
                "--kube-version=1.28.0",
                .. values.Select(v => $"--set={v}"),
            ],
            folder: Repository.Root
        );
    }

    public static async Task<RenderedChart> OfAsync(params string[] values) =>
        new(Parse((await HelmAsync("template flymq", values)).Succeeded().Output));

    public static List<YamlNode> Parse(string text)
    {
        var yaml = new YamlStream();
        yaml.Load(new StringReader(text));
        return [.. yaml.Documents.Select(d => d.RootNode)];
    }

    /// <summary>A pod's variables, filled in as the kubelet does.</summary>
    public Dictionary<string, string> VariablesOf(int pod) =>
        ((YamlSequenceNode)Container["env"]).ToDictionary(
            v => (string)v["name"]!,
            v =>
                ((YamlMappingNode)v).Children.TryGetValue("value", out var value)
                    ? (string)value!
                    : ValueOf((YamlMappingNode)v["valueFrom"], pod)
        );

    public IEnumerable<string> ArgumentsOf(int pod) =>
        ((YamlSequenceNode)Container["args"]).Select(argument =>
            VariablesOf(pod)
                .Aggregate((string)argument!, (text, v) =>
                    text.Replace($"$({v.Key})", v.Value, StringComparison.Ordinal)
                )
        );

    private string ValueOf(YamlMappingNode source, int pod) =>
        source.Children.TryGetValue("secretKeyRef", out var secret)
            ? Encoding.UTF8.GetString(
                Convert.FromBase64String((string)this["Secret", (string?)secret["name"]]["data"][secret["key"]]!)
            )
            : (string?)source["fieldRef"]["fieldPath"] switch
            {
                "metadata.name" => $"flymq-{pod}",
                "metadata.labels['apps.kubernetes.io/pod-index']" => $"{pod}",
                var other => throw new InvalidDataException($"The test does not know the field {other}."),
            };
}
