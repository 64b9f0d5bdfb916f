using FlyMQ.Admin.Diagnosis;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.ShareGroups.Reports;

namespace FlyMQ.Admin.Routes;

/// <summary>
/// Collects a share group's unfinished records. A leader knows them, with their locks, while workers fetch from it.
/// For the other partitions the coordinator has the stored ones.
/// </summary>
internal static class QueueSurvey
{
    /// <param name="ask">Makes the question from the places that the user may see. Null counts all, and lists none.</param>
    public static async Task<QueueFacts> TakeAsync(
        AdminCall call,
        string id,
        int coordinator,
        Func<IEnumerable<QueuePlace>, QueueQuestion>? ask = null
    )
    {
        async Task<T> AskCoordinatorAsync<T>(ReportKind kind, QueueQuestion? question, Func<NodeReport, T?> field)
            where T : class =>
            await call.Cluster.ReportAsync(coordinator, new(kind, Group: id, Queue: question), call.Aborted)
                is { } report
            && field(report) is { } answer
                ? answer
                : throw ApiException.Of(ErrorCode.CoordinatorNotAvailable, $"The group {id}");

        var places = (await AskCoordinatorAsync(ReportKind.QueuePlaces, null, report => report.Places)).ToLookup(
            place => (bool)call.May(AclOperation.Describe, Resource.Topic(place.Topic))
        );
        var question = ask?.Invoke(places[true]) ?? new QueueQuestion([.. places[true]]);
        var (reports, missing) = await call.ReportsAsync(new(ReportKind.LedQueue, Group: id, Queue: question));

        // While a leadership moves, two nodes may report one partition.
        var led = reports.SelectMany(report => report.Queue!.Parts).ToLookup(part => (part.Topic, part.Partition));
        QueuePart? LedAt(QueuePlace place) =>
            led[(place.Topic, place.Partition)].MaxBy(part => part.Content?.NextOffset);
        List<QueuePlace> idle =
        [
            .. from place in question.Places
            let part = LedAt(place)
            where part?.Content is null
            select place with
            {
                LogStart = part?.Log?.Start ?? 0,
            },
        ];
        var stored = (
            idle.Count == 0
                ? []
                : await AskCoordinatorAsync(ReportKind.StoredQueue, question with { Places = idle }, r =>
                    r.Queue?.Parts
                )
        ).ToDictionary(part => (part.Topic, part.Partition), part => part.Content);
        return new QueueFacts(
            call.Features.Sharing.Parts.RulesOf(id),
            [
                .. from place in question.Places
                let part = LedAt(place)
                let content = part?.Content ?? stored.GetValueOrDefault((place.Topic, place.Partition))
                where content is not null
                select new QueuePartitionFacts(
                    place.Topic,
                    place.Partition,
                    part?.Log,
                    content,
                    part?.Content is not null
                ),
            ]
        )
        {
            IdleSeconds = reports.Min(report => report.Queue!.IdleSeconds),
            HasHiddenTopics = places.Contains(false),
            MissingNodes = missing,
        };
    }
}
