using System.Buffers;

namespace FlyMQ.Base.Buffers;

/// <summary>
/// The memory of one direction of a connection. It is reused from frame to frame. A large array is given back when
/// two sweeps have passed without a frame that needed it.
/// </summary>
/// <remarks>The connection calls all members but <see cref="Sweep"/>, one call at a time.</remarks>
public sealed class FrameBuffer : IBufferWriter<byte>
{
    /// <summary>The largest request or answer: 128 MiB of records, and what describes them.</summary>
    public const int MaxBytes = 132 << 20;

    private const int FirstBytes = 512,
        SmallBytes = 64 << 10,
        SweepsToKeep = 2;

    private byte[] _array = [];
    private byte[]? _spare;
    private int _length;
    private int _idleSweeps;

    public Memory<byte> Written => _array.AsMemory(0, _length);

    public long Capacity => _array.Length + (_spare?.Length ?? 0);

    /// <summary>Begins a frame.</summary>
    /// <returns>Its first bytes, which count as written.</returns>
    public Memory<byte> Begin(int length)
    {
        (_array, _length) = (Interlocked.Exchange(ref _spare, null) ?? _array, 0);
        _ = GetMemory(length);
        _length = length;
        return Written;
    }

    /// <summary>Ends a frame. Its bytes stay valid for whoever still has them, until the next one begins.</summary>
    public void End()
    {
        if (_length > SmallBytes)
        {
            Volatile.Write(ref _idleSweeps, 0);
        }

        Volatile.Write(ref _spare, IsSuperfluous(_array) ? null : _array);
        (_array, _length) = ([], 0);
    }

    public void Sweep()
    {
        Volatile.Write(ref _idleSweeps, Math.Min(SweepsToKeep, Volatile.Read(ref _idleSweeps) + 1));
        if (Volatile.Read(ref _spare) is { } spare && IsSuperfluous(spare))
        {
            Interlocked.CompareExchange(ref _spare, null, spare);
        }
    }

    public void Advance(int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)count, (uint)(_array.Length - _length));
        _length += count;
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        var needed = (long)_length + Math.Max(1, sizeHint);
        if (needed > _array.Length)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(needed, MaxBytes, "the size of a frame between nodes");
            var doubled = Math.Clamp(2L * _array.Length, FirstBytes, MaxBytes);
            var larger = GC.AllocateUninitializedArray<byte>((int)Math.Max(needed, doubled));
            Written.CopyTo(larger);
            _array = larger;
        }

        return _array.AsMemory(_length);
    }

    private bool IsSuperfluous(byte[] array) =>
        array.Length > SmallBytes && Volatile.Read(ref _idleSweeps) >= SweepsToKeep;
}
