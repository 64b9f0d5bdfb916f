namespace FlyMQ.Storage;

/// <summary>Counts the settler's writes since the store was opened, recovery included, and how often producers waited for it. Any thread may read it.</summary>
public sealed class LogStoreMetrics
{
    private long _settledBytes;
    private long _directBytes;
    private long _keptBytes;
    private long _indexBytesWritten;
    private long _roomWaits;

    /// <summary>Bytes of batches that were moved into segments.</summary>
    public long SettledBytes => Volatile.Read(ref _settledBytes);

    /// <summary>Those of them that were written past the page cache.</summary>
    public long DirectBytes => Volatile.Read(ref _directBytes);

    /// <summary>Bytes written to offset and time indexes; one that is written anew counts again.</summary>
    public long IndexBytesWritten => Volatile.Read(ref _indexBytesWritten);

    /// <summary>Requests that waited because the tails were full.</summary>
    public long RoomWaits => Interlocked.Read(ref _roomWaits);

    /// <summary>Those of the settled bytes that stayed in the journal's files, and were not written again.</summary>
    public long KeptBytes => Volatile.Read(ref _keptBytes);

    /// <summary>By the settler alone.</summary>
    internal void Settled(long bytes, bool isDirect, bool isKept)
    {
        Volatile.Write(ref _keptBytes, _keptBytes + (isKept ? bytes : 0));
        Volatile.Write(ref _settledBytes, _settledBytes + bytes);
        Volatile.Write(ref _directBytes, _directBytes + (isDirect ? bytes : 0));
    }

    internal void WroteIndex(long bytes) => Interlocked.Add(ref _indexBytesWritten, bytes);

    internal void WaitedForRoom() => Interlocked.Increment(ref _roomWaits);
}
