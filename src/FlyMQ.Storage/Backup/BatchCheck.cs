using FlyMQ.Records;

namespace FlyMQ.Storage.Backup;

/// <summary>Checks that the bytes of a segment are whole batches, while they are copied. A hole reads as zeros, which are none.</summary>
/// <param name="path">The segment's name, for messages.</param>
/// <param name="coveredBytes">The bytes that a checkpoint covers. A start confirms the others with the journal.</param>
internal sealed class BatchCheck(string path, long coveredBytes)
{
    private readonly byte[] _header = new byte[RecordBatchHeader.Size];
    private long _position;
    private long _batchStart;
    private long _batchEnd;
    private uint _sum;
    private uint _expectedSum;

    /// <exception cref="InvalidDataException">A batch is missing or damaged.</exception>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        bytes = bytes[..(int)Math.Min(bytes.Length, coveredBytes - _position)];
        while (!bytes.IsEmpty)
        {
            var inBatch = _position - _batchStart;
            var count = (int)
                Math.Min(bytes.Length, inBatch < _header.Length ? _header.Length - inBatch : _batchEnd - _position);
            if (inBatch < _header.Length)
            {
                bytes[..count].CopyTo(_header.AsSpan((int)inBatch));
            }
            else
            {
                _sum = Crc32C.Append(_sum, bytes[..count]);
            }

            bytes = bytes[count..];
            _position += count;
            if (_position - _batchStart == _header.Length)
            {
                BeginRecords();
            }

            if (_position == _batchEnd)
            {
                Require(~_sum == _expectedSum);
                _batchStart = _position;
            }
        }
    }

    private void BeginRecords()
    {
        RecordBatchHeader.TryRead(_header, out var header);
        Require(header.Magic == RecordBatchHeader.CurrentMagic && header.SizeInBytes >= _header.Length);
        _batchEnd = _batchStart + header.SizeInBytes;
        _expectedSum = header.Crc;
        _sum = Crc32C.Append(uint.MaxValue, _header.AsSpan(RecordBatchHeader.CrcCoverageStart));
    }

    private void Require(bool isWhole)
    {
        if (!isWhole)
        {
            throw new InvalidDataException(
                $"{path} has no whole batch at byte {_batchStart}, so its .places file or a kept file is missing or damaged."
            );
        }
    }
}
