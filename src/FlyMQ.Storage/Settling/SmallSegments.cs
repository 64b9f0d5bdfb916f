namespace FlyMQ.Storage.Settling;

/// <summary>
/// Says whether a log may begin a segment before the last one is full, because the next is due by its time or its index. A segment is a few files for the settler to make and a line in each checkpoint,
/// whatever it holds. Without bounds, a client could send small records that are weeks apart: producers would wait for the files, and the disk would fill with them. Safe to call from any thread.
/// </summary>
/// <param name="max">The number of segments in the store (<see cref="LogStoreOptions.SmallSegments"/>).</param>
public sealed class SmallSegments(int max)
{
    private const int MaxPerLog = 10_000;

    /// <summary>Every log may have so many, whatever others have taken. Otherwise its records could grow older than its retention allows, because segments are deleted whole.</summary>
    private const int OfEachLog = 3;

    /// <summary>The settler makes so many in a fraction of a second.</summary>
    private const int MaxToMake = 100;

    private int _count;
    private int _toMake;

    /// <summary>The segments of all logs, small or not.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <param name="ofLog">The number of segments that the log has.</param>
    /// <param name="waitsForOne">The settler has yet to make another segment of the log.</param>
    public bool MayBegin(int ofLog, bool waitsForOne) =>
        (ofLog < OfEachLog || (ofLog < MaxPerLog && Volatile.Read(ref _count) < max)) && (!waitsForOne || Volatile.Read(ref _toMake) < MaxToMake);

    /// <summary>Logs have more segments than before, or fewer.</summary>
    public void Add(int segments) => Interlocked.Add(ref _count, segments);

    /// <summary>A batch in a tail begins a segment, which the settler has to make.</summary>
    public void AddToMake() => Interlocked.Increment(ref _toMake);

    public void RemoveToMake() => Interlocked.Decrement(ref _toMake);
}
