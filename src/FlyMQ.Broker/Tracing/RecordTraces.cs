using System.Buffers;
using System.Diagnostics;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tracing;

/// <summary>The kind of trace context that a record carries.</summary>
internal enum ClientTrace
{
    /// <summary>Nothing, or nothing that can be read.</summary>
    None,

    /// <summary>It has one and does not record it.</summary>
    NotSampled,

    Sampled,
}

/// <summary>
/// Finds the trace context in the headers of records (W3C, as OpenTelemetry's instrumentation of Kafka clients writes it). Looks at records before anybody has
/// judged them, so whatever the bytes are, it answers; what is malformed ends the looking.
/// </summary>
internal static class RecordTraces
{
    /// <summary>Longer ones are not carried on.</summary>
    public const int MaxTraceStateBytes = 512;

    /// <summary>How many other traces a batch's span is linked to.</summary>
    public const int MaxLinks = 32;

    /// <summary>How many records and headers of a batch are looked at, together. Clients' largest batches have 10,000 records, with a few headers each.</summary>
    public const int MaxSteps = 100_000;

    private const int LargeRecordBytes = 256;

    // One more than version 00 has, for that one tells whether a longer value is of a later version.
    private const int ParentBytes = TraceParent.Length + 1;

    private static ReadOnlySpan<byte> ParentName => "traceparent"u8;

    /// <summary>Looks for a record of a sampled trace, without allocating.</summary>
    /// <param name="records">Uncompressed records, from the first.</param>
    /// <returns><see cref="ClientTrace.Sampled"/> if any record is; otherwise the kind of context that the first record has.</returns>
    public static ClientTrace Peek(in ReadOnlySequence<byte> records, int count)
    {
        // Most clients do not trace. A search of the bytes is quicker than a walk over small records, and a walk skips most bytes of large ones.
        if (records.Length < (long)count * LargeRecordBytes && !MayHaveParent(records))
        {
            return ClientTrace.None;
        }

        var reader = new SequenceReader<byte>(records);
        Span<byte> text = stackalloc byte[ParentBytes];
        var (first, steps) = (ClientTrace.None, MaxSteps);
        for (var i = 0; i < count && TryRead(ref reader, ref steps, text, default, out var length, out _); i++)
        {
            var kind = KindOf(text, length);
            if (kind == ClientTrace.Sampled)
            {
                return kind;
            }

            first = i == 0 ? kind : first;
        }

        return first;
    }

    /// <summary>Reads the sampled contexts of a batch: its span's parent, and <see cref="MaxLinks"/> more.</summary>
    /// <param name="sampled">Each span once, in the order of the records; null for none. The offsets count from the batch's first record.</param>
    /// <returns>The same as <see cref="Peek"/>.</returns>
    public static ClientTrace Read(in ReadOnlySequence<byte> records, int count, out List<SampledRecord>? sampled)
    {
        var reader = new SequenceReader<byte>(records);
        Span<byte> text = stackalloc byte[ParentBytes];
        Span<byte> state = stackalloc byte[MaxTraceStateBytes];
        // The texts of those in the list, so that a span that comes again allocates nothing.
        Span<byte> known = stackalloc byte[(MaxLinks + 1) * TraceParent.Length];
        var (first, steps) = (ClientTrace.None, MaxSteps);
        sampled = null;
        for (var i = 0; i < count && sampled is not { Count: > MaxLinks } && TryRead(ref reader, ref steps, text, state, out var length, out var stateLength); i++)
        {
            var kind = KindOf(text, length);
            first = i == 0 ? kind : first;
            if (kind != ClientTrace.Sampled)
            {
                continue;
            }

            sampled ??= [];
            var index = 0;
            while (index < sampled.Count && !known[(index * TraceParent.Length)..].StartsWith(text[..TraceParent.Length]))
            {
                index++;
            }

            if (index < sampled.Count)
            {
                sampled[index] = sampled[index] with { Offset = new Offset(i) };
                continue;
            }

            text[..TraceParent.Length].CopyTo(known[(index * TraceParent.Length)..]);
            sampled.Add(new SampledRecord(new Offset(i), TraceParent.ToContext(text, state[..stateLength])));
        }

        return sampled is null ? first : ClientTrace.Sampled;
    }

    private static ClientTrace KindOf(ReadOnlySpan<byte> text, int length) => !TraceParent.TryRead(text[..Math.Min(length, ParentBytes)], length, out var sampled)
        ? ClientTrace.None
        : sampled ? ClientTrace.Sampled : ClientTrace.NotSampled;

    /// <summary>False when the header's name is nowhere in the bytes. A piece that ends with a beginning of the name counts as having it.</summary>
    private static bool MayHaveParent(in ReadOnlySequence<byte> records)
    {
        foreach (var piece in records)
        {
            if (piece.Span.IndexOf(ParentName) >= 0)
            {
                return true;
            }

            for (var length = 1; length < ParentName.Length; length++)
            {
                if (piece.Span.EndsWith(ParentName[..length]))
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>One record: its headers' values, the last one where there are several of a name, which is what clients read too.</summary>
    /// <param name="steps">How many more records and headers may be looked at.</param>
    /// <param name="parentLength">The length of the whole value, of which <paramref name="parent"/> may hold only the beginning; 0 for none.</param>
    /// <param name="stateLength">0 for none, and for one that does not fit.</param>
    private static bool TryRead(ref SequenceReader<byte> reader, scoped ref int steps, scoped Span<byte> parent, scoped Span<byte> state, out int parentLength, out int stateLength)
    {
        (parentLength, stateLength) = (0, 0);
        if (--steps < 0 || !TryReadInt(ref reader, out var bodyLength) || bodyLength < 0 || bodyLength > reader.Remaining)
        {
            return false;
        }

        // Attributes, timestamp delta, offset delta, key, value.
        var end = reader.Consumed + bodyLength;
        if (!reader.TryRead(out _) || !TryReadLong(ref reader, out _) || !TryReadInt(ref reader, out _) || !TrySkip(ref reader, end) || !TrySkip(ref reader, end)
            || !TryReadInt(ref reader, out var headers))
        {
            return false;
        }

        for (var i = 0; i < headers; i++)
        {
            if (--steps < 0 || !TryReadInt(ref reader, out var nameLength) || nameLength < 0 || nameLength > end - reader.Consumed)
            {
                return false;
            }

            var isParent = nameLength == ParentName.Length && reader.IsNext(ParentName);
            var isState = !isParent && nameLength == "tracestate"u8.Length && state.Length > 0 && reader.IsNext("tracestate"u8);
            reader.Advance(nameLength);
            if (!isParent && !isState)
            {
                if (!TrySkip(ref reader, end))
                {
                    return false;
                }
            }
            else if (!TryTake(ref reader, end, isParent ? parent : state, out var length))
            {
                return false;
            }
            else if (isParent)
            {
                parentLength = length;
            }
            else
            {
                stateLength = length <= state.Length ? length : 0;
            }
        }

        return reader.Consumed == end;
    }

    private static bool TryTake(ref SequenceReader<byte> reader, long end, scoped Span<byte> destination, out int length)
    {
        if (!TryReadInt(ref reader, out length) || length > end - reader.Consumed)
        {
            return false;
        }

        // −1 is null.
        length = Math.Max(0, length);
        reader.TryCopyTo(destination[..Math.Min(length, destination.Length)]);
        reader.Advance(length);
        return true;
    }

    private static bool TrySkip(ref SequenceReader<byte> reader, long end)
    {
        if (!TryReadInt(ref reader, out var length) || length > end - reader.Consumed)
        {
            return false;
        }

        reader.Advance(Math.Max(0, length));
        return true;
    }

    private static bool TryReadInt(ref SequenceReader<byte> reader, out int value)
    {
        var read = TryReadLong(ref reader, out var wide);
        value = (int)wide;
        return read && value == wide;
    }

    private static bool TryReadLong(ref SequenceReader<byte> reader, out long value)
    {
        if (Varint.TryRead(reader.UnreadSpan, out value, out var read))
        {
            reader.Advance(read);
            return true;
        }

        // Across the border of two pieces, or malformed.
        Span<byte> bytes = stackalloc byte[(int)Math.Min(reader.Remaining, Varint.MaxSize)];
        if (!reader.TryCopyTo(bytes) || !Varint.TryRead(bytes, out value, out read))
        {
            return false;
        }

        reader.Advance(read);
        return true;
    }
}
