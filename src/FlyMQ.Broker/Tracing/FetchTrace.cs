using System.Diagnostics;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Tracing;

/// <summary>
/// A fetch: <c>flymq.fetch</c>, and in it for each partition that brought records <c>flymq.storage.read</c>, in which the batches are found, and
/// <c>flymq.consume</c>, in which they are given out. That one links to the producers' spans of its sampled records. A fetch that brought neither records nor an error makes no span.
/// </summary>
/// <param name="showsAll">False when only the partitions with sampled records get spans.</param>
internal sealed class FetchTrace(RequestTracing tracing, RequestContext request, int partitions, bool showsAll) : RequestTrace
{
    /// <summary>The most links of a span, as OpenTelemetry's SDK exports by default.</summary>
    public const int MaxLinks = 128;

    // By the partition's place in the fetch: what is read again counts as it was read last.
    private readonly (long Began, long Ended)[] _reads = new (long, long)[partitions];
    private List<Part>? _parts;

    public void Read(int index, long began) => _reads[index] = (began, tracing.Time.GetTimestamp());

    /// <param name="index">The partition's place in the fetch.</param>
    /// <param name="topic">Its name.</param>
    /// <param name="partition">Its id.</param>
    /// <param name="offset">That was asked for.</param>
    /// <param name="bytes">The size of the batches.</param>
    /// <param name="records">From the offset on.</param>
    /// <param name="group">The group that fetches; null when it is unknown.</param>
    public void Delivered(int index, string topic, TopicIdPartition partition, long offset, int bytes, int records, string? group) =>
        (_parts ??= []).Add(new Part(index, topic, partition.Partition, offset, bytes, records, group, ErrorCode.None)
        {
            TopicId = partition.TopicId, HasLinks = tracing.Sampled.HasAny(partition, new Offset(offset), new Offset(offset + records)),
        });

    public void Failed(int index, string topic, int partition, long offset, ErrorCode error)
    {
        // A partition that was not read has no span of its own. Its name is shown only if it stays the only part.
        var name = _parts is null || _reads[index].Ended != 0 ? tracing.Keep(request, topic) : "";
        (_parts ??= []).Add(new Part(index, name, partition, offset, 0, 0, null, error));
    }

    public override ActivityContext Write(in SpanClock clock)
    {
        // Those with links come first, because the budget may not last for all.
        var shown = _parts?.Where(p => showsAll || (p.HasLinks && _reads[p.Index].Ended != 0)).OrderBy(p => !p.HasLinks).ToList();
        if (shown is not [var first, ..] || !tracing.Budget.TryTake(1 + SpansOf(first)))
        {
            return default;
        }

        using var span = BrokerSpans.Source.StartActivity(BrokerSpans.Fetch, ActivityKind.Server, default(ActivityContext), startTime: clock.At(request.Times.ArrivedAt));
        if (span is null)
        {
            return default;
        }

        Describe(span, _parts!);
        for (var i = 0; i < shown.Count && (i == 0 || tracing.Budget.TryTake(SpansOf(shown[i]))); i++)
        {
            Write(shown[i], span.Context, clock);
        }

        span.SetEndTime(clock.Now.UtcDateTime);
        return span.Context;
    }

    private void Describe(Activity span, List<Part> parts)
    {
        var first = parts[0];
        if (parts.Count == 1)
        {
            span.SetPlace(first.Topic, first.Partition, first.Offset);
        }

        if (first.Group is not null && parts.TrueForAll(p => p.Group == first.Group))
        {
            span.SetName(SpanAttributes.GroupId, first.Group);
        }

        span.SetTag(SpanAttributes.MessageSize, parts.Sum(p => (long)p.Bytes));
        var error = parts.Find(p => p.Error != ErrorCode.None).Error;
        span.SetError(error);
        if (tracing.Settings.MessagingAttributes)
        {
            span.SetMessaging("fetch", "receive", request.ClientId, error);
        }
    }

    private void Write(in Part part, ActivityContext fetch, in SpanClock clock)
    {
        // A partition that was not found was not read either.
        var (began, ended) = _reads[part.Index];
        if (ended != 0)
        {
            StorageSpans.Record(
                StorageSpans.Read, fetch, clock.At(began), clock.At(ended), part.Topic, part.Partition, part.Offset, part.Bytes,
                part.Error == ErrorCode.None ? null : part.Error.KafkaName());
        }

        if (part.Bytes == 0)
        {
            return;
        }

        var links = tracing.Sampled.LinksTo(new TopicIdPartition(part.TopicId, part.Partition), new Offset(part.Offset), new Offset(part.Offset + part.Records), MaxLinks);
        using var span = BrokerSpans.Source.StartActivity(BrokerSpans.Consume, ActivityKind.Internal, fetch, links: links, startTime: clock.At(ended));
        if (span is null)
        {
            return;
        }

        span.SetPlace(part.Topic, part.Partition, part.Offset);
        span.SetTag(SpanAttributes.MessageSize, part.Bytes);
        if (part.Group is not null)
        {
            span.SetName(SpanAttributes.GroupId, part.Group);
        }

        if (tracing.Settings.MessagingAttributes)
        {
            span.SetMessaging("consume", "receive", request.ClientId, ErrorCode.None);
            span.SetMessagingPlace(part.Topic, part.Partition, part.Offset, part.Records);
            span.SetName("messaging.consumer.group.name", part.Group);
        }

        span.SetEndTime(clock.Now.UtcDateTime);
    }

    private static int SpansOf(in Part part) => part.Bytes > 0 ? 2 : 1;

    private readonly record struct Part(int Index, string Topic, int Partition, long Offset, int Bytes, int Records, string? Group, ErrorCode Error)
    {
        public Guid TopicId { get; init; }

        /// <summary>The links themselves take kilobytes, so they are looked up only for a span that is made.</summary>
        public bool HasLinks { get; init; }
    }
}
