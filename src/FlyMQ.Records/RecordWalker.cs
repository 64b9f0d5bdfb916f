using System.Buffers;
using System.Runtime.CompilerServices;
using FlyMQ.Records.Compression;

namespace FlyMQ.Records;

/// <summary>
/// Steps over the records of a batch without touching keys and values: enough to judge it (lengths, offset deltas, null keys, timestamps) at the cost of a few bytes
/// per record. A compressed batch is decompressed piece by piece, so that its size costs time alone. Allocates nothing per record. Dispose it.
/// </summary>
public ref struct RecordWalker : IDisposable
{
    /// <inheritdoc cref="PieceReader.OrdinaryMemory"/>
    public const int OrdinaryCodecBytes = PieceReader.OrdinaryMemory;

    private const int MaxVarintBytes = 5;

    /// <summary>Stepping over a record, or over a header, can take as long as decompressing so many bytes. A few KiB may become millions of them.</summary>
    private const int WorkOfRecord = 64, WorkOfHeader = 32;

    /// <summary>The same for parsing the time in a <see cref="DeliverAt"/> header.</summary>
    private const int WorkOfTime = 256;

    private readonly long _maxStepBytes;
    private readonly ReadOnlySequence<byte> _bytes;
    private readonly PieceReader? _decompressor;
    private readonly JoinedBytes _compressed;
    private readonly int _count;
    private SequencePosition _nextPiece;
    private ReadOnlySpan<byte> _piece;
    private int _position;
    private long _beforePiece;
    private int _index;
    private long _headers;
    private long _times;

    /// <summary>Over the records of a whole batch, whatever its codec.</summary>
    /// <param name="batch">The batch, its header included.</param>
    /// <param name="header">Its header, which has been judged.</param>
    /// <param name="maxBytes">The bound on the decompressed records.</param>
    /// <param name="boundsWork">True if the bound holds for the decompressor's work, too.</param>
    /// <param name="maxStepBytes">The bound on the work of stepping over records and headers, in the decompressed bytes that take as long.</param>
    /// <param name="maxCodecBytes">The bound on the memory of the codec, at least <see cref="OrdinaryCodecBytes"/>. A batch in several pieces is copied first, which may take twice as much again.</param>
    public RecordWalker(
        scoped in ReadOnlySequence<byte> batch, scoped in RecordBatchHeader header, long maxBytes, bool boundsWork = false, long maxStepBytes = long.MaxValue, long maxCodecBytes = long.MaxValue)
        : this(batch.Slice(RecordBatchHeader.Size, header.SizeInBytes - RecordBatchHeader.Size), header.RecordCount)
    {
        if (header.Compression == CompressionType.None)
        {
            return;
        }

        _maxStepBytes = maxStepBytes;
        _decompressor = PieceReader.Open(header.Compression, maxBytes);
        _decompressor?.BoundsWork = boundsWork;
        _decompressor?.MaxMemoryBytes = maxCodecBytes;
        if (_decompressor is null)
        {
            Fault = RecordBatchFault.UnknownCompression;
        }
        else if (!_bytes.IsSingleSegment && _bytes.Length - maxCodecBytes > maxCodecBytes)
        {
            Fault = RecordBatchFault.DecompressionLimitExceeded;
        }
        else
        {
            _compressed = new JoinedBytes(_bytes);
        }
    }

    /// <param name="records">The bytes after the header of an uncompressed batch, possibly in several pieces.</param>
    /// <param name="count">The count the header claims.</param>
    public RecordWalker(scoped in ReadOnlySequence<byte> records, int count)
    {
        _bytes = records;
        _nextPiece = records.Start;
        _count = count;
    }

    /// <summary>Set once the bytes have turned out not to be <c>count</c> well-formed records; nothing after that is read.</summary>
    public RecordBatchFault Fault { get; private set; }

    /// <summary>The current record's position in the batch.</summary>
    public readonly int Index => _index - 1;
    /// <summary>The record's offset less the batch's base offset. Equal to its place in the batch, unless compaction removed records before it.</summary>
    public int OffsetDelta { get; private set; }
    /// <summary>Milliseconds after the batch's base timestamp.</summary>
    public long TimestampDelta { get; private set; }
    /// <summary>Bytes; −1 for a null key.</summary>
    public int KeyLength { get; private set; }
    /// <summary>Bytes; −1 for a null value.</summary>
    public int ValueLength { get; private set; }

    /// <summary>Gets the ids of each record's schemas. Null if nobody needs them.</summary>
    public SchemaIdReader? Ids { get; init; }

    /// <summary>Whether to fill <see cref="DeliverAtMs"/>.</summary>
    public bool ReadsDelays { get; init; }

    /// <summary>What <see cref="DeliverAt.Of"/> gives for the record.</summary>
    public long DeliverAtMs { get; private set; }

    /// <summary>True if any record so far has a header.</summary>
    public readonly bool HasHeaders => _headers > 0;

    /// <summary>Bytes that were decompressed so far; 0 when the batch is not compressed.</summary>
    public readonly long DecompressedBytes => _decompressor?.ReadBytes ?? 0;

    /// <summary>The work on a compressed batch so far, in the decompressed bytes that take as long. At least <see cref="DecompressedBytes"/>.</summary>
    public readonly long WorkBytes => _decompressor is null ? 0 : Math.Max(_decompressor.WorkBytes, StepBytes);

    private readonly long StepBytes => ((long)WorkOfRecord * _index) + (WorkOfHeader * _headers) + (WorkOfTime * _times);

    private readonly long Consumed => _beforePiece + _position;

    /// <summary>On to the next record; false at the end and when there is a <see cref="Fault"/>.</summary>
    public bool MoveNext()
    {
        if (Fault != RecordBatchFault.None)
        {
            return false;
        }

        if (_index < _count && (TryStepWithinPiece() || TryStep()))
        {
            _index++;
            return true;
        }

        // Bytes after the last record are a fault too, and a compressed batch must come to its proper end.
        if (Fault == RecordBatchFault.None && (_index < _count || _position < _piece.Length || TryNextPiece()))
        {
            Fault = RecordBatchFault.MalformedRecords;
        }

        return false;
    }

    public readonly void Dispose()
    {
        _decompressor?.Dispose();
        _compressed.Dispose();
    }

    /// <summary>Steps over an ordinary record: all of it is in this piece, and its numbers are short. Any other is left to <see cref="TryStep"/>, which alone finds faults.</summary>
    private bool TryStepWithinPiece()
    {
        var piece = _piece;
        var at = _position;
        if (!Varint.TryReadShort(piece, ref at, out var bodyLength) || bodyLength > piece.Length - at)
        {
            return false;
        }

        var end = at + bodyLength;
        // Past the attributes.
        at++;
        if (!Varint.TryReadShort(piece, ref at, out var timestampDelta) || !Varint.TryReadShort(piece, ref at, out var offsetDelta)
            || !TrySkipBytes(piece, ref at, out var keyLength))
        {
            return false;
        }

        var keyEnd = at;
        var isSkipped = TrySkipBytes(piece, ref at, out var valueLength);
        var valueEnd = at;
        if (!isSkipped || !Varint.TryReadShort(piece, ref at, out var headers) || headers < 0)
        {
            return false;
        }

        var mayBeDelayed = false;
        for (var i = 0; i < headers; i++)
        {
            if (at > end || !TrySkipBytes(piece, ref at, out var headerKeyLength) || headerKeyLength < 0 || !TrySkipBytes(piece, ref at, out _))
            {
                return false;
            }

            mayBeDelayed |= headerKeyLength == DeliverAt.Name.Length;
        }

        if (at != end)
        {
            return false;
        }

        DeliverAtMs = 0;
        if (mayBeDelayed && ReadsDelays)
        {
            ReadDelay(piece[valueEnd..end]);
        }

        _headers += headers;
        (TimestampDelta, OffsetDelta, KeyLength, ValueLength, _position) = (timestampDelta, offsetDelta, keyLength, valueLength, end);
        Ids?.Add(piece, keyEnd, keyLength, valueEnd, valueLength);
        return true;

        [MethodImpl(MethodImplOptions.AggressiveInlining)]
        static bool TrySkipBytes(ReadOnlySpan<byte> piece, ref int at, out int length)
        {
            var isRead = Varint.TryReadShort(piece, ref at, out length) && length >= -1;
            at += Math.Max(length, 0);
            return isRead;
        }
    }

    /// <param name="bytes">The count of a record's headers and the headers, which are known to be well-formed.</param>
    private void ReadDelay(ReadOnlySpan<byte> bytes)
    {
        var position = 0;
        var count = RecordReader.ReadInt(bytes, ref position);
        foreach (var header in new RecordHeaderReader(bytes[position..], count))
        {
            if (header.Key.SequenceEqual(DeliverAt.Name))
            {
                ParseDelay(header.Value);
            }
        }
    }

    private void ParseDelay(scoped ReadOnlySpan<byte> value)
    {
        _times++;
        DeliverAtMs = DeliverAt.Parse(value);
    }

    private bool TryStep()
    {
        DeliverAtMs = 0;
        if (!TryReadInt(out var bodyLength) || bodyLength < 0)
        {
            return false;
        }

        var end = Consumed + bodyLength;
        // Record attributes: none are defined (Kafka ignores the byte, and so do we).
        if (!TrySkip(1, end)
            || !TryReadLong(out var timestampDelta)
            || !TryReadInt(out var offsetDelta)
            || !TryReadInt(out var keyLength) || keyLength < -1 || !TrySkip(keyLength, end, RecordPart.Key)
            || !TryReadInt(out var valueLength) || valueLength < -1 || !TrySkip(valueLength, end, RecordPart.Value)
            || !TryReadInt(out var headers) || headers < 0)
        {
            return false;
        }

        for (var i = 0; i < headers; i++, _headers++)
        {
            if (!TryReadInt(out var nameLength) || nameLength < 0
                || !(ReadsDelays && nameLength == DeliverAt.Name.Length ? TryReadHeader(end) : TrySkipHeader(nameLength, end)))
            {
                return false;
            }
        }

        TimestampDelta = timestampDelta;
        OffsetDelta = offsetDelta;
        KeyLength = keyLength;
        ValueLength = valueLength;
        return Consumed == end;
    }

    private bool TrySkipHeader(int nameLength, long end) =>
        TrySkip(nameLength, end, RecordPart.HeaderName) && TryReadInt(out var valueLength) && valueLength >= -1 && TrySkip(valueLength, end, RecordPart.HeaderValue);

    /// <summary>Steps over a header whose name is as long as that of <see cref="DeliverAt"/>.</summary>
    private bool TryReadHeader(long end)
    {
        Span<byte> name = stackalloc byte[DeliverAt.Name.Length];
        // One byte more, so that a value that is too long stays so.
        Span<byte> value = stackalloc byte[DeliverAt.LongestText + 1];
        if (!TrySkipAfterHead(name.Length, end, RecordPart.HeaderName, name)
            || !TryReadInt(out var valueLength) || valueLength < -1 || !TrySkipAfterHead(valueLength, end, RecordPart.HeaderValue, value))
        {
            return false;
        }

        if (name.SequenceEqual(DeliverAt.Name))
        {
            ParseDelay(value[..Math.Clamp(valueLength, 0, value.Length)]);
        }

        return true;
    }

    private bool TrySkip(int length, long end, RecordPart part) => Ids is null ? TrySkip(length, end) : TrySkipAfterHead(length, end, part);

    private bool TrySkipAfterHead(int length, long end, RecordPart part) => TrySkipAfterHead(length, end, part, stackalloc byte[SchemaIdReader.HeadBytes]);

    /// <summary>Copies the first bytes of a part to <paramref name="head"/>, and shows them to <see cref="Ids"/>. They may lie in several pieces.</summary>
    private bool TrySkipAfterHead(int length, long end, RecordPart part, scoped Span<byte> head)
    {
        if (length > end - Consumed)
        {
            return false;
        }

        head = head[..Math.Clamp(length, 0, head.Length)];
        for (var i = 0; i < head.Length; i++)
        {
            if (_position == _piece.Length && !TryNextPiece())
            {
                return false;
            }

            head[i] = _piece[_position++];
        }

        Ids?.Add(part, head, isNull: length < 0);
        return TrySkip(length - head.Length, end);
    }

    /// <summary>A null's −1 skips nothing.</summary>
    private bool TrySkip(int length, long end)
    {
        if (length > end - Consumed)
        {
            return false;
        }

        while (length > _piece.Length - _position)
        {
            length -= _piece.Length - _position;
            _position = _piece.Length;
            if (!TryNextPiece())
            {
                return false;
            }
        }

        _position += Math.Max(length, 0);
        return true;
    }

    // A small number can be padded to any length. The Java client reads five bytes at most, and its consumers would never get past the batch.
    private bool TryReadInt(out int value)
    {
        var at = _position;
        if (Varint.TryReadShort(_piece, ref at, out value))
        {
            _position = at;
            return true;
        }

        var begin = Consumed;
        var isRead = TryReadLong(out var wide);
        value = (int)wide;
        return isRead && value == wide && Consumed - begin <= MaxVarintBytes;
    }

    private bool TryReadLong(out long value)
    {
        if (Varint.TryRead(_piece[_position..], out value, out var read))
        {
            _position += read;
            return true;
        }

        // Across the border of two pieces, or malformed.
        ulong raw = 0;
        for (var shift = 0; shift < 7 * Varint.MaxSize; shift += 7)
        {
            if (_position == _piece.Length && !TryNextPiece())
            {
                return false;
            }

            var part = _piece[_position++];
            raw |= (ulong)(part & 0x7F) << shift;
            if (part < 0x80)
            {
                value = Varint.UnZigZag(raw);
                return true;
            }
        }

        return false;
    }

    /// <summary>Leaves the current piece for the next that is not empty; false at the end of the records and on a fault.</summary>
    private bool TryNextPiece()
    {
        _beforePiece += _piece.Length;
        _position = 0;
        _piece = default;
        if (_decompressor is not null)
        {
            Fault = StepBytes > _maxStepBytes ? RecordBatchFault.DecompressionLimitExceeded : _decompressor.TryRead(_compressed.Span, out _piece);
            return Fault == RecordBatchFault.None && !_piece.IsEmpty;
        }

        while (_piece.IsEmpty && _bytes.TryGet(ref _nextPiece, out var next))
        {
            _piece = next.Span;
        }

        return !_piece.IsEmpty;
    }
}
