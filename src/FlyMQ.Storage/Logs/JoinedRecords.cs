using System.Buffers;
using System.Runtime.InteropServices;
using FlyMQ.Records;

namespace FlyMQ.Storage.Logs;

/// <summary>
/// Records of one read that lie in several segments, or in segments and the tail. Clients cannot tell where the settler has come to: without the join an answer would end there, at another
/// batch each time.
/// </summary>
internal sealed class JoinedRecords : IRecordsSource
{
    /// <summary>The most parts of one read. Segments may be small, and each takes a look into its index.</summary>
    private const int MaxParts = 16;

    private readonly List<IRecordsSource> _parts = new(2);
    private int _copied;
    private int _part;
    private int _copiedOfPart;

    private JoinedRecords()
    {
    }

    public int Length { get; private set; }

    // Only the last part can be of the tail.
    public int HeldBatches => _parts[^1].HeldBatches;

    /// <summary>Continues a read that ended with its segment.</summary>
    /// <param name="first">The first part. Its records belong to the returned read.</param>
    public static LogRead ReadOn(PartitionLog log, in LogRead first, Offset upTo, int maxBytes)
    {
        var joined = new JoinedRecords();
        joined.Add(first.Records!);
        var next = first.NextOffset;
        for (var endsPart = true; endsPart && joined._parts.Count < MaxParts && joined.Length < maxBytes && next < upTo;)
        {
            // A fault is for the next read to report: this one has records.
            var read = log.ReadPart(next, upTo, maxBytes - joined.Length, atLeastOneBatch: false, out endsPart);
            if (read.Records is null)
            {
                break;
            }

            joined.Add(read.Records);
            next = read.NextOffset;
        }

        return first with { Records = joined._parts.Count == 1 ? first.Records : joined, NextOffset = next };
    }

    public void CopyTo(IBufferWriter<byte> destination, int position, int count)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(position, _copied);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, Length - position);
        while (count > 0)
        {
            var part = _parts[_part];
            var copied = Math.Min(count, part.Length - _copiedOfPart);
            part.CopyTo(destination, _copiedOfPart, copied);
            count -= copied;
            GoOn(part, copied);
        }
    }

    public bool IsInFile => _parts[_part].IsInFile;

    public int SendTo(SafeHandle socket, int position, int count)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(position, _copied);
        var part = _parts[_part];
        var sent = part.SendTo(socket, _copiedOfPart, Math.Min(count, part.Length - _copiedOfPart));
        GoOn(part, sent);
        return sent;
    }

    public void ReleaseMemory()
    {
        for (var i = _part; i < _parts.Count; i++)
        {
            _parts[i].ReleaseMemory();
        }
    }

    public void Dispose()
    {
        foreach (var part in _parts)
        {
            part.Dispose();
        }
    }

    private void GoOn(IRecordsSource part, int copied)
    {
        _copied += copied;
        _copiedOfPart += copied;
        if (_copiedOfPart == part.Length)
        {
            part.Dispose();
            _part++;
            _copiedOfPart = 0;
        }
    }

    private void Add(IRecordsSource part)
    {
        _parts.Add(part);
        Length += part.Length;
    }
}
