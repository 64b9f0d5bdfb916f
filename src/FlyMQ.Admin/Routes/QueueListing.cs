using System.Globalization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.ShareGroups.Reports;

namespace FlyMQ.Admin.Routes;

/// <summary>The page of a share group's jobs that a request asks for, by topic, partition and offset.</summary>
internal sealed class QueueListing(AdminCall call)
{
    private readonly string? _topic = call.Text("topic");
    private readonly int? _partition = call.Number("partition", 0, int.MaxValue);
    private readonly RecordPlace? _cursor = CursorOf(call);

    public int Limit { get; } = call.Number("limit", 1, Paging.MaxLimit) ?? Paging.DefaultLimit;

    /// <summary>The places that are asked for, each with its first offset after the cursor.</summary>
    public List<QueuePlace> Of(IEnumerable<QueuePlace> places) =>
        [
            .. from place in places
            where (_topic ?? place.Topic) == place.Topic && (_partition ?? place.Partition) == place.Partition
            select place with
            {
                ListFrom = FirstIn(place),
            },
        ];

    /// <param name="jobs">One more than the limit, if there are so many.</param>
    public Page<T> PageOf<T>(
        IEnumerable<T> jobs,
        Func<T, RecordPlace> placeOf,
        long total,
        IReadOnlyList<int> missingNodes
    )
    {
        List<T> found = [.. jobs.Take(Limit + 1)];
        var next =
            found.Count > Limit && placeOf(found[Limit - 1]) is var last
                ? string.Create(CultureInfo.InvariantCulture, $"{last.Topic}:{last.Partition}:{last.Offset}")
                : null;
        return new Page<T>([.. found.Take(Limit)], next, int.CreateSaturating(total), missingNodes);
    }

    private static RecordPlace? CursorOf(AdminCall call) =>
        call.Text("cursor")?.Split(':') switch
        {
            null => null,
            [var topic, var partition, var offset]
                when int.TryParse(partition, NumberStyles.None, CultureInfo.InvariantCulture, out var index)
                    && long.TryParse(offset, NumberStyles.None, CultureInfo.InvariantCulture, out var last)
                    && last < long.MaxValue => new RecordPlace(topic, index, last),
            _ => throw call.NotAccepted("cursor", "the field next of the page before"),
        };

    private long FirstIn(QueuePlace place) =>
        _cursor is null
            ? 0
            : (string.CompareOrdinal(place.Topic, _cursor.Topic), place.Partition - _cursor.Partition) switch
            {
                (0, 0) => _cursor.Offset + 1,
                (> 0, _) or (0, > 0) => 0,
                _ => long.MaxValue,
            };
}
