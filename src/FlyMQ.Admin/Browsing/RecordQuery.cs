using System.Globalization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Admin.Browsing;

/// <summary>The parameters of a request for records.</summary>
internal sealed class RecordQuery
{
    private const int MaxWaitMs = 30_000;

    public RecordQuery(AdminCall call, TopicImage topic)
    {
        var asked = PartitionsIn(call);
        (Partitions, HasAllPartitions) = (AskedPartitions.Of(topic, asked), asked is null);
        IsDescending = call.Choice("order", "asc", "desc") == "desc";
        ReadsCommitted = call.Choice("isolation", "read_committed", "read_uncommitted") == "read_committed";
        (From, Until) = (PositionOf(call, "from"), PositionOf(call, "until"));
        if (Until is not null && From?.IsAfter(Until) == true)
        {
            throw ApiException.Bad($"from, {From.Describe(call.Now)}, lies after until, {Until.Describe(call.Now)}.");
        }

        Limit = call.Number("limit", 1, Paging.MaxLimit) ?? Paging.DefaultLimit;
        MaxValueBytes = call.Number("max_value_bytes", 0, int.MaxValue) ?? int.MaxValue;
        Wait = TimeSpan.FromMilliseconds(call.Number("wait_ms", 0, MaxWaitMs) ?? 0);
        Decoder = call.Flag(RecordDecoder.Parameter.Name) ? new RecordDecoder(call) : null;
        Filter = new RecordFilter(call, Decoder) is { IsEmpty: false } filter ? filter : null;
    }

    // Every record that the other query's reader may see, the newest first and without its value.
    private RecordQuery(RecordQuery other) =>
        (Partitions, IsDescending, ReadsCommitted, Limit) = (
            other.Partitions,
            true,
            other.ReadsCommitted,
            Paging.MaxLimit
        );

    public static QueryParameter Partition { get; } = new("partition", "One partition, or several like 0,2,5.");

    public static QueryParameter[] Parameters { get; } =
    [
        Partition,
        new("order", "asc, or desc for the newest first."),
        new("from", "earliest, latest, an offset, -10 for the last ten of each partition, or a time."),
        new("until", "The offset or time before which the records end, or latest."),
        .. RecordFilter.Parameters,
        RecordDecoder.Parameter,
        new("isolation", "read_committed or read_uncommitted."),
        new(
            "limit",
            $"The most records of a page: 1 to {Paging.MaxLimit}; {Paging.DefaultLimit} by default.",
            "integer"
        ),
        new("max_value_bytes", "Cuts longer values.", "integer"),
        new("wait_ms", $"With asc: how long to wait for a record, up to {MaxWaitMs}.", "integer"),
        new("cursor", "The field next or follow of the page before."),
    ];

    public List<int> Partitions { get; }

    public bool HasAllPartitions { get; }

    public bool IsDescending { get; }

    public bool ReadsCommitted { get; }

    public WrittenPosition? From { get; }

    public WrittenPosition? Until { get; }

    public TimeRange Times => TimeRange.Of(From?.Time, Until?.Time);

    public int Limit { get; }

    public int MaxValueBytes { get; }

    public TimeSpan Wait { get; }

    /// <summary>Null unless keys and values are decoded.</summary>
    public RecordDecoder? Decoder { get; }

    /// <summary>Null if all records are wanted.</summary>
    public RecordFilter? Filter { get; }

    public bool IsSearch => Filter is not null;

    /// <summary>Null if the request names no partitions.</summary>
    public static IEnumerable<int>? PartitionsIn(AdminCall call) =>
        call.Text("partition")
            ?.Split(',')
            .Select(p =>
                int.TryParse(p, CultureInfo.InvariantCulture, out var n)
                    ? n
                    : throw call.NotAccepted("partition", "a number, or several like 0,2,5")
            );

    /// <summary>Null unless a position is a time.</summary>
    public string? DescribeTimes(DateTimeOffset now) =>
        (From?.Time, Until?.Time) switch
        {
            (null, null) => null,
            (_, null) => $"From {From!.Describe(now)}.",
            (null, _) => $"Before {Until!.Describe(now)}.",
            _ => $"From {From!.Describe(now)}, and before {Until!.Describe(now)}.",
        };

    public RecordQuery ForCountingBack() => new(this);

    private static WrittenPosition? PositionOf(AdminCall call, string parameter) =>
        call.Parsed(
            parameter,
            text => WrittenPosition.Parse(text, call.Now, TimeUse.Search),
            "earliest, latest, an offset, -10 for ten before the end, or a time like 2026-01-01T00:00:00Z or 90m"
        );
}
