namespace FlyMQ.Storage;

/// <summary>How far the opening of a store has come. Written by the thread that opens it, read by any.</summary>
public sealed class RecoveryProgress(TimeProvider time)
{
    private int _begun;
    private Mark? _first;
    private Mark? _last;
    private int _ended;
    private long _elapsedTicks;
    private long _replayedBytes;
    private long _replayedRecords;

    /// <summary>True once logs are being opened; it stays so.</summary>
    public bool HasBegun => Volatile.Read(ref _begun) != 0;

    /// <summary>The share of the journal's bytes that is replayed; null while they are not counted, or when there are none.</summary>
    public int? Percent => Volatile.Read(ref _last) is { Total: > 0 } last ? (int)Math.Min(100, 100 * last.Done / last.Total) : null;

    /// <summary>The time until the journal is replayed, at the speed so far; null before a speed is known and once it is replayed.</summary>
    public TimeSpan? Left
    {
        get
        {
            if (Volatile.Read(ref _last) is not { } last || Volatile.Read(ref _first) is not { } first || last.Done <= first.Done || last.Done >= last.Total)
            {
                return null;
            }

            var expected = time.GetElapsedTime(first.At, last.At) * ((double)(last.Total - last.Done) / (last.Done - first.Done)) - time.GetElapsedTime(last.At);
            return expected > TimeSpan.Zero ? expected : TimeSpan.Zero;
        }
    }

    /// <summary>From 0 to 1: the journal's bytes that were gone through, 1 at the end, also where there were none.</summary>
    public double Ratio => Volatile.Read(ref _ended) != 0 ? 1 : Volatile.Read(ref _last) is { Total: > 0 } last ? Math.Min(1, last.Done / (double)last.Total) : 0;

    /// <summary>How long opening the store took; null while it is being opened.</summary>
    public TimeSpan? Took => Volatile.Read(ref _ended) != 0 ? new TimeSpan(Volatile.Read(ref _elapsedTicks)) : null;

    /// <summary>Bytes of the batches that the journal had and no checkpoint covered; after a clean end none.</summary>
    public long ReplayedBytes => Volatile.Read(ref _replayedBytes);

    /// <summary>Journal records of logs that are there: batches, truncations, deletions of records.</summary>
    public long ReplayedRecords => Volatile.Read(ref _replayedRecords);

    public void Begin() => Volatile.Write(ref _begun, 1);

    /// <param name="done">Bytes that are replayed. A recovery that begins again is not shown until it has come as far as before.</param>
    /// <param name="total">Bytes that there are.</param>
    public void Report(long done, long total)
    {
        if (done < _last?.Done)
        {
            return;
        }

        var now = new Mark(done, total, time.GetTimestamp());
        if (_first is null)
        {
            Volatile.Write(ref _first, now);
        }

        Volatile.Write(ref _last, now);
    }

    internal void Replayed(long bytes, long records)
    {
        Volatile.Write(ref _replayedBytes, Math.Max(_replayedBytes, bytes));
        Volatile.Write(ref _replayedRecords, Math.Max(_replayedRecords, records));
    }

    internal void End(TimeSpan took)
    {
        Volatile.Write(ref _elapsedTicks, took.Ticks);
        Volatile.Write(ref _ended, 1);
    }

    private sealed record Mark(long Done, long Total, long At);
}
