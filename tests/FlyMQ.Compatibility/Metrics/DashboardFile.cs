using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using FlyMQ.TestKit.Telemetry;

namespace FlyMQ.Compatibility.Metrics;

/// <summary>The rules for the dashboard's file that Grafana's import and a reader expect.</summary>
public sealed class DashboardFile
{
    private static readonly Dashboard File = Dashboard.Read();

    [Fact]
    public void It_can_be_imported_under_one_address_for_ever()
    {
        Assert.Equal("flymq", (string?)File.Json["uid"]);
        Assert.Null(File.Json["id"]);
        // 38 is Grafana 10.0's; later ones migrate it.
        Assert.Equal(38, (int?)File.Json["schemaVersion"]);
        Assert.Equal(["prometheus"], File.Json["__inputs"]!.AsArray().Select(i => (string)i!["pluginId"]!));
        Assert.Equal(["datasource", "instance", "topic", "group"], File.Json["templating"]!["list"]!.AsArray().Select(v => (string)v!["name"]!));
        var required = File.Json["__requires"]!.AsArray().Where(r => (string?)r!["type"] == "panel").Select(r => (string)r!["id"]!);
        Assert.Equal(File.Panels.Select(p => (string)p.Panel["type"]!).Distinct().Order(), required.Order());
    }

    [Fact]
    public void It_begins_with_whether_all_is_well_shows_some_twenty_panels_and_folds_the_rest_by_question()
    {
        Assert.Equal(["Verdict", "Alerts", "Worst group", "Disk is full in", "Errors", "Produce p99", "Restarts"], File.Panels.TakeWhile(p => p.Row == "Is it well?").Select(p => (string)p.Panel["title"]!));
        var inView = File.Json["panels"]!.AsArray().ToLookup(p => (string?)p!["type"] == "row");
        Assert.InRange(inView[false].Count(), 15, 24);
        Assert.All(inView[true], row => Assert.Equal((bool)row!["collapsed"]!, row["panels"]!.AsArray().Count > 0));
        Assert.All(inView[true].Skip(6), row => Assert.True((bool)row!["collapsed"]! && ((string)row["title"]!).EndsWith('?'), $"{row["title"]} is no folded question"));
    }

    [Fact]
    public void Each_query_shows_the_chosen_nodes_together_or_names_each()
    {
        var broker = File.Json["templating"]!["list"]!.AsArray().Single(v => (string?)v!["name"] == "instance")!;
        Assert.True((bool)broker["multi"]! && (bool)broker["includeAll"]!);
        Assert.Equal("$__all", (string?)broker["current"]!["value"]![0]);
        Assert.All(File.Queries, query => Assert.True(Regex.IsMatch(query.Expression, @"\b(sum|max|min|count)(\(| by \((?!instance))") || query.Type == "table" || query.Legend.Contains("{{instance}}", StringComparison.Ordinal), query.Panel));
        Assert.StartsWith("max by (instance) (", File.Queries.First().Expression, StringComparison.Ordinal);
        Assert.All(File.Queries.Skip(1), query => Assert.DoesNotMatch("""(flymq_[\w:]+|ALERTS)(?![\w:]|\{instance=~"\$instance")""", query.Expression));
    }

    [Fact]
    public void The_axes_of_lags_and_percentiles_survive_an_outlier() => Assert.All(
        File.Panels.Select(p => p.Panel).Where(p => (string?)p["type"] == "timeseries" && Regex.IsMatch((string)p["targets"]![0]!["expr"]!, @"histogram_quantile|_lag(_seconds)?\{")),
        panel => Assert.Equal("symlog", (string?)panel["fieldConfig"]!["defaults"]!["custom"]!["scaleDistribution"]?["type"]));

    [Fact]
    public void The_groups_after_the_first_have_their_fixed_titles() => Assert.Equal(
        ["Message throughput", "Consumer lag by group", "Latency percentiles", "Cluster health and leader status", "Storage utilization"],
        File.Panels.Select(p => p.Row).Distinct().Skip(1).Take(5));

    [Fact]
    public void Exemplars_are_asked_for_where_the_broker_has_them_once_for_each_panel()
    {
        var asked = File.Queries.Where(q => q.HasExemplars).ToList();
        Assert.All(asked, query => Assert.Matches("flymq_(produce|consume)_latency_seconds_bucket", query.Expression));
        Assert.Distinct(asked.Select(q => q.Panel));
        Assert.Equal(
            File.Queries.Where(q => q.Row != "Is it well?" && Regex.IsMatch(q.Expression, "flymq_(produce|consume)_latency_seconds_bucket")).Select(q => q.Panel).Distinct(), asked.Select(q => q.Panel));
    }

    [Fact]
    public void Every_panel_has_a_title_a_description_a_unit_and_legends_and_a_place_of_its_own()
    {
        var panels = File.Json["panels"]!.AsArray();
        Assert.Distinct(panels.Union(File.Panels.Select(p => p.Panel)).Select(p => (int)p!["id"]!));
        foreach (var (_, panel) in File.Panels)
        {
            var title = (string)panel["title"]!;
            Assert.True(((string?)panel["description"])?.Length > 10, $"{title} has no description");
            var unit = (string?)panel["fieldConfig"]!["defaults"]!["unit"] ?? (string?)panel["options"]!["yAxis"]?["unit"];
            Assert.False(string.IsNullOrEmpty(unit), $"{title} has no unit");
            Assert.All(panel["targets"]!.AsArray(), query => Assert.False(string.IsNullOrEmpty((string?)query!["legendFormat"]), $"{title} has no legend"));
            Assert.All(panel["targets"]!.AsArray().Append(panel), part => Assert.Equal("${datasource}", (string?)part!["datasource"]!["uid"]));
        }

        foreach (var together in panels.Select(p => p!["panels"]?.AsArray()).OfType<JsonArray>().Append(panels))
        {
            var taken = new HashSet<(int, int)>();
            Assert.All(together, panel => Assert.True(Cells(panel!).All(taken.Add), $"{panel!["title"]} lies on another panel"));
        }

        Assert.Contains(File.Panels, p => (string?)p.Panel["type"] == "heatmap");
    }

    [Fact]
    public void It_shows_all_documented_metrics_and_no_others()
    {
        var metrics = FixedMetrics.NamesIn(System.IO.File.ReadAllText(Path.Combine(Repository.Root, "docs/metrics.md")));
        Assert.True(metrics.Count > 80, "the documentation's tables are not found");
        var shown = RuleFiles.MetricsIn(string.Join('\n', File.Queries.Select(q => q.Expression)));
        string[] Samples(string metric) => [metric, $"{metric}_bucket", $"{metric}_sum", $"{metric}_count"];
        Assert.Empty(shown.Except(metrics.SelectMany(Samples)).Except(RuleFiles.RecordedNames));
        Assert.All(metrics, metric => Assert.True(Samples(metric).Any(shown.Contains), $"no panel shows {metric}"));
    }

    private static IEnumerable<(int, int)> Cells(JsonNode panel)
    {
        var place = panel["gridPos"]!;
        return from x in Enumerable.Range((int)place["x"]!, (int)place["w"]!) from y in Enumerable.Range((int)place["y"]!, (int)place["h"]!) select (x, y);
    }
}
