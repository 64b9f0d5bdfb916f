using FlyMQ.Records;

namespace FlyMQ.Tiering.Uploading;

/// <summary>
/// Knows how long a partition's oldest record has waited for its upload, to a sixtieth of the allowed lag. The clock is
/// the node's, because clients choose the timestamps of records. One thread at a time.
/// </summary>
internal sealed class UploadLag(long maxLagMs)
{
    private const int MarksOfMaxLag = 60;

    // The records below each offset were stable at its time.
    private readonly List<(Offset Below, long AtMs)> _marks = [];

    /// <param name="next">The first offset that is neither uploaded nor deleted.</param>
    /// <returns>0 if no record waits.</returns>
    public long Measure(Offset next, Offset stable, long nowMs)
    {
        _marks.RemoveRange(0, _marks.Count(mark => mark.Below <= next));
        if (
            _marks is [.., var last]
                ? stable > last.Below && nowMs - last.AtMs >= maxLagMs / MarksOfMaxLag
                : stable > next
        )
        {
            // In a long outage the newest mark grows, and its records count as older than they are.
            if (_marks.Count < 2 * MarksOfMaxLag)
            {
                _marks.Add((stable, nowMs));
            }
            else
            {
                _marks[^1] = (stable, _marks[^1].AtMs);
            }
        }

        return _marks is [var oldest, ..] ? nowMs - oldest.AtMs : 0;
    }
}
