using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Diagnosis;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;

namespace FlyMQ.Admin.Routes;

/// <summary>The records that a reset moves a consumer group over, from the places at which its lag begins.</summary>
/// <param name="Doubt">A sentence if some of those places are unknown.</param>
internal sealed record PassedRecords(RecordCount Again, RecordCount Skipped, string? Doubt)
{
    public static async Task<PassedRecords> CountAsync(
        AdminCall call,
        string id,
        List<OffsetMove> moves,
        Dictionary<(string, int), long> logStarts
    )
    {
        var places = await UncommittedPlacesAsync(call, id, moves);
        List<RecordRange> ranges = [];
        var unknown = 0;
        foreach (var move in moves)
        {
            var key = (move.Topic, move.Partition);
            var place = move.OldOffset ?? places[key].Min();
            unknown += place is null && move.NewOffset > logStarts[key] ? 1 : 0;
            ranges.Add(new RecordRange(move.Topic, move.Partition, place ?? logStarts[key], move.NewOffset));
        }

        var again = await RecordCounts.SumAsync(call, ranges.Select(r => r with { From = r.To, To = r.From }));
        var skipped = await RecordCounts.SumAsync(call, ranges);
        return unknown == 0
            ? new PassedRecords(again, skipped, Doubt: null)
            : new PassedRecords(
                again,
                skipped with
                {
                    IsUpperBound = true,
                },
                $"It is unknown where the group would have begun in {Phrases.Count(unknown, "partition")}, so all "
                    + "records before the new offset count as skipped there."
            );
    }

    /// <summary>A topic that the group has neither read nor committed in has none.</summary>
    private static async Task<ILookup<(string, int), long?>> UncommittedPlacesAsync(
        AdminCall call,
        string id,
        List<OffsetMove> moves
    )
    {
        List<string> topics = [.. moves.Where(move => move.OldOffset is null).Select(move => move.Topic).Distinct()];
        topics = topics.Count > 0 ? [.. topics.Intersect(await GroupRoutes.TopicsAsync(call, id))] : [];
        var reports =
            topics.Count > 0 ? (await call.ReportsAsync(new(ReportKind.GroupReading, topics, id))).Answers : [];
        return reports
            .SelectMany(report => report.Reading!.Partitions)
            .ToLookup(p => (p.Topic, p.Partition), p => (long?)p.Next);
    }
}
