using FlyMQ.Base.Files;
using FlyMQ.Security.Audit.Writing;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Security.Audit;

/// <summary>The trail on disk. One thread writes all events that have gathered in the <see cref="TrailQueue"/>, with one flush. A second one compresses archives and deletes the oldest.</summary>
public sealed class AuditTrail : IAuditTrail, IAsyncDisposable
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetentionInterval = TimeSpan.FromHours(1);

    private readonly Lock _headLock = new();

    /// <summary>The writer waits on it after an error. Only the end of the trail interrupts the wait, events do not.</summary>
    private readonly object _pause = new();
    private readonly AuditOptions _options;
    private readonly AuditTrailEvents _events;
    private readonly TrailWriter _writer;
    private readonly TrailArchives _archives;

    /// <summary>Held by the thread that changes archives. The writer never waits for it.</summary>
    private readonly Lock _archivesLock = new();
    private readonly TimeProvider _time;
    private readonly RunningMark _mark;
    private readonly DiskAllowance _allowance;
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _archiving = new(0);
    private readonly Thread _archiver;
    private readonly Action<ChainHead> _onSigned;
    private readonly TrailQueue _queue;
    private ChainHead _signed = ChainHead.Start;
    private ChainHead _head;

    /// <summary>The number of archives that the second thread was told of. The first write tells it of those that an earlier process left.</summary>
    private long _archived = -1;

    /// <summary>The last line of the archives that the writer itself has tried to delete. It tries only once, because each attempt writes a line.</summary>
    private long _deletedThrough = -1;

    private AuditTrail(IFiles files, AuditOptions options, int nodeId, TimeProvider time, ILogger logger, ChainHead known, Action<ChainHead> signed)
    {
        _onSigned = signed;
        _head = known;
        _options = options;
        _time = time;
        _queue = new TrailQueue(options, time);
        _events = new AuditTrailEvents(logger);
        _writer = new TrailWriter(files, options, nodeId, time, known);
        _archives = new TrailArchives(files, options, time);
        _mark = new RunningMark(files, options.Folder);
        _allowance = new DiskAllowance(files, options);
        _archiver = new Thread(KeepArchives) { Name = "flymq-audit-archives", IsBackground = true };
    }

    /// <summary>The reason why the trail cannot be written at the moment; null when it can.</summary>
    public string? Failure => _queue.Failure;

    /// <inheritdoc/>
    public string? Refusal => _options.OnFailure == AuditFailureMode.Block && Failure is { } failure
        ? $"Administrative changes are refused while the audit trail cannot be written (audit.on_failure=block). {failure}"
        : null;

    /// <summary>Events that were lost because too many waited, memory ran out, or the trail had stopped.</summary>
    public long LostEvents => _queue.LostEvents;

    /// <summary>Writes that failed. Their events are written later.</summary>
    public long FailedWrites { get; private set; }

    /// <summary>Lines and bytes that this process has written.</summary>
    public (long Lines, long Bytes) Written { get; private set; }

    /// <summary>The last line that this process knows to be on disk. It comes from memory, so a change of the files does not change it.</summary>
    public ChainHead Head
    {
        get
        {
            lock (_headLock)
            {
                return _head;
            }
        }
    }

    /// <summary>Starts the threads. A trail that cannot be written yet is a <see cref="Failure"/>, not an exception.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="options">The trail's options.</param>
    /// <param name="nodeId">The node whose trail it is.</param>
    /// <param name="time">The clock.</param>
    /// <param name="logger">The log.</param>
    /// <param name="known">The last signed line that the cluster remembers; <see cref="ChainHead.Start"/> when there is none.</param>
    /// <param name="signed">Told of each signed line, for the cluster to remember. Must not block.</param>
    /// <exception cref="InvalidDataException">The key file holds no key.</exception>
    /// <exception cref="IOException">The key file can be neither read nor created.</exception>
    public static AuditTrail Start(IFiles files, AuditOptions options, int nodeId, TimeProvider time, ILogger logger, ChainHead known, Action<ChainHead> signed)
    {
        var trail = new AuditTrail(files, options, nodeId, time, logger, known, signed);
        trail.Begin();
        new Thread(trail.Run) { Name = "flymq-audit", IsBackground = true }.Start();
        trail._archiver.Start();
        return trail;
    }

    /// <inheritdoc/>
    public void Record(AuditEvent happened) => _queue.Record(happened);

    /// <inheritdoc/>
    public IAuditRoom? TakeRoom(IReadOnlyList<AuditEvent> events, bool freesDisk = false) => _queue.TakeRoom(events, freesDisk, isOwn: events.All(e => e.Origin == AuditOrigin.Broker));

    /// <inheritdoc/>
    public string? ProblemOfSize(IReadOnlyList<AuditEvent> events) => _queue.ProblemOfSize(events);

    /// <inheritdoc/>
    public async ValueTask<string?> RecordOnDiskAsync(AuditEvent happened)
    {
        using var room = _queue.TakeRoom([happened], freesDisk: false, isOwn: true)!;
        return await room.RecordOnDiskAsync([happened]).ConfigureAwait(false);
    }

    /// <summary>Completes when the events that are queued now are on disk, or at once while the trail cannot be written. If it fails meanwhile the wait goes on, so the caller needs a time limit.</summary>
    public Task CatchUpAsync() => _queue.CatchUpAsync();

    /// <summary>Writes what is queued, signs the trail and closes it. A trail that cannot be written is given up.</summary>
    public async ValueTask DisposeAsync()
    {
        _queue.Stop();
        lock (_pause)
        {
            Monitor.PulseAll(_pause);
        }

        await _ended.Task.ConfigureAwait(false);
    }

    /// <summary>Sets the mark before any change can be made.</summary>
    private void Begin()
    {
        if (_mark.Exists)
        {
            _queue.AddOwn(RunningMark.UncleanEvent);
        }

        try
        {
            _mark.Set();
        }
        catch (IOException error)
        {
            Fail(error.Message);
        }
    }

    private void Run()
    {
        try
        {
            while (WriteOnce())
            {
            }

            Finish();
        }
        catch (Exception error)
        {
            _events.Stopped(error);
            _queue.Fail("The audit trail has stopped because of an error in the broker.");
        }
        finally
        {
            _queue.End();
            _archiving.Release();
            _archiver.Join();
            _writer.Dispose();
            _ended.TrySetResult();
        }
    }

    /// <summary>Waits for events and writes them. A disk that fails and a heap that is full may both recover, so the next call tries again.</summary>
    /// <returns>False when the trail ends.</returns>
    private bool WriteOnce()
    {
        try
        {
            if (!_queue.TakeBatch(_writer.HasRepairs))
            {
                return false;
            }

            WriteBatch();
            return true;
        }
        catch (Exception error) when (error is IOException or OutOfMemoryException)
        {
            Fail(error is IOException ? error.Message : "The broker is out of memory.");
            Pause();
            return !_queue.IsStopping;
        }
    }

    private void WriteBatch()
    {
        _mark.Set();
        if (Failure is not null)
        {
            MakeRoom();
        }

        do
        {
            _allowance.Require(_writer.Written.Bytes);
            var hadFailed = Failure is not null;
            var written = _writer.Append(_queue.BatchEntries());
            try
            {
                Publish();
                if (hadFailed)
                {
                    _events.WrittenAgain();
                }
            }
            finally
            {
                // Else the next attempt would write the same lines again.
                _queue.Release(written);
            }

            if (_writer.Archived > _archived || hadFailed)
            {
                _archived = _writer.Archived;
                _archiving.Release();
            }
        }
        while (_queue.HasBatch || _writer.HasRepairs);
    }

    /// <summary>Runs retention for a trail that has failed. Its line passes the queue and the allowance, because the archives may be what fills the disk.</summary>
    private void MakeRoom()
    {
        if (!_archivesLock.TryEnter())
        {
            return;
        }

        try
        {
            if (_archives.Expired() is ({ Count: > 0 } names, var lastSeq) && lastSeq > _deletedThrough)
            {
                _writer.Append([new TrailEntry(TrailArchives.RetentionEvent(names, lastSeq), _time.GetUtcNow())]);
                _deletedThrough = lastSeq;
                Publish();
                Try(() => _archives.Delete(names));
            }
        }
        finally
        {
            _archivesLock.Exit();
        }
    }

    private void Publish()
    {
        Written = _writer.Written;
        lock (_headLock)
        {
            _head = _writer.Head;
        }

        if (_writer.Signed != _signed)
        {
            _onSigned(_writer.Signed);
            _signed = _writer.Signed;
        }
    }

    private void Fail(string reason)
    {
        if (Failure is null && _options.OnFailure == AuditFailureMode.Block)
        {
            _events.Blocked(reason);
        }
        else if (Failure is null)
        {
            _events.Behind(reason);
        }

        _queue.Fail(reason);
        FailedWrites++;
    }

    private void Pause()
    {
        lock (_pause)
        {
            if (!_queue.IsStopping)
            {
                Monitor.Wait(_pause, RetryAfter);
            }
        }
    }

    private void Finish()
    {
        if (Failure is null)
        {
            try
            {
                _writer.Sign();
                Publish();
                if (_queue.HasEveryChange)
                {
                    _mark.Remove();
                }
            }
            catch (IOException error)
            {
                _events.Behind(error.Message);
            }
        }
    }

    private void KeepArchives()
    {
        // The first write has made the folder.
        _archiving.Wait();
        while (!_queue.IsStopping)
        {
            var (isPutOff, hasPlain) = (false, false);
            lock (_archivesLock)
            {
                Try(() => _archives.Compress(() =>
                {
                    // Retention runs before each archive, because clients can make the trail grow faster than it is compressed.
                    Try(() => isPutOff = !TryDeleteExpired());
                    return !_queue.IsStopping;
                }, sparesRecent: true));
                Try(() => hasPlain = _archives.HasPlain);
            }

            _archiving.Wait(isPutOff ? RetryAfter : hasPlain ? TrailArchives.PlainTime : RetentionInterval);
        }
    }

    private void Try(Action keep)
    {
        try
        {
            keep();
        }
        catch (Exception error)
        {
            // Archives are no reason to end the broker, whatever is wrong with them.
            _events.ArchivesFailed(error.Message);
        }
    }

    /// <returns>False if waiting changes leave no memory for the line that records the deletion.</returns>
    private bool TryDeleteExpired()
    {
        _archives.DeleteTornBytes();
        var (names, lastSeq) = _archives.Expired();
        if (names.Count == 0 || Failure is not null)
        {
            return true;
        }

        // The line must be on disk, whatever audit.on_failure allows for changes. Else a verification reports the archives' lines as removed.
        AuditEvent[] retention = [TrailArchives.RetentionEvent(names, lastSeq)];
        using var room = _queue.TakeRoom(retention, freesDisk: false, isOwn: false);
        if (room is not null && room.WriteAsync(retention).GetAwaiter().GetResult() is null)
        {
            _archives.Delete(names);
        }

        return room is not null;
    }
}
