using System.Globalization;

namespace FlyMQ.Verification.Model;

/// <summary>The settings of a topic.</summary>
/// <param name="Partitions">Their number.</param>
/// <param name="RetentionMs">−1 keeps records for ever.</param>
/// <param name="RetentionBytes">−1 for no bound.</param>
/// <param name="SegmentMs">The age at which a segment is closed.</param>
internal sealed record TopicProfile(int Partitions, long RetentionMs, long RetentionBytes, long SegmentMs)
{
    private const int SmallestSegment = 1 << 20;

    public bool IsTiered { get; init; }

    public static TopicProfile Choose(Random random, bool mayExpire)
    {
        var partitions = random.Next(1, 6);
        var segmentMs = random.Next(3) == 0 ? random.Next(1000, 10_000) : 604_800_000;
        return random.Next(mayExpire ? 0 : 2, 4) switch
        {
            0 => new TopicProfile(partitions, random.Next(20_000, 60_000), -1, Math.Min(segmentMs, 5000)),
            1 => new TopicProfile(partitions, -1, random.Next(2 << 20, 4 << 20), segmentMs),
            // Kafka's default of seven days: nothing of it may go.
            2 => new TopicProfile(partitions, 604_800_000, -1, segmentMs),
            _ => new TopicProfile(partitions, -1, -1, segmentMs),
        };
    }

    public IEnumerable<(string Key, string Value)> Configs() =>
    [
        ("segment.bytes", Text(SmallestSegment)), ("segment.ms", Text(SegmentMs)), ("retention.ms", Text(RetentionMs)), ("retention.bytes", Text(RetentionBytes)),
        .. IsTiered ? [("remote.storage.enable", "true"), ("local.retention.ms", "1000")] : Array.Empty<(string, string)>(),
    ];

    private static string Text(long value) => value.ToString(CultureInfo.InvariantCulture);
}
