using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;

namespace FlyMQ.Admin.Routes;

/// <summary>Counts the records between offsets as a lag is counted: without markers, aborted and compacted records.</summary>
internal static class RecordCounts
{
    /// <returns>The sum. Where no leader can tell, each offset counts, and it is an upper bound.</returns>
    public static async Task<RecordCount> SumAsync(AdminCall call, IEnumerable<RecordRange> asked)
    {
        List<RecordRange> ranges = [.. asked.Where(range => range.From < range.To)];
        var canAsk = call.Cluster.Nodes.Count == 1 || MetadataVersions.Of(call.Image) >= MetadataVersions.DeadJobs;
        var reports =
            canAsk && ranges.Count > 0
                ? (await call.ReportsAsync(new ReportRequest(ReportKind.RecordCounts, Ranges: ranges))).Answers
                : [];
        List<RecordCount> counts =
        [
            .. ranges.Select(
                (range, i) =>
                    reports.Select(report => report.Counts![i]).MaxBy(count => count?.Records ?? -1)
                    ?? new RecordCount(range.To - range.From, IsUpperBound: true)
            ),
        ];
        return new RecordCount(counts.Sum(count => count.Records), counts.Exists(count => count.IsUpperBound));
    }
}
