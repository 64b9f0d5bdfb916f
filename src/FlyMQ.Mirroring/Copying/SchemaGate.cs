using FlyMQ.Metadata.Mirrors;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Mirroring.Copying;

/// <summary>
/// Holds fetched records back until their schemas are here. It opens no record: all below a high watermark were written
/// before the registry was asked, so one question covers a whole backlog. One <see cref="FetchLoop"/> owns it.
/// </summary>
internal sealed class SchemaGate(string mirror, MirrorParts parts)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);

    private readonly Dictionary<(string Topic, Guid TopicId, int Partition), long> _covered = [];

    private MirrorImage? Copying =>
        parts.Metadata.Image.Mirrors.GetValueOrDefault(mirror)
            is { Settings.CopiesSchemas: true, IsPromoted: false } found
            ? found
            : null;

    /// <summary>Whether the answer's records may be appended without <see cref="WaitAsync"/>.</summary>
    public bool IsOpenFor(FetchResponse answer)
    {
        if (Copying is null)
        {
            return true;
        }

        foreach (var topic in answer.Responses)
        {
            foreach (var data in topic.Partitions)
            {
                var covered = _covered.GetValueOrDefault((topic.Topic, topic.TopicId, data.PartitionIndex));
                // A high watermark that has fallen may be that of a later topic.
                if (EndOf(data) is > 0 and var end && (end > covered || data.HighWatermark < covered))
                {
                    return false;
                }
            }
        }

        return true;
    }

    /// <exception cref="IOException">The schemas cannot be copied now.</exception>
    public async Task WaitAsync(FetchResponse answer, CancellationToken ending)
    {
        while (Copying is { } current)
        {
            if (parts.Schemas.Of(current.Id) is { } copy)
            {
                await copy.CoverAsync(ending).ConfigureAwait(false);
                break;
            }

            await Task.Delay(Pause, parts.Time, ending).ConfigureAwait(false);
        }

        foreach (var topic in answer.Responses)
        {
            foreach (var data in topic.Partitions)
            {
                _covered[(topic.Topic, topic.TopicId, data.PartitionIndex)] = data.HighWatermark;
            }
        }
    }

    /// <returns>0 without a batch.</returns>
    private static long EndOf(FetchResponse.PartitionData data)
    {
        var (rest, end) = ((data.Records as SequenceRecordsSource)?.Records.First ?? default, 0L);
        while (RecordBatchHeader.TryRead(rest.Span, out var header) && header.SizeInBytes > 0)
        {
            end = Math.Max(end, header.NextOffset.Value);
            rest = rest[Math.Min(header.SizeInBytes, rest.Length)..];
        }

        return end;
    }
}
