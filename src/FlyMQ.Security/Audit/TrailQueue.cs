using System.Globalization;
using FlyMQ.Security.Audit.Writing;

namespace FlyMQ.Security.Audit;

/// <summary>
/// The events that wait for the disk, and the changes that wait for their events. Any thread may add events. Only the writer's thread takes batches and reports what became of them.
/// No file is used here, so nobody holds <see cref="_gate"/> during I/O.
/// </summary>
internal sealed class TrailQueue(AuditOptions options, TimeProvider time)
{
    /// <summary>Events that may wait to be written. Further ones are lost, and the trail says how many. Events of administrative changes have their own room.</summary>
    public const int MaxQueued = 10_000;

    /// <summary>The lines that the writer takes from the queue at a time.</summary>
    private const int MaxEventsPerBatch = 2048;

    private static readonly TimeSpan RepeatsInterval = TimeSpan.FromSeconds(1);

    private readonly object _gate = new();
    private readonly RepeatedEvents _repeated = new();
    private readonly Dictionary<AuditType, FrequentEvents> _frequent = new() { [AuditType.AccessGranted] = new(), [AuditType.AuthSuccess] = new(), [AuditType.AuthLogout] = new() };
    private readonly Queue<Queued> _queue = [];
    private readonly ChangeMemory _memory = new(options.WaitingChangeBytes);

    /// <summary>The lines that the writer has taken. They stay here until they are on disk.</summary>
    private readonly List<Line> _batch = [];

    /// <summary>The changes whose callers wait for the disk.</summary>
    private readonly HashSet<Room> _waiting = [];

    /// <summary>The entry that was queued last; null once it is on disk.</summary>
    private Queued? _newest;
    private long _lost;

    /// <summary>The events that <see cref="MaxQueued"/> bounds, in the queue and in the batch.</summary>
    private int _ordinary;
    private volatile bool _stopping;
    private volatile string? _failure;

    /// <inheritdoc cref="AuditTrail.Failure"/>
    public string? Failure => _failure;

    /// <inheritdoc cref="AuditTrail.LostEvents"/>
    public long LostEvents { get; private set; }

    public bool IsStopping => _stopping;

    public bool HasBatch => _batch.Count > 0;

    /// <summary>False while a change is under way. That can be so at the end, if its client has left.</summary>
    public bool HasEveryChange
    {
        get
        {
            lock (_gate)
            {
                return _memory.IsUnused;
            }
        }
    }

    /// <inheritdoc cref="IAuditTrail.Record"/>
    public void Record(AuditEvent happened)
    {
        happened = (happened.Result == AuditResult.Success ? happened : happened.WithFewChanges()).WithShortTexts();
        lock (_gate)
        {
            var now = time.GetUtcNow();
            var isFolded = happened.Result != AuditResult.Success;
            happened = _frequent.TryGetValue(happened.Type, out var frequent) ? frequent.Bound(happened, now, out isFolded) : happened;
            var single = isFolded ? _repeated.Add(happened, now) : happened;
            if (single is not null)
            {
                Enqueue(single, now);
            }
        }
    }

    /// <summary>Queues an event of the trail itself, which is neither folded nor lost.</summary>
    public void AddOwn(AuditEvent happened)
    {
        lock (_gate)
        {
            Add(new TrailEntry(happened, time.GetUtcNow()));
        }
    }

    /// <summary>Takes memory for the events of a change. The broker's own changes always get it.</summary>
    public Room? TakeRoom(IReadOnlyList<AuditEvent> events, bool freesDisk, bool isOwn)
    {
        var bytes = ChangeMemory.BytesOf(events);
        var goesOn = freesDisk || options.OnFailure == AuditFailureMode.Continue;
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

    /// <inheritdoc cref="IAuditTrail.ProblemOfSize"/>
    public string? ProblemOfSize(IReadOnlyList<AuditEvent> events) => ChangeMemory.BytesOf(events) is var bytes && bytes > _memory.MaxOfOne
        ? string.Create(CultureInfo.InvariantCulture, $"The audit events of this request take {bytes} bytes; accepted: at most {_memory.MaxOfOne}. Nothing was changed; send several smaller requests.")
        : null;

    /// <inheritdoc cref="AuditTrail.CatchUpAsync"/>
    public Task CatchUpAsync()
    {
        lock (_gate)
        {
            return _newest is null || _failure is not null ? Task.CompletedTask : (_newest.OnDisk ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>Accepts no more events. The writer still gets those that are queued.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            _stopping = true;
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Waits for events, and adds them to the batch. After a failure it does not wait, so that the writer tries again even without an event.</summary>
    /// <param name="hasRepairs">The writer has lines of its own to write.</param>
    /// <returns>False when the trail ends and nothing is left to write.</returns>
    public bool TakeBatch(bool hasRepairs)
    {
        lock (_gate)
        {
            while (true)
            {
                // Repeated events stay where they are counted until the queue has room for their lines.
                foreach (var entry in _repeated.End(time.GetUtcNow(), all: _stopping).Take(MaxQueued - _ordinary))
                {
                    Add(entry);
                }

                if (_lost > 0 && _failure is null)
                {
                    Add(new TrailEntry(LossEvent(_lost), time.GetUtcNow()));
                    _lost = 0;
                }

                FillBatch();
                if (HasBatch || hasRepairs || _failure is not null)
                {
                    return true;
                }

                if (_stopping)
                {
                    return false;
                }

                Monitor.Wait(_gate, _repeated.NextEnd is null ? Timeout.InfiniteTimeSpan : RepeatsInterval);
            }
        }
    }

    public TrailEntry[] BatchEntries() => [.. _batch.Select(line => line.Entry)];

    /// <summary>Takes the first lines out of the batch because they are on disk. Frees their room, answers the callers that wait for them, and ends a failure.</summary>
    public void Release(int written)
    {
        lock (_gate)
        {
            _failure = null;
            for (var i = 0; i < written; i++)
            {
                if (_batch[i].Ends is { } ended)
                {
                    Release(ended);
                }
            }

            _batch.RemoveRange(0, written);
        }
    }

    /// <summary>Answers the callers that wait. Their events stay for the next attempt.</summary>
    public void Fail(string reason)
    {
        lock (_gate)
        {
            _failure = reason;
            AnswerWaiting(reason);
        }
    }

    /// <summary>Called when the writer ends. Answers the callers that still wait.</summary>
    public void End()
    {
        lock (_gate)
        {
            _stopping = true;
            AnswerWaiting(_failure ?? "The broker stops.");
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
        try
        {
            Enqueue(room, events.Count, EventLines.Of(events));
            return room.Written.Task;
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

    // Nothing allocates after the queue has taken the lines, so an exception means that it has not.
    private void Enqueue(Room room, int events, List<AuditEvent> lines)
    {
        lock (_gate)
        {
            var failure = _failure;
            if (_stopping)
            {
                // The room stays taken, so that the end does not count as clean.
                Lose(events);
                room.Written.SetResult(failure ?? "The broker stops.");
                return;
            }

            if (failure is not null && !room.Fits)
            {
                Lose(events);
                _memory.GiveBack(room.Bytes);
                room.Written.SetResult(failure);
                return;
            }

            _waiting.EnsureCapacity(_waiting.Count + 1);
            Add(new Queued(lines, time.GetUtcNow(), Repeats: null, room));
            Monitor.Pulse(_gate);
            if (failure is not null && room.GoesOn)
            {
                // The trail is tried again once a second. The change does not wait for that.
                room.Written.SetResult(failure);
            }
            else
            {
                _waiting.Add(room);
            }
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
        try
        {
            Add(new Queued(entry.Event.Changes.Count == 0 ? [entry.Event] : EventLines.Of([entry.Event]), entry.Time, entry.Repeats, Room: null));
            _ordinary++;
        }
        catch (OutOfMemoryException)
        {
            Lose(1);
            throw;
        }
    }

    private void Add(Queued queued)
    {
        _queue.Enqueue(queued);
        _newest = queued;
    }

    private void Lose(int events)
    {
        _lost += events;
        LostEvents += events;
    }

    private void AnswerWaiting(string reason)
    {
        foreach (var room in _waiting)
        {
            room.Written.TrySetResult(reason);
        }

        _waiting.Clear();
    }

    private void FillBatch()
    {
        while (_batch.Count < MaxEventsPerBatch && _queue.TryPeek(out var next))
        {
            // The queue changes only after the batch has grown, because that can fail for lack of memory.
            var isLast = next.Taken == next.Events.Count - 1;
            _batch.Add(new Line(new TrailEntry(next.Events[next.Taken], next.Time, next.Repeats), Ends: isLast ? next : null));
            next.Taken++;
            if (isLast)
            {
                _queue.Dequeue();
            }
        }
    }

    private void Release(Queued ended)
    {
        ended.OnDisk?.SetResult();
        _newest = ReferenceEquals(ended, _newest) ? null : _newest;
        if (ended.Room is { } room)
        {
            _memory.GiveBack(room.Bytes);
            _waiting.Remove(room);
            room.Written.TrySetResult(null);
        }
        else
        {
            _ordinary--;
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

    /// <summary>A line of the batch. <paramref name="Ends"/> is the queue's entry if this is its last line.</summary>
    private readonly record struct Line(TrailEntry Entry, Queued? Ends);

    internal sealed class Room(TrailQueue queue, long bytes, bool fits, bool goesOn) : IAuditRoom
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
            return queue.WriteAsync(this, events);
        }

        public void Dispose()
        {
            if (!_isUsed)
            {
                _isUsed = true;
                queue.GiveBack(this);
            }
        }
    }
}
