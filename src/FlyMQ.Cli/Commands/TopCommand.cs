using System.CommandLine;
using System.Diagnostics;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli top</c>: health, traffic, the busiest topics and the groups that are furthest behind.</summary>
internal sealed class TopCommand(AdminCalls api, int rows)
{
    private const int UsualRows = 5;
    private const int ChartPoints = 30;
    private const string Bars = "▁▂▃▄▅▆▇█";

    private readonly Stopwatch _sinceCounts = new();
    private Dictionary<string, long?> _counts = [];

    public static Command Create()
    {
        var rows = Inputs
            .Number("--rows", $"The most topics and groups to show; {UsualRows} by default.", 1, 1000)
            .Or("-n");
        return new ApiCommand(
            "top",
            "Shows traffic, latency, topics and lag, live.",
            [rows, Watch.Interval, Watch.Count],
            run => Watch.RunAsync(run, new TopCommand(run.Api, (int)(run.Get(rows) ?? UsualRows)).AskAsync)
        );
    }

    private static string Chart(IEnumerable<double> values)
    {
        double[] shown = [.. values.TakeLast(ChartPoints)];
        var highest = shown.DefaultIfEmpty().Max();
        return string.Concat(
            shown.Select(value => Bars[value > 0 ? (int)Math.Ceiling(value / highest * (Bars.Length - 1)) : 0])
        );
    }

    private static Grid TrafficGrid(IReadOnlyList<TrafficPoint> history)
    {
        var now = history is [.., var last] ? last : null;
        (string Name, double? Records, double? Bytes, Percentiles? Latency, string Chart)[] ways =
        [
            ("produce", now?.RecordsIn, now?.BytesIn, now?.Produce, Chart(history.Select(point => point.BytesIn))),
            ("fetch", now?.RecordsOut, now?.BytesOut, now?.Fetch, Chart(history.Select(point => point.BytesOut))),
        ];
        return Grid.Of(
            ways,
            ("traffic", w => w.Name),
            ("records/s", w => Cell.Decimal(w.Records)),
            ("bytes/s", w => Cell.Bytes(w.Bytes)),
            ("p50", w => Cell.Milliseconds(w.Latency?.P50Ms)),
            ("p99", w => Cell.Milliseconds(w.Latency?.P99Ms)),
            ("history", w => w.Chart)
        );
    }

    private async Task<Answer> AskAsync()
    {
        var cluster = await api.GetAsync<ClusterInfo>("cluster");
        var overview = await api.GetAsync<Overview>("overview");
        var groups = await api.GetAsync<Page<GroupInfo>>(
            new ApiPath("groups").With("sort", "lag_seconds").With("limit", rows)
        );
        var topics = BusiestOf(await api.ListAsync<TopicInfo>("topics"));
        api.MissingNodes.UnionWith([.. overview.MissingNodes, .. groups.MissingNodes]);

        var now = overview.History is [.., var last] ? last : null;
        var status = ClusterCommands.StatusOf(cluster.Status);
        var summary =
            $"{cluster.Status}: {cluster.Nodes.Count(node => node.State == "up")} of {Words.Count(cluster.Nodes.Count, "node")} up, "
            + $"{Words.Count(cluster.Topics, "topic")}, {Words.Count(cluster.Partitions, "partition")}, {Words.Count(groups.Total, "group")}";
        return new Answer(
            Json.ObjectOf(
                ("cluster", Json.Of(cluster)),
                ("traffic", now is null ? json => json.WriteNullValue() : Json.Of(now)),
                ("topics", Json.ArrayOf(topics.Select(topic => topic.Topic))),
                ("groups", Json.ArrayOf(groups.Items))
            ),
            Grid.Of(
                [now],
                ("status", _ => status),
                ("records_in", p => Cell.Decimal(p?.RecordsIn)),
                ("records_out", p => Cell.Decimal(p?.RecordsOut)),
                ("bytes_in", p => Cell.Decimal(p?.BytesIn)),
                ("bytes_out", p => Cell.Decimal(p?.BytesOut)),
                ("produce_p99_ms", p => Cell.Decimal(p?.Produce?.P99Ms)),
                ("fetch_p99_ms", p => Cell.Decimal(p?.Fetch?.P99Ms))
            ),
            new Report()
                .Line(summary, status.Tone)
                .TableIfAny(ClusterCommands.ProblemGrid(cluster.Problems))
                .Table(TrafficGrid(overview.History))
                .TableIfAny(
                    Grid.Of(
                        topics,
                        ("topic", t => t.Topic.Name),
                        ("records/s", t => Cell.Decimal(t.Rate)),
                        ("records", t => t.Topic.Records),
                        ("size", t => Cell.Bytes(t.Topic.Bytes))
                    )
                )
                .TableIfAny(GroupCommands.LagGrid(groups.Items))
        );
    }

    // A count falls when a partition gets a new leader. The rate is unknown then, as in the first update.
    private List<(TopicInfo Topic, double? Rate)> BusiestOf(IReadOnlyList<TopicInfo> topics)
    {
        var (before, seconds) = (_counts, _sinceCounts.Elapsed.TotalSeconds);
        _counts = topics.ToDictionary(topic => topic.Id, topic => topic.RecordsIn);
        _sinceCounts.Restart();
        return
        [
            .. topics
                .Select(t =>
                    (
                        Topic: t,
                        Rate: t.RecordsIn - before.GetValueOrDefault(t.Id) is >= 0 and { } added
                            ? added / seconds
                            : (double?)null
                    )
                )
                .OrderByDescending(t => t.Rate ?? 0)
                .ThenByDescending(t => t.Topic.Bytes)
                .Take(rows),
        ];
    }
}
