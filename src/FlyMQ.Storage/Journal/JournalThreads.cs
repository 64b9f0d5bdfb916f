using FlyMQ.Base.Threads;

namespace FlyMQ.Storage.Journal;

/// <summary>The journal's writer, and with <see cref="SyncMode.Interval"/> its flusher. They run from the start until <see cref="Stop"/>.</summary>
internal sealed class JournalThreads
{
    private const int RoomIntervalMs = 100;

    private readonly Journal _journal;
    private readonly TimeProvider _time;
    private readonly int _syncIntervalMs;
    private readonly ManualResetEventSlim _flusherEnds = new();
    private Thread? _writer;
    private Thread? _flusher;
    private volatile bool _stopping;

    public JournalThreads(Journal journal, LogStoreOptions options, TimeProvider time)
    {
        (_journal, _time, _syncIntervalMs) = (journal, time, options.SyncIntervalMs);
        _writer = new Thread(() => RunWriter(runsFirst: options is { SchedulerHints: true, Sync: SyncMode.Commit })) { Name = "flymq-journal", IsBackground = true };
        _writer.Start();
        if (options.Sync == SyncMode.Interval)
        {
            _flusher = new Thread(RunFlusher) { Name = "flymq-flusher", IsBackground = true };
            _flusher.Start();
        }
    }

    public int Count => (_writer is null ? 0 : 1) + (_flusher is null ? 0 : 1);

    /// <summary>Returns when both have ended. Records that are not written yet stay in memory.</summary>
    public void Stop()
    {
        _stopping = true;
        if (_writer is not null)
        {
            _journal.Wake();
            _writer.Join();
            _writer = null;
        }

        if (_flusher is not null)
        {
            _flusherEnds.Set();
            _flusher.Join();
            _flusher = null;
            _flusherEnds.Dispose();
        }
    }

    private void RunWriter(bool runsFirst)
    {
        // Records gather while the writer flushes. A writer that does not flush would write each record alone if it ran first.
        if (runsFirst)
        {
            SchedulerHints.RunFirst();
        }

        while (!_stopping)
        {
            if (!_journal.FlushOnce())
            {
                _journal.WaitForWork(_journal.LacksRoom ? RoomIntervalMs : Timeout.Infinite);
            }
        }
    }

    private void RunFlusher()
    {
        var flushTook = 0;
        while (!_flusherEnds.Wait(Math.Max(0, _syncIntervalMs - flushTook)))
        {
            var began = _time.GetTimestamp();
            _journal.SyncWritten();
            flushTook = (int)Math.Min(_syncIntervalMs, _time.GetElapsedTime(began).TotalMilliseconds);
        }
    }
}
