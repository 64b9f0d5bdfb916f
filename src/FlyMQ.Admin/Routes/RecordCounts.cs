using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;

namespace FlyMQ.Admin.Routes;

/// <summary>Counts the records between offsets as a lag is counted: without markers, aborted and compacted records.</summary>
internal static class RecordCounts
{
    /// <returns>The sum. Where no leader can tell, each offset counts.</returns>
    public static async Task<long> SumAsync(AdminCall call, IEnumerable<RecordRange> asked)
    {
        List<RecordRange> ranges = [.. asked.Where(range => range.From < range.To)];
        var canAsk = call.Cluster.Nodes.Count == 1 || MetadataVersions.Of(call.Image) >= MetadataVersions.DeadJobs;
        var reports =
            canAsk && ranges.Count > 0
                ? (await call.ReportsAsync(new ReportRequest(ReportKind.RecordCounts, Ranges: ranges))).Answers
                : [];
        return ranges.Select((range, i) => reports.Max(report => report.Counts![i]) ?? range.To - range.From).Sum();
    }
}
