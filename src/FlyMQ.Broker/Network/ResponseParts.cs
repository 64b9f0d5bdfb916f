using System.Buffers;
using System.Runtime.InteropServices;
using FlyMQ.Protocol.Wire;
using FlyMQ.Records;

namespace FlyMQ.Broker.Network;

/// <summary>
/// One encoded response that is too large to be written at once: its fields in blocks of memory, and between them the record sources, whose bytes are copied when the client has room for
/// them. Dispose gives back the blocks and the sources.
/// </summary>
public sealed class ResponseParts(MemoryPool<byte> pool) : IRecordsOutput, IDisposable
{
    /// <summary>The most bytes that are sent from a file with one call, which may wait for the disk.</summary>
    private const int MaxSentBytes = 1 << 20;

    /// <summary>Fewer bytes are copied. Sending them from their file would take two system calls, and pin as many pages as a large piece.</summary>
    private const int MinSentBytes = 64 << 10;

    private readonly List<IMemoryOwner<byte>> _blocks = [];
    private readonly List<Part> _parts = [];
    // The range of the last block that holds fields which are in no part yet.
    private int _from;
    private int _used;
    // The number of parts that are copied whole, and of bytes of the next one.
    private int _part;
    private int _copied;
    private bool _releasedMemory;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_blocks.Count == 0 || _blocks[^1].Memory.Length - _used < Math.Max(sizeHint, 1))
        {
            EndFields();
            _blocks.Add(pool.Rent(Math.Max(sizeHint, 1)));
            (_from, _used) = (0, 0);
        }

        return _blocks[^1].Memory[_used..];
    }

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public void Advance(int count) => _used += count;

    public void Write(IRecordsSource records)
    {
        EndFields();
        _parts.Add(new Part(records.Length, default, records));
    }

    /// <summary>Whether everything has been copied or sent.</summary>
    public bool AreDone
    {
        get
        {
            EndFields();
            return _part == _parts.Count;
        }
    }

    /// <summary>Copies the next bytes, at most <paramref name="max"/>.</summary>
    /// <param name="copiesFiles">False to stop at records that <see cref="SendNext"/> can send.</param>
    /// <exception cref="IOException">Records could not be read: the client has half a response.</exception>
    public int CopyNext(IBufferWriter<byte> destination, int max, bool copiesFiles)
    {
        EndFields();
        var left = max;
        while (left > 0 && _part < _parts.Count && (copiesFiles || !IsFileNext))
        {
            var part = _parts[_part];
            var count = Math.Min(left, part.Length - _copied);
            if (part.Records is { } records)
            {
                records.CopyTo(destination, _copied, count);
            }
            else
            {
                destination.Write(part.Fields.Span.Slice(_copied, count));
            }

            left -= count;
            GoOn(part, count);
        }

        return max - left;
    }

    /// <summary>Whether the next bytes are records that are worth sending straight from their file.</summary>
    public bool IsLargeFileNext => IsFileNext && _parts[_part].Length >= MinSentBytes;

    /// <summary>Whether the next bytes are records in a file.</summary>
    public bool IsFileNext => _part < _parts.Count && _parts[_part].Records is { IsInFile: true };

    /// <summary>Whether the next bytes may have to be read from the disk. Records that have released their memory may be in a segment by now.</summary>
    public bool MayReadFile => _releasedMemory || IsFileNext;

    /// <summary>Sends the next records from their file to a socket that has taken all before them.</summary>
    /// <returns>The number of bytes sent, and whether the next bytes have to be copied. Mostly that means that the socket is full, and the copy waits for room.</returns>
    public (int Sent, bool IsFull) SendNext(SafeHandle socket)
    {
        var part = _parts[_part];
        var wanted = Math.Min(MaxSentBytes, part.Length - _copied);
        var sent = part.Records!.SendTo(socket, _copied, wanted);
        GoOn(part, sent);
        return (sent, sent < wanted);
    }

    /// <summary>The client is not ready for more: no record that waits for it may hold memory that producers need.</summary>
    public void ReleaseMemory()
    {
        // After the first time only the source that was copied from has read again.
        for (var i = _part; i < (_releasedMemory ? Math.Min(_part + 1, _parts.Count) : _parts.Count); i++)
        {
            _parts[i].Records?.ReleaseMemory();
        }

        _releasedMemory = true;
    }

    public void Dispose()
    {
        foreach (var part in _parts)
        {
            part.Records?.Dispose();
        }

        _parts.Clear();
        foreach (var block in _blocks)
        {
            block.Dispose();
        }

        _blocks.Clear();
    }

    private void GoOn(in Part part, int copied)
    {
        _copied += copied;
        if (_copied == part.Length)
        {
            part.Records?.Dispose();
            (_part, _copied) = (_part + 1, 0);
        }
    }

    private void EndFields()
    {
        if (_used > _from)
        {
            _parts.Add(new Part(_used - _from, _blocks[^1].Memory[_from.._used], null));
            _from = _used;
        }
    }

    private readonly record struct Part(int Length, ReadOnlyMemory<byte> Fields, IRecordsSource? Records);
}
