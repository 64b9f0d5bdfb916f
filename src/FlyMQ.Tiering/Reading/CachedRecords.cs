using System.Buffers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Reading;

/// <summary>Batches of a cached block, on their way to a client. The cache keeps the block while the client takes them.</summary>
internal sealed class CachedRecords : IRecordsSource
{
    private readonly TierCache _cache;
    private readonly int _start;
    private CacheEntry? _entry;
    private byte[]? _block;

    public CachedRecords(TierCache cache, CacheEntry entry, byte[] block, int start, int length)
    {
        (_cache, _entry, _block, _start, Length) = (cache, entry, block, start, length);
        cache.Hold(entry, 1);
    }

    public int Length { get; }

    public void CopyTo(IBufferWriter<byte> destination, int position, int count)
    {
        var block = _block
            ?? _entry?.Value as byte[]
            ?? throw new RecordsGoneException("Tiered records have left the cache, because their client took none.");
        destination.Write(block.AsSpan(_start + position, count));
        _cache.Hold(_entry!, 0);
    }

    public void ReleaseMemory() => _block = null;

    public void Dispose()
    {
        if (_entry is { } entry)
        {
            (_entry, _block) = (null, null);
            _cache.Hold(entry, -1);
        }
    }
}
