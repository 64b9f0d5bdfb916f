using System.Buffers;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tracing;

/// <summary>
/// Decides which requests are traced, before anything is made for it: what is not traced allocates nothing. A batch is traced if its client has sampled any of its
/// records, and is not if the client has decided against its first one and sampled no other. All else, and batches whose headers are compressed, goes by the rate.
/// Handlers without one of these trace nothing. Safe to call from any thread.
/// </summary>
public sealed class RequestTracing
{
    /// <summary>The name of the activity source, which listeners subscribe to.</summary>
    public const string SourceName = "FlyMQ.Broker";

    // The most bytes that are decompressed to look for a trace context. A batch that is larger than this when opened starts a trace of its own.
    private const int MaxOpenedBytes = 8 << 20;

    // A batch has two spans: its own and that of its append.
    private const int ProduceSpans = 2;

    // Each takes some 250 bytes.
    private const int MaxSampledRecords = 20_000;

    // About the memory of the notes on a request or batch, on a sampled record without its trace state, and on a partition of a fetch.
    private const int BytesOfNote = 1000, BytesOfSampled = 250, BytesOfPartition = 150;

    // BytesOfNote includes a name of this length.
    private const int FreeNameChars = 249;

    private readonly SpanSampler _sampler;

    /// <param name="seed">The seed of the random numbers.</param>
    public RequestTracing(TraceSettings settings, SpanBudget budget, TimeProvider time, ulong seed)
    {
        Settings = settings;
        Budget = budget;
        Time = time;
        _sampler = new SpanSampler(settings.SampleRate, seed);
    }

    public TraceSettings Settings { get; }

    public SpanBudget Budget { get; }

    internal TimeProvider Time { get; }

    /// <summary>The sampled records of the batches that were traced last.</summary>
    internal SampledRecords Sampled { get; } = new(MaxSampledRecords);

    /// <summary>The memory of the notes on unanswered produces and fetches. The budget of spans does not bound it, because a client decides when it reads its answers.</summary>
    internal MemoryBudget Notes { get; } = new(16 << 20, takesLargerAlone: false);

    /// <summary>By the rate, and with what the budget has: whether so many spans that belong to no client's trace are made.</summary>
    public bool Wants(int spans) => _sampler.Next() && Budget.TryTake(spans);

    /// <param name="batch">As the client sent it; any bytes.</param>
    /// <param name="request">Gets the trace.</param>
    /// <param name="mayHaveHeaders">False if it is known that no record has a header. A search for the client's context is most of what tracing costs.</param>
    /// <returns>Null when it is not traced.</returns>
    internal ProduceTrace? Produce(in ReadOnlySequence<byte> batch, RequestContext request, bool mayHaveHeaders = true)
    {
        Span<byte> head = stackalloc byte[RecordBatchHeader.Size];
        // Bytes that are no batch are refused later on. Their request is traced like any other.
        var header = TryReadHeader(batch, head);
        var isOpen = header is { Compression: CompressionType.None };
        var client = isOpen && mayHaveHeaders ? RecordTraces.Peek(batch.Slice(RecordBatchHeader.Size), header!.Value.RecordCount) : ClientTrace.None;
        if (!(client == ClientTrace.None ? _sampler.Next() : client == ClientTrace.Sampled) || !Budget.TryTake(ProduceSpans))
        {
            return null;
        }

        List<SampledRecord>? sampled = null;
        if (header is { } known && mayHaveHeaders && (!isOpen || client == ClientTrace.Sampled))
        {
            var says = isOpen
                ? RecordTraces.Read(batch.Slice(RecordBatchHeader.Size), known.RecordCount, out sampled)
                : Open(batch, known, out sampled);
            if (says == ClientTrace.NotSampled)
            {
                // Only now that it is open: its spans would hang under one that nobody records.
                Budget.Give(ProduceSpans);
                return null;
            }
        }

        if (!TryHold(request, sampled?.Sum(static record => BytesOfSampled + (sizeof(char) * (record.Context.TraceState?.Length ?? 0))) ?? 0, ProduceSpans))
        {
            return null;
        }

        var trace = new ProduceTrace(this, request, sampled, batch.Length, header?.RecordCount ?? -1);
        Add(request, trace);
        return trace;
    }

    /// <returns>Null when it is not traced.</returns>
    internal FetchTrace? Fetch(RequestContext request, int partitions) => _sampler.Next() ? TraceFetch(request, partitions, showsAll: true) : null;

    /// <summary>Traces a fetch that the rate has passed over, if it has read a sampled record. Otherwise most clients' traces would end in the broker.</summary>
    /// <param name="upTo">The offset after the last record that it has read.</param>
    /// <returns>Null when it has read none.</returns>
    internal FetchTrace? FetchOfSampled(RequestContext request, int partitions, TopicIdPartition partition, Offset from, Offset upTo)
        => Sampled.HasAny(partition, from, upTo) ? TraceFetch(request, partitions, showsAll: false) : null;

    /// <summary>The name of a topic or group, for the notes of a traced request. A client can send 32 KB for one, so it is empty if the notes have no room for it.</summary>
    internal string Keep(RequestContext request, string name) => name.Length <= FreeNameChars || request.Client.Traces.TryHold(request, Notes, sizeof(char) * name.Length) ? name : "";

    /// <inheritdoc cref="Produce"/>
    internal CommitTrace? Commit(RequestContext request, string groupId)
    {
        if (!_sampler.Next())
        {
            return null;
        }

        var trace = new CommitTrace(this, request, Keep(request, groupId));
        Add(request, trace);
        return trace;
    }

    private FetchTrace? TraceFetch(RequestContext request, int partitions, bool showsAll)
    {
        if (!TryHold(request, (long)BytesOfPartition * partitions, spans: 1))
        {
            return null;
        }

        var trace = new FetchTrace(this, request, partitions, showsAll);
        Add(request, trace);
        return trace;
    }

    private bool TryHold(RequestContext request, long moreBytes, int spans)
    {
        var isHeld = request.Client.Traces.TryHold(request, Notes, BytesOfNote + moreBytes);
        if (!isHeld)
        {
            Budget.Refuse(spans);
        }

        return isHeld;
    }

    private void Add(RequestContext request, RequestTrace trace)
    {
        trace.Next = request.Trace;
        request.Trace = trace;
    }

    private static RecordBatchHeader? TryReadHeader(in ReadOnlySequence<byte> batch, Span<byte> head)
    {
        if (batch.Length < head.Length)
        {
            return null;
        }

        batch.Slice(0, head.Length).CopyTo(head);
        return RecordBatchHeader.TryRead(head, out var header) && header.Magic == RecordBatchHeader.CurrentMagic && header.SizeInBytes == batch.Length ? header : null;
    }

    private static ClientTrace Open(in ReadOnlySequence<byte> batch, in RecordBatchHeader header, out List<SampledRecord>? sampled)
    {
        OpenedBatch.TryOpen(batch, header, MaxOpenedBytes, out var opened);
        using (opened)
        {
            if (opened is not null)
            {
                return RecordTraces.Read(new ReadOnlySequence<byte>(opened.RecordBytes), header.RecordCount, out sampled);
            }
        }

        sampled = null;
        return ClientTrace.None;
    }
}
