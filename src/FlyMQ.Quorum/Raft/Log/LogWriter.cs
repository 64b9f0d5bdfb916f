using FlyMQ.Base.Threads;

namespace FlyMQ.Quorum.Raft.Log;

/// <summary>
/// Owns the log's file, and does its I/O on a thread of its own. All records that wait share one flush. After a
/// failure nothing is written any more, and every flush fails. Safe to call from any thread.
/// </summary>
internal sealed class LogWriter : IAsyncDisposable
{
    private readonly object _gate = new();
    private readonly LogFile _file;
    private readonly Action<string, Exception> _fatal;
    private readonly Task _running;
    private Batch? _next;
    private Task _last = Task.CompletedTask;
    private Exception? _end;
    private long _fileRoom;
    private long _queuedBytes;
    private long _writes;
    private long _presentWrite;

    public LogWriter(LogFile file, Action<string, Exception> fatal)
    {
        (_file, _fatal, _fileRoom) = (file, fatal, file.Room);
        _running = OwnThread.Start(Run, TaskScheduler.Default);
    }

    /// <summary>The room that the file has left once all that waits is written.</summary>
    public long Room
    {
        get
        {
            lock (_gate)
            {
                return _fileRoom - _queuedBytes;
            }
        }
    }

    /// <summary>The number of the write that the disk has not finished; 0 if there is none.</summary>
    public long PresentWrite => Volatile.Read(ref _presentWrite);

    public void Add(LogRecord record)
    {
        lock (_gate)
        {
            var batch = Next();
            batch.Records.Add(record);
            batch.Rewritten?.Add(record);
            batch.Bytes += record.MaxBytes;
            _queuedBytes += record.MaxBytes;
        }
    }

    /// <summary>Shortens the file, if the disk has room for a second one.</summary>
    /// <param name="content">Has the same effect as all records that were ever added.</param>
    public void Rewrite(List<LogRecord> content)
    {
        lock (_gate)
        {
            Next().Rewritten = content;
        }
    }

    /// <summary>Tries to give the file so much room. <see cref="Room"/> tells whether that worked.</summary>
    public Task ReserveAsync(long room)
    {
        lock (_gate)
        {
            var batch = Next();
            batch.Room = Math.Max(batch.Room, room);
            return _last;
        }
    }

    /// <summary>Completes when all records that were added are on disk.</summary>
    public Task FlushAsync()
    {
        lock (_gate)
        {
            return _last;
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _end ??= new ObjectDisposedException(LogFile.Name);
            Monitor.Pulse(_gate);
        }

        await _running.ConfigureAwait(false);
        _file.Dispose();
    }

    private Batch Next()
    {
        if (_end is not null)
        {
            _last = Task.FromException(_end);
            return new Batch();
        }

        _next ??= new Batch();
        _last = _next.Done.Task;
        Monitor.Pulse(_gate);
        return _next;
    }

    private void Run()
    {
        while (Take() is { } batch)
        {
            try
            {
                Volatile.Write(ref _presentWrite, ++_writes);
                Write(batch);
                Volatile.Write(ref _presentWrite, 0);
            }
            catch (Exception error)
            {
                Fail(batch, error);
                return;
            }

            lock (_gate)
            {
                (_fileRoom, _queuedBytes) = (_file.Room, _queuedBytes - batch.Bytes);
            }

            batch.Done.SetResult();
        }
    }

    private Batch? Take()
    {
        lock (_gate)
        {
            while (_next is null && _end is null)
            {
                Monitor.Wait(_gate);
            }

            return Interlocked.Exchange(ref _next, null);
        }
    }

    private void Write(Batch batch)
    {
        var isRewritten = batch.Rewritten is { } content && _file.TryRewrite(content);
        if (!isRewritten && batch.Records.Count > 0)
        {
            _file.Append(batch.Records);
        }

        _ = _file.TryReserve(batch.Room);
    }

    private void Fail(Batch batch, Exception error)
    {
        Batch? next;
        lock (_gate)
        {
            (_end, next, _next) = (error, _next, null);
        }

        try
        {
            _fatal("the log failed", error);
        }
        finally
        {
            batch.Done.SetException(error);
            next?.Done.SetException(error);
        }
    }

    private sealed class Batch
    {
        public List<LogRecord> Records { get; } = [];

        public List<LogRecord>? Rewritten { get; set; }

        public long Bytes { get; set; }

        public long Room { get; set; }

        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
