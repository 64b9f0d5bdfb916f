namespace FlyMQ.Records.Compression;

/// <summary>Reads zstd as a stream. The Java client's frames do not say how long their content is, and a frame that says so may lie.</summary>
internal sealed class ZstdPieces(long maxBytes, ZstdSpares spares) : PieceReader(maxBytes)
{
    private ZstdSpares.Spare? _taken = spares.Take();
    private byte[] _piece = Rent(PieceSize);
    private int _position;
    private long _written;
    private ZstdFrame _frame;
    private int _frameEnd;
    private long _writtenBeforeFrame;

    // The decompressor keeps the largest buffer that a frame has asked for. Later frames fill all of it, however small their own windows are.
    private long _largestWindow;

    private bool HasLargeBuffer => _largestWindow > OrdinaryMemory;

    public override void Dispose()
    {
        if (_taken is not { } taken)
        {
            return;
        }

        _taken = null;
        Return(ref _piece);
        if (HasLargeBuffer)
        {
            taken.Decompressor.Dispose();
        }
        else
        {
            // The decompressor may be a block ahead of what it has given out. That is among the bytes without a window.
            spares.Return(taken with { UsedWindowBytes = Math.Max(taken.UsedWindowBytes, Math.Min(_written, OrdinaryMemory)) });
        }
    }

    protected override ReadOnlySpan<byte> Read(ReadOnlySpan<byte> source)
    {
        var decompressor = _taken!.Value.Decompressor;
        // Frames may follow one another.
        while (_position == 0 || _position < source.Length || !decompressor.IsBetweenFrames)
        {
            if (decompressor.IsBetweenFrames)
            {
                _frame = ZstdFrame.Read(source[_position..], isFirst: _position == 0);
                BeginTables(_frame.TableBytes + (_position > 0 ? ZstdFrame.WorkOfTables : 0));
                _largestWindow = Math.Max(_largestWindow, (long)Math.Min(_frame.WindowBytes, int.MaxValue));
                (_frameEnd, _writtenBeforeFrame) = (_position + _frame.Length, _written);
            }

            var isValid = decompressor.TryDecompress(source[_position.._frameEnd], _piece, out var consumed, out var written);
            _position += consumed;
            _written += written;
            if (!isValid || (consumed == 0 && written == 0) || (decompressor.IsBetweenFrames && _frame.ContentSize is { } size && size != (ulong)(_written - _writtenBeforeFrame)))
            {
                throw new InvalidDataException("not a whole zstd frame");
            }

            // The buffer's pages take memory only once they are written to.
            EnsureMemoryFor(HasLargeBuffer ? Math.Min(_written, _largestWindow) : 0);
            if (written > 0)
            {
                return _piece.AsSpan(0, written);
            }
        }

        return [];
    }
}
