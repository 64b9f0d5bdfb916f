using System.Text.Json.Nodes;
using FlyMQ.Observability.Process;
using FlyMQ.Server.Tests.Health;
using YamlDotNet.RepresentationModel;

namespace FlyMQ.Server.Tests.Helm;

public sealed class ChartTests
{
    private static readonly string[] Monitoring =
    [
        "serviceMonitor.enabled=true",
        "alerts.enabled=true",
        "dashboard.enabled=true",
    ];

    [Fact]
    public async Task The_chart_passes_lint_and_refuses_wrong_values()
    {
        (await RenderedChart.HelmAsync("lint --strict", [.. Monitoring, "tlsSecret=tls"])).Succeeded();
        var wrong = await RenderedChart.HelmAsync("template flymq", "replicas=2", "storage.sise=1Ti");
        Assert.Contains("replicas", wrong.Error, StringComparison.Ordinal);
        Assert.Contains("sise", wrong.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Three_pods_start_together_with_the_fixed_probes_and_more_restart_none()
    {
        var chart = await RenderedChart.OfAsync();
        Assert.Equal(("3", "Parallel"), ((string?)chart.Set["replicas"], (string?)chart.Set["podManagementPolicy"]));
        Assert.Equal($"flymq:{ProductVersion.Text.Split('+')[0]}", (string?)chart.Container["image"]);
        FixedProbes.Check(chart.Container);

        var (labels, nodes, budget) = (
            chart.Set["template"]["metadata"]["labels"],
            chart["Service", (string?)chart.Set["serviceName"]]["spec"],
            chart["PodDisruptionBudget"]["spec"]
        );
        Assert.Equal(
            [labels, labels, labels],
            new[] { nodes["selector"], chart["Service"]["spec"]["selector"], budget["selector"]["matchLabels"] }
        );
        Assert.Equal(("true", "1"), ((string?)nodes["publishNotReadyAddresses"], (string?)budget["maxUnavailable"]));
        Assert.Equal(chart.Set["template"], (await RenderedChart.OfAsync("replicas=5")).Set["template"]);
    }

    [Fact]
    public async Task Only_the_job_restarts_pods_and_no_service_or_budget_counts_it()
    {
        var chart = await RenderedChart.OfAsync();
        var job = chart["Job", "flymq-roll"]["spec"]["template"];

        Assert.Equal("100000", (string?)chart.Set["updateStrategy"]["rollingUpdate"]["partition"]);
        Assert.Equal(
            "/usr/bin/flymq-cli cluster roll flymq",
            string.Join(' ', (YamlSequenceNode)job["spec"]["containers"][0]["command"])
        );
        Assert.NotEqual(chart.Set["selector"]["matchLabels"], job["metadata"]["labels"]);
        var without = await RenderedChart.OfAsync("roll.enabled=false");
        Assert.DoesNotContain("Role", without.Kinds);
        Assert.DoesNotContain("updateStrategy", ((YamlMappingNode)without.Set).Children.Keys.Select(key => $"{key}"));
    }

    [Theory]
    [InlineData("replicas=3", "fsGroup=10001 runAsGroup=10001 runAsUser=10001")]
    [InlineData("podSecurityContext=null", "fsGroup=10001 runAsGroup=10001 runAsUser=10001")]
    [InlineData("podSecurityContext.runAsUser=1000680000", "fsGroup=10001 runAsGroup=10001 runAsUser=1000680000")]
    [InlineData(
        "podSecurityContext.runAsUser=null,podSecurityContext.runAsGroup=null,podSecurityContext.fsGroup=null",
        ""
    )]
    public async Task The_ids_of_all_pods_can_be_set_or_left_to_the_platform(string values, string ids)
    {
        var chart = await RenderedChart.OfAsync(values, "recover.node=0");

        Assert.All([chart.Set, chart["Job", "flymq-roll"]["spec"], chart["Job", "flymq-recover"]["spec"]], owner =>
        {
            var context = (YamlMappingNode)owner["template"]["spec"]["securityContext"];
            var found = context.Where(field => $"{field.Key}" is "runAsUser" or "runAsGroup" or "fsGroup");
            Assert.Equal(ids, string.Join(' ', found.Select(field => $"{field.Key}={field.Value}")));
            Assert.Equal("true", (string?)context["runAsNonRoot"]);
        });
    }

    [Fact]
    public async Task The_key_of_a_bucket_comes_from_a_Secret()
    {
        var chart = await RenderedChart.OfAsync(
            "tiering.bucket=records,tiering.endpoint=https://minio:9000,tiering.existingSecret=s3"
        );

        Assert.Equal(
            [
                "BUCKET records",
                "ENDPOINT https://minio:9000",
                "ACCESS_KEY_ID s3/access-key-id",
                "SECRET_ACCESS_KEY s3/secret-access-key",
            ],
            from YamlMappingNode variable in (YamlSequenceNode)chart.Container["env"]
            where $"{variable["name"]}".StartsWith("FLYMQ_TIERING_S3_", StringComparison.Ordinal)
            let secret = variable.Children.TryGetValue("valueFrom", out var source) ? source["secretKeyRef"] : null
            select $"{$"{variable["name"]}"[17..]} {(secret is null ? variable["value"] : $"{secret["name"]}/{secret["key"]}")}"
        );
        Assert.DoesNotContain(
            "serviceAccountName",
            ((YamlMappingNode)chart.Set["template"]["spec"]).Children.Keys.Select(key => $"{key}")
        );
    }

    [Fact]
    public async Task The_role_of_a_bucket_comes_with_the_nodes_own_service_account()
    {
        var chart = await RenderedChart.OfAsync(
            "tiering.bucket=records,tiering.region=eu-central-1,tiering.platformCredentials=true",
            @"serviceAccount.annotations.eks\.amazonaws\.com/role-arn=arn:aws:iam::1:role/flymq"
        );

        var account = chart["ServiceAccount", (string?)chart.Set["template"]["spec"]["serviceAccountName"]];
        Assert.Equal(
            "arn:aws:iam::1:role/flymq",
            (string?)account["metadata"]["annotations"]["eks.amazonaws.com/role-arn"]
        );
        var bucket = BucketOf(chart.VariablesOf(0));
        Assert.Equal(("records", "eu-central-1", true), (bucket.Name, bucket.Region, bucket.UsesPlatformCredentials));
    }

    [Theory]
    [InlineData("tiering.existingSecret=s3", "needs tiering.region or")]
    [InlineData("tiering.region=r", "needs either")]
    [InlineData("tiering.region=r,tiering.existingSecret=s3,tiering.platformCredentials=true", "needs either")]
    public async Task A_bucket_needs_its_place_and_one_kind_of_credentials(string values, string refusal) =>
        Assert.Contains(
            refusal,
            (await RenderedChart.HelmAsync("template flymq", "tiering.bucket=records", values)).Error,
            StringComparison.Ordinal
        );

    [Fact]
    public async Task A_folder_as_the_bucket_is_a_claim_that_all_pods_mount()
    {
        var chart = await RenderedChart.OfAsync("tiering.url=file:///mnt/records,tiering.existingClaim=shared");

        var mount = ((YamlSequenceNode)chart.Container["volumeMounts"]).Last();
        var volume = ((YamlSequenceNode)chart.Set["template"]["spec"]["volumes"]).Last();
        Assert.Equal(BucketOf(chart.VariablesOf(0)).Name, $"{mount["mountPath"]}");
        Assert.Equal(
            ($"{mount["name"]}", "shared"),
            ($"{volume["name"]}", $"{volume["persistentVolumeClaim"]["claimName"]}")
        );
    }

    [Fact]
    public async Task A_container_at_Azure_gets_its_key_from_a_secret()
    {
        var chart = await RenderedChart.OfAsync(
            "tiering.url=azure://records/flymq,tiering.account=mine,tiering.existingSecret=azure"
        );
        Dictionary<string, string> secret = new() { ["azure/account-key"] = "a2V5", ["azure/sas-token"] = "" };

        var bucket = BucketOf(
            ((YamlSequenceNode)chart.Container["env"])
                .Cast<YamlMappingNode>()
                .Where(variable => $"{variable["name"]}".StartsWith("FLYMQ_TIERING_", StringComparison.Ordinal))
                .ToDictionary(
                    variable => $"{variable["name"]}",
                    variable =>
                        variable.Children.TryGetValue("valueFrom", out var source)
                            ? secret[$"{source["secretKeyRef"]["name"]}/{source["secretKeyRef"]["key"]}"]
                            : $"{variable["value"]}"
                )
        );

        Assert.Equal(("azure://records/flymq", "mine", "a2V5"), ($"{bucket}", bucket.Account, bucket.AccountKey));
    }

    [Fact]
    public void The_compose_file_has_a_bucket_only_if_its_environment_names_one()
    {
        var file = RenderedChart.Parse(File.ReadAllText(Path.Combine(Repository.Root, "deploy/compose/compose.yaml")));
        var passedOn = ((YamlMappingNode)file[0]["x-settings"])
            .Where(setting => $"{setting.Value}" == $"${{{setting.Key}:-}}")
            .ToDictionary(setting => $"{setting.Key}", _ => "");
        Assert.Null(BucketOf(passedOn).Name);

        foreach (var key in (string[])["BUCKET", "REGION", "ACCESS_KEY_ID", "SECRET_ACCESS_KEY"])
        {
            Assert.Contains($"FLYMQ_TIERING_S3_{key}", passedOn);
            passedOn[$"FLYMQ_TIERING_S3_{key}"] = "given";
        }

        Assert.True(BucketOf(passedOn) is { Name: "given", SecretAccessKey: "given", Endpoint: null });
    }

    private static Tiering.BucketOptions BucketOf(Dictionary<string, string> variables)
    {
        var ofBucket = variables.Where(each => each.Key.StartsWith("FLYMQ_TIERING_", StringComparison.Ordinal));
        var config = Hosting.Options.OptionsLoader.Load(
            new Dictionary<string, string>(),
            ofBucket.ToDictionary(),
            file: null
        );
        Assert.Empty(config.Problems);
        return config.Options!.Bucket;
    }

    [Fact]
    public async Task Secrets_and_keys_of_the_operator_reach_the_pods()
    {
        var chart = await RenderedChart.OfAsync(
            "existingSecret=mine",
            "tlsSecret=tls",
            "config.security.session_ms=86400000"
        );
        Assert.DoesNotContain("Secret", chart.Kinds);
        Assert.Equal("mine", (string?)chart.Container["env"][2]["valueFrom"]["secretKeyRef"]["name"]);
        var security = JsonNode.Parse(chart.Config)!["security"]!;
        Assert.Equal(("86400000", "SASL_SSL"), ($"{security["session_ms"]}", $"{security["protocols"]!["clients"]}"));
        Assert.Equal($"{chart.Container["volumeMounts"][3]["mountPath"]}/tls.key", $"{security["tls"]!["key_file"]}");
    }

    [Theory]
    [InlineData("replicas=3", "*:8081", false)]
    [InlineData("tlsSecret=tls", "*:8081", true)]
    [InlineData("tlsSecret=tls,config.schemas.tls=false,config.schemas.listen=localhost:8081", null, null)]
    public async Task The_service_offers_the_schema_registry_with_the_TLS_of_the_nodes(
        string values,
        string? listen,
        bool? tls
    )
    {
        var chart = await RenderedChart.OfAsync(values);
        var variables = chart.VariablesOf(0);

        Assert.Equal(listen, variables.GetValueOrDefault("FLYMQ_SCHEMAS_LISTEN"));
        Assert.Equal(tls, variables.TryGetValue("FLYMQ_SCHEMAS_TLS", out var text) ? bool.Parse(text) : null);
        // A pod of release 6035b765 reads the new ConfigMap if it restarts during an upgrade.
        Assert.Equal(listen is null, JsonNode.Parse(chart.Config)!.AsObject().ContainsKey("schemas"));
        Assert.Contains((YamlSequenceNode)chart["Service"]["spec"]["ports"], port => (string?)port["port"] == "8081");
    }

    [Fact]
    public async Task Alerts_and_dashboard_are_those_of_the_examples()
    {
        static string Example(string path) => File.ReadAllText(Path.Combine(Repository.Root, "examples", path));
        static YamlSequenceNode Groups(string name) =>
            (YamlSequenceNode)RenderedChart.Parse(Example($"prometheus/{name}.rules.yml"))[0]["groups"];

        var chart = await RenderedChart.OfAsync(Monitoring);
        Assert.True(
            new YamlSequenceNode(Groups("recording").Concat(Groups("alerts"))).Equals(
                chart["PrometheusRule"]["spec"]["groups"]
            )
        );
        Assert.True(
            JsonNode.DeepEquals(
                JsonNode.Parse(Example("grafana/flymq-dashboard.json"))!["panels"],
                JsonNode.Parse((string)chart["ConfigMap", "flymq-dashboard"]["data"]["flymq.json"]!)!["panels"]
            )
        );

        var (monitor, labels) = (
            chart["ServiceMonitor"]["spec"],
            chart["Service", "flymq-nodes"]["metadata"]["labels"]
        );
        Assert.All((YamlMappingNode)monitor["selector"]["matchLabels"], label =>
            Assert.Equal(label.Value, labels[label.Key])
        );
        Assert.Equal("flymq", (string?)labels[monitor["jobLabel"]]);
    }
}
