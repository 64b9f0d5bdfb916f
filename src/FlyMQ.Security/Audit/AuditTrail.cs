using System.Globalization;
using FlyMQ.Files;
using FlyMQ.Security.Audit.Writing;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Security.Audit;

/// <summary>
/// The trail on disk. One thread writes all events that have accumulated, with one flush. A second one compresses archives and deletes the oldest. <see cref="_gate"/> protects
/// the queue, and is never held while a file is used.
/// </summary>
public sealed class AuditTrail : IAuditTrail, IAsyncDisposable
{
    /// <summary>Events that may wait to be written. Further ones are lost, and the trail says how many. Events of administrative changes have their own room.</summary>
    public const int MaxQueued = 10_000;

    /// <summary>The lines that the writer takes from the queue at a time.</summary>
    private const int MaxEventsPerBatch = 2048;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan RetentionInterval = TimeSpan.FromHours(1);

    private readonly object _gate = new();

    /// <summary>The writer waits on it after an error. Only the end of the trail interrupts the wait, events do not.</summary>
    private readonly object _pause = new();
    private readonly AuditOptions _options;
    private readonly TimeProvider _time;
    private readonly AuditTrailEvents _events;
    private readonly TrailWriter _writer;
    private readonly TrailArchives _archives;
    private readonly RunningMark _mark;
    private readonly DiskAllowance _allowance;
    private readonly RepeatedEvents _repeated = new();
    private readonly Dictionary<AuditType, FrequentEvents> _frequent = new() { [AuditType.AccessGranted] = new(), [AuditType.AuthSuccess] = new(), [AuditType.AuthLogout] = new() };
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _archiving = new(0);
    private readonly Thread _archiver;
    private readonly Action<ChainHead> _onSigned;
    private readonly Queue<Queued> _queue = [];
    private readonly ChangeMemory _memory;

    /// <summary>The changes whose callers wait for the disk.</summary>
    private readonly HashSet<Room> _waiting = [];

    /// <summary>The entry that was queued last; null once it is on disk.</summary>
    private Queued? _newest;
    private ChainHead _signed = ChainHead.Start;
    private ChainHead _head;
    private long _lost;

    /// <summary>The events that <see cref="MaxQueued"/> bounds, in the queue and in the writer's batch.</summary>
    private int _ordinary;

    /// <summary>The number of archives that the second thread was told of. The first write tells it of those that an earlier process left.</summary>
    private long _archived = -1;
    private volatile bool _stopping;
    private volatile string? _failure;

    private AuditTrail(IFiles files, AuditOptions options, int nodeId, TimeProvider time, ILogger logger, ChainHead known, Action<ChainHead> signed)
    {
        _onSigned = signed;
        _head = known;
        _options = options;
        _memory = new ChangeMemory(options.WaitingChangeBytes);
        _time = time;
        _events = new AuditTrailEvents(logger);
        _writer = new TrailWriter(files, options, nodeId, time, known);
        _archives = new TrailArchives(files, options, time);
        _mark = new RunningMark(files, options.Folder);
        _allowance = new DiskAllowance(files, options);
        _archiver = new Thread(KeepArchives) { Name = "flymq-audit-archives", IsBackground = true };
    }

    /// <summary>The reason why the trail cannot be written at the moment; null when it can.</summary>
    public string? Failure => _failure;

    /// <inheritdoc/>
    public string? Refusal => _options.OnFailure == AuditFailureMode.Block && _failure is { } failure
        ? $"Administrative changes are refused while the audit trail cannot be written (audit.on_failure=block). {failure}"
        : null;

    /// <summary>Events that were lost because too many waited.</summary>
    public long LostEvents { get; private set; }

    /// <summary>Writes that failed. Their events are written later.</summary>
    public long FailedWrites { get; private set; }

    /// <summary>Lines and bytes that this process has written.</summary>
    public (long Lines, long Bytes) Written { get; private set; }

    /// <summary>The last line that this process knows to be on disk. It comes from memory, so a change of the files does not change it.</summary>
    public ChainHead Head
    {
        get
        {
            lock (_gate)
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
    public void Record(AuditEvent happened)
    {
        happened = (happened.Result == AuditResult.Success ? happened : happened.WithFewChanges()).WithShortTexts();
        lock (_gate)
        {
            var now = _time.GetUtcNow();
            var isFolded = happened.Result != AuditResult.Success;
            happened = _frequent.TryGetValue(happened.Type, out var frequent) ? frequent.Bound(happened, now, out isFolded) : happened;
            var single = isFolded ? _repeated.Add(happened, now) : happened;
            if (single is not null)
            {
                Enqueue(single, now);
            }
        }
    }

    /// <inheritdoc/>
    public IAuditRoom? TakeRoom(IReadOnlyList<AuditEvent> events, bool freesDisk = false) => TakeRoom(events, freesDisk, isOwn: events.All(e => e.Origin == AuditOrigin.Broker));

    /// <inheritdoc/>
    public string? ProblemOfSize(IReadOnlyList<AuditEvent> events) => ChangeMemory.BytesOf(events) is var bytes && bytes > _memory.MaxOfOne
        ? string.Create(CultureInfo.InvariantCulture, $"The audit events of this request take {bytes} bytes; accepted: at most {_memory.MaxOfOne}. Nothing was changed; send several smaller requests.")
        : null;

    /// <inheritdoc/>
    public async ValueTask<string?> RecordOnDiskAsync(AuditEvent happened)
    {
        using var room = TakeRoom([happened], freesDisk: false, isOwn: true)!;
        return await room.RecordOnDiskAsync([happened]).ConfigureAwait(false);
    }

    /// <summary>Completes when the events that are queued now are on disk, or at once while the trail cannot be written. If it fails meanwhile the wait goes on, so the caller needs a time limit.</summary>
    public Task CatchUpAsync()
    {
        lock (_gate)
        {
            return _newest is null || _failure is not null ? Task.CompletedTask : (_newest.OnDisk ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>Writes what is queued, signs the trail and closes it. A trail that cannot be written is given up.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _stopping = true;
            Monitor.PulseAll(_gate);
        }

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
            Add(new TrailEntry(RunningMark.UncleanEvent, _time.GetUtcNow()));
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

    private Room? TakeRoom(IReadOnlyList<AuditEvent> events, bool freesDisk, bool isOwn)
    {
        var bytes = ChangeMemory.BytesOf(events);
        var goesOn = freesDisk || _options.OnFailure == AuditFailureMode.Continue;
        lock (_gate)
        {
            var fits = _memory.Fits(bytes);
            var isAllowed = !_stopping && bytes <= _memory.MaxOfOne && (fits || (goesOn && _failure is not null));
            if (!isAllowed && !isOwn)
            {
                return null;
            }

            _memory.Take(bytes);
            return new Room(this, bytes, fits, goesOn);
        }
    }

    private void GiveBack(Room room)
    {
        lock (_gate)
        {
            _memory.GiveBack(room.Bytes);
        }
    }

    /// <returns>Null once all lines are on disk. Else the reason why they are not.</returns>
    private Task<string?> WriteAsync(Room room, IReadOnlyList<AuditEvent> events)
    {
        var lines = LinesOf(room, events);
        lock (_gate)
        {
            var failure = _failure;
            if (_stopping)
            {
                // The room stays taken, so that the end does not count as clean.
                Lose(events.Count);
                return Task.FromResult<string?>(failure ?? "The broker stops.");
            }

            if (failure is not null && !room.Fits)
            {
                Lose(events.Count);
                _memory.GiveBack(room.Bytes);
                return Task.FromResult<string?>(failure);
            }

            _queue.Enqueue(_newest = new Queued(lines, _time.GetUtcNow(), Repeats: null, room));
            Monitor.Pulse(_gate);
            if (failure is not null && room.GoesOn)
            {
                // The trail is tried again once a second. The change does not wait for that.
                return Task.FromResult<string?>(failure);
            }

            _waiting.Add(room);
            return room.Written.Task;
        }
    }

    private List<AuditEvent> LinesOf(Room room, IReadOnlyList<AuditEvent> events)
    {
        try
        {
            return EventLines.Of(events);
        }
        catch
        {
            // The heap may be full. The change is made, so the trail has to say that lines are missing.
            lock (_gate)
            {
                Lose(events.Count);
                // During a stop the room stays taken, so that the end does not count as clean.
                if (!_stopping)
                {
                    _memory.GiveBack(room.Bytes);
                    Monitor.Pulse(_gate);
                }
            }

            throw;
        }
    }

    private void Enqueue(AuditEvent happened, DateTimeOffset now)
    {
        if (_stopping || _ordinary >= MaxQueued)
        {
            Lose(1);
            return;
        }

        Add(new TrailEntry(happened, now));
        Monitor.Pulse(_gate);
    }

    private void Add(TrailEntry entry)
    {
        _ordinary++;
        _queue.Enqueue(_newest = new Queued(entry.Event.Changes.Count == 0 ? [entry.Event] : EventLines.Of([entry.Event]), entry.Time, entry.Repeats, Room: null));
    }

    private void Lose(int events)
    {
        _lost += events;
        LostEvents += events;
    }

    private void AnswerWaiting(string reason)
    {
        lock (_gate)
        {
            foreach (var room in _waiting)
            {
                room.Written.TrySetResult(reason);
            }

            _waiting.Clear();
        }
    }

    private void Run()
    {
        var batch = new List<Line>();
        try
        {
            while (TakeBatch(batch))
            {
                if (!TryWrite(batch) && _stopping)
                {
                    break;
                }
            }

            Finish();
        }
        catch (Exception error)
        {
            _events.Stopped(error);
            _failure = "The audit trail has stopped because of an error in the broker.";
        }
        finally
        {
            lock (_gate)
            {
                _stopping = true;
            }

            AnswerWaiting(_failure ?? "The broker stops.");
            _archiving.Release();
            _archiver.Join();
            _writer.Dispose();
            _ended.TrySetResult();
        }
    }

    /// <summary>Waits for events. Those of a batch that could not be written come first.</summary>
    /// <returns>False when the trail ends and nothing is left to write.</returns>
    private bool TakeBatch(List<Line> batch)
    {
        lock (_gate)
        {
            while (true)
            {
                // Repeated events stay where they are counted until the queue has room for their lines.
                foreach (var entry in _repeated.End(_time.GetUtcNow(), all: _stopping).Take(MaxQueued - _ordinary))
                {
                    Add(entry);
                }

                if (_lost > 0 && _failure is null)
                {
                    Add(new TrailEntry(LossEvent(_lost), _time.GetUtcNow()));
                    _lost = 0;
                }

                Fill(batch);
                if (batch.Count > 0 || _writer.HasRepairs)
                {
                    return true;
                }

                if (_stopping)
                {
                    return false;
                }

                Monitor.Wait(_gate, _repeated.NextEnd is null ? Timeout.InfiniteTimeSpan : RetryAfter);
            }
        }
    }

    private void Fill(List<Line> batch)
    {
        while (batch.Count < MaxEventsPerBatch && _queue.TryPeek(out var next))
        {
            var entry = new TrailEntry(next.Events[next.Taken++], next.Time, next.Repeats);
            batch.Add(new Line(entry, Ends: next.Taken == next.Events.Count ? _queue.Dequeue() : null));
        }
    }

    private bool TryWrite(List<Line> batch)
    {
        try
        {
            _mark.Set();
            do
            {
                _allowance.Require(_writer.Written.Bytes);
                var written = _writer.Append([.. batch.Select(line => line.Entry)]);
                Publish();
                if (_failure is not null)
                {
                    _failure = null;
                    _events.WrittenAgain();
                }

                Release(batch.Take(written));
                batch.RemoveRange(0, written);
                if (_writer.Archived > _archived)
                {
                    _archived = _writer.Archived;
                    _archiving.Release();
                }
            }
            while (batch.Count > 0 || _writer.HasRepairs);
            return true;
        }
        catch (IOException error)
        {
            Fail(error.Message);
            Pause();
            return false;
        }
    }

    /// <summary>Frees the room of lines that are on disk, and answers the callers that wait for them.</summary>
    private void Release(IEnumerable<Line> written)
    {
        lock (_gate)
        {
            foreach (var line in written)
            {
                line.Ends?.OnDisk?.SetResult();
                _newest = ReferenceEquals(line.Ends, _newest) ? null : _newest;
                if (line.Ends?.Room is { } room)
                {
                    _memory.GiveBack(room.Bytes);
                    _waiting.Remove(room);
                    room.Written.TrySetResult(null);
                }
                else if (line.Ends is not null)
                {
                    _ordinary--;
                }
            }
        }
    }

    private void Publish()
    {
        Written = _writer.Written;
        lock (_gate)
        {
            _head = _writer.Head;
        }

        if (_writer.Signed != _signed)
        {
            _signed = _writer.Signed;
            _onSigned(_signed);
        }
    }

    /// <summary>Answers the callers that wait. Their events stay for the next attempt.</summary>
    private void Fail(string reason)
    {
        if (_failure is null)
        {
            (_options.OnFailure == AuditFailureMode.Block ? (Action<string>)_events.Blocked : _events.Behind)(reason);
        }

        _failure = reason;
        FailedWrites++;
        AnswerWaiting(reason);
    }

    private void Pause()
    {
        lock (_pause)
        {
            if (!_stopping)
            {
                Monitor.Wait(_pause, RetryAfter);
            }
        }
    }

    private void Finish()
    {
        if (_failure is null)
        {
            try
            {
                _writer.Sign();
                Publish();
                if (HasEveryChange())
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

    // A change whose client has left may still be under way.
    private bool HasEveryChange()
    {
        lock (_gate)
        {
            return _memory.IsUnused;
        }
    }

    private void KeepArchives()
    {
        // The first write has made the folder.
        _archiving.Wait();
        while (!_stopping)
        {
            // Retention first: it makes room for the other.
            Try(DeleteExpired);
            Try(_archives.Compress);
            _archiving.Wait(RetentionInterval);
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

    private void DeleteExpired()
    {
        _archives.DeleteTornBytes();
        var (names, lastSeq) = _archives.Expired();
        if (names.Count == 0 || _failure is not null)
        {
            return;
        }

        // The line must be on disk, whatever audit.on_failure allows for changes. Else a verification reports the archives' lines as removed.
        AuditEvent[] retention = [TrailArchives.RetentionEvent(names, lastSeq)];
        using var room = TakeRoom(retention, freesDisk: false, isOwn: false);
        if (room is not null && room.WriteAsync(retention).GetAwaiter().GetResult() is null)
        {
            _archives.Delete(names);
        }
    }

    private static AuditEvent LossEvent(long events) => new(AuditType.TrailRepair, AuditOrigin.Broker, "AuditTrail:" + TrailNames.Current, "Resume", AuditResult.Failure)
    {
        Error = "Events were lost because too many waited to be written, or memory ran out.",
        Notes = [new("lost_events", events.ToString(CultureInfo.InvariantCulture))],
    };

    /// <summary>An entry of the queue: an ordinary event, or all lines of a change with their room.</summary>
    private sealed record Queued(IReadOnlyList<AuditEvent> Events, DateTimeOffset Time, Repeats? Repeats, Room? Room)
    {
        /// <summary>The number of events that the writer has taken.</summary>
        public int Taken { get; set; }

        /// <summary>Readers of the trail wait for it; null if none does.</summary>
        public TaskCompletionSource? OnDisk { get; set; }
    }

    /// <summary>A line of the writer's batch. <paramref name="Ends"/> is the queue's entry if this is its last line.</summary>
    private readonly record struct Line(TrailEntry Entry, Queued? Ends);

    private sealed class Room(AuditTrail trail, long bytes, bool fits, bool goesOn) : IAuditRoom
    {
        private bool _isUsed;

        public long Bytes => bytes;

        /// <summary>False for a change beyond the bound. Its events are only counted if the trail cannot be written.</summary>
        public bool Fits => fits;

        /// <summary>Whether the change is acknowledged although the trail cannot be written.</summary>
        public bool GoesOn => goesOn;

        public TaskCompletionSource<string?> Written { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public async ValueTask<string?> RecordOnDiskAsync(IReadOnlyList<AuditEvent> events) =>
            events.Count > 0 && await WriteAsync(events).ConfigureAwait(false) is { } failure && !goesOn
                ? $"The change was made, but the audit trail could not be written (audit.on_failure=block). {failure}"
                : null;

        /// <returns>Null once all lines are on disk. Else the reason why they are not, whatever <c>audit.on_failure</c> is.</returns>
        public Task<string?> WriteAsync(IReadOnlyList<AuditEvent> events)
        {
            ObjectDisposedException.ThrowIf(_isUsed, this);
            _isUsed = true;
            return trail.WriteAsync(this, events);
        }

        public void Dispose()
        {
            if (!_isUsed)
            {
                _isUsed = true;
                trail.GiveBack(this);
            }
        }
    }
}
