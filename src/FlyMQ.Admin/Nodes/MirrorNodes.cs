using FlyMQ.Coordination.Offsets;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Groups;

namespace FlyMQ.Admin.Nodes;

/// <summary>Carries the questions of mirrors in the nodes' reports.</summary>
internal sealed class MirrorNodes(AdminCluster cluster) : IMirrorNodes
{
    private static readonly TimeSpan ReadingWait = TimeSpan.FromSeconds(20);

    public async Task<(List<NodeCopies> Answers, List<int> Missing)> CopiesAsync(
        string name,
        IReadOnlyList<string>? topics,
        bool readsLogs,
        CancellationToken cancellation
    )
    {
        var request = new ReportRequest(
            readsLogs ? ReportKind.MirroredTransactions : ReportKind.Mirror,
            topics,
            Mirror: name
        );
        var (reports, missing) = await cluster.ReportsAsync(request, cancellation, readsLogs ? ReadingWait : null);
        return (reports.ConvertAll(report => new NodeCopies(report.Node, report.Mirror)), missing);
    }

    public async Task<(List<LocalGroup> Groups, List<int> Missing)> GroupsAsync(CancellationToken cancellation)
    {
        var (reports, missing) = await cluster.ReportsAsync(new ReportRequest(ReportKind.Groups), cancellation);
        var groups = reports.SelectMany(report => report.Groups!);
        return (
            [.. groups.Select(g => new LocalGroup(g.Id, g.Members, [.. g.Lags.Select(lag => lag.Topic)]))],
            missing
        );
    }

    public async Task<IReadOnlyList<MirroredCommit>?> CommitAsync(
        int node,
        IReadOnlyList<MirroredGroup> groups,
        CancellationToken cancellation
    ) =>
        (
            await cluster.ReportAsync(
                node,
                new ReportRequest(ReportKind.MirroredOffsets, Offsets: groups),
                cancellation
            )
        )?.Commits;
}
