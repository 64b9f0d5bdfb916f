using System.Text.Json;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Metrics;

/// <summary>Lets Prometheus work out panels for two nodes, beside a third one that is not chosen.</summary>
public sealed class DashboardOfCluster
{
    /// <summary>The values are those of the nodes a, b and c.</summary>
    private static readonly (
        string Panel,
        string Metric,
        string Labels,
        int[] Values,
        string Shown,
        int Value
    )[] Cases =
    [
        ("Consumer lag by group", "consumer_group_lag", "group='g',topic='t'", [30, 12, 100], "group='g'", 42),
        ("Trend of the lag", "consumer_group_lag_trend", "group='g',topic='t'", [5, -2, 100], "group='g',topic='t'", 3),
        (
            "Time to catch up",
            "consumer_group_catch_up_seconds",
            "group='g',topic='t'",
            [7, 9, 99],
            "group='g',topic='t'",
            9
        ),
        (
            "Assigned and never committed",
            "consumer_group_uncommitted_partitions",
            "group='g'",
            [1, 2, 9],
            "group='g'",
            3
        ),
        ("Members, on any coordinator", "cluster_group_members", "group='g'", [4, 4, 9], "group='g'", 4),
        ("Nodes that serve", "cluster_nodes", "", [2, 2, 1], "", 2),
        ("Partitions at risk", "partitions_under_replicated", "", [3, 4, 100], "", 7),
        ("Replica lag in time", "replica_lag_seconds", "replica='3'", [8, 6, 100], "replica='3'", 8),
    ];

    [Fact]
    public async Task Parts_are_summed_and_what_each_node_repeats_is_not()
    {
        var promtool = Programs.Require("promtool");
        var queries = Dashboard.Read().Queries.ToList();
        Dictionary<string, string> choice = new()
        {
            ["instance"] = "(a|b)",
            ["topic"] = ".*",
            ["group"] = ".*",
        };
        var tests = Cases.Select(c => new
        {
            interval = "1m",
            input_series = c.Values.Select(
                (value, node) =>
                    new
                    {
                        series = $"flymq_{c.Metric}{{instance='{"abc"[node]}',{c.Labels}}}",
                        values = $"{value} {value}",
                    }
            ),
            promql_expr_test = new[]
            {
                new
                {
                    expr = Dashboard.Substitute(queries.First(q => q.Panel == c.Panel).Expression, choice),
                    eval_time = "1m",
                    exp_samples = new[] { new { labels = $"{{{c.Shown}}}", value = c.Value } },
                },
            },
        });

        var folder = Directory.CreateTempSubdirectory("flymq-dashboard-");
        try
        {
            // JSON is YAML too.
            await File.WriteAllTextAsync(
                Path.Combine(folder.FullName, "t.yml"),
                JsonSerializer.Serialize(new { tests })
            );
            (await ProgramRun.OfAsync(promtool, ["test", "rules", "t.yml"], folder: folder.FullName)).Succeeded();
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
