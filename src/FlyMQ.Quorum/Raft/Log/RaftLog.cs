using FlyMQ.Base.Files;
using FlyMQ.Base.Threads;
using FlyMQ.Metadata;

namespace FlyMQ.Quorum.Raft.Log;

/// <summary>
/// This node's copy of the metadata log, with its term and vote. A change is made in memory under one lock, and
/// queued for the disk in the same order. Safe to call from any thread.
/// </summary>
internal sealed class RaftLog : IAsyncDisposable
{
    private const long NoTerm = -1;

    private readonly Lock _lock = new();
    private readonly RaftOptions _options;
    private readonly LogContent _content;
    private readonly LogWriter _writer;

    // The node's own snapshot and a leader's are written by different threads, to the same file.
    private readonly SemaphoreSlim _snapshotFile = new(1);
    private long _durableTerm;
    private long _stoodFor = NoTerm;
    private long _won = NoTerm;
    private long _lastIndex;
    private long _commitIndex;
    private LogEntry? _receivedSnapshot;

    public RaftLog(RaftOptions options, LogFile file, LogContent content, Action<string, Exception> fatal)
    {
        (_options, _content, _writer) = (options, content, new LogWriter(file, fatal));
        (_durableTerm, _lastIndex, _commitIndex) = (content.State.Term, content.LastIndex, content.Start.Index);
        Reserve = new LogReserve(_writer);
        DurableState = content.State;
        if (content.State.IsAlone && options.VoterIds is [_])
        {
            _stoodFor = _won = _durableTerm;
        }
    }

    /// <summary>Raised when the commit index has risen, outside the lock.</summary>
    public event Action? Committed;

    public LogReserve Reserve { get; }

    /// <summary>The term as it is on disk.</summary>
    public long Term => Volatile.Read(ref _durableTerm);

    /// <summary>The state as it is on disk.</summary>
    public VoterState DurableState { get; private set; }

    /// <summary>The newest state, which may still be on its way to the disk.</summary>
    public VoterState State
    {
        get
        {
            lock (_lock)
            {
                return _content.State;
            }
        }
    }

    /// <summary>The term that this process has won; null once a later one has begun.</summary>
    public long? TermLed
    {
        get
        {
            lock (_lock)
            {
                return _won == _content.State.Term || !_options.Has(Guards.Term) ? _won : null;
            }
        }
    }

    public LogPosition Last
    {
        get
        {
            lock (_lock)
            {
                return new(_lastIndex, _content.TermAt(_lastIndex));
            }
        }
    }

    public long LastIndex => Volatile.Read(ref _lastIndex);

    public long CommitIndex => Volatile.Read(ref _commitIndex);

    /// <inheritdoc cref="LogWriter.PresentWrite"/>
    public long PresentWrite => _writer.PresentWrite;

    /// <summary>Changes the state, and completes when the change is on disk.</summary>
    public async Task<VoterState> ChangeStateAsync(Func<VoterState, VoterState> change)
    {
        VoterState state;
        lock (_lock)
        {
            state = change(_content.State);
            Write(new LogRecord.State(state));
        }

        await _writer.FlushAsync().ConfigureAwait(false);
        lock (_lock)
        {
            Volatile.Write(ref _durableTerm, Math.Max(_durableTerm, state.Term));
            // If there is a later change, its own flush sets this.
            DurableState = ReferenceEquals(state, _content.State) ? state : DurableState;
        }

        return state;
    }

    public Task RaiseTermAsync(long term) =>
        ChangeStateAsync(state => term > state.Term ? state with { Term = term, VotedFor = VoterState.Nobody } : state);

    /// <summary>Begins the next term with a vote for this node.</summary>
    public async Task<long> StandAsync() =>
        (
            await ChangeStateAsync(state =>
                    state with
                    {
                        Term = _stoodFor = state.Term + 1,
                        VotedFor = _options.NodeId,
                    }
                )
                .ConfigureAwait(false)
        ).Term;

    /// <summary>Appends the empty entry with which the winner of an election begins its term.</summary>
    /// <returns>Its index; null if the term is over.</returns>
    public long? BeginLeading(long term)
    {
        lock (_lock)
        {
            if (_options.Has(Guards.Term) && (term != _stoodFor || term != _content.State.Term))
            {
                return null;
            }

            _won = term;
            return Append(new LogEntry(term, default));
        }
    }

    /// <summary>Appends a command in the term that this process has won.</summary>
    /// <returns>Null if that term is over.</returns>
    public (long Index, Task<CommandResult?> Applied)? AppendAsLeader(ReadOnlyMemory<byte> command)
    {
        var applied = new TaskCompletionSource<CommandResult?>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            // The engine raises the term before it stops leading. An entry of that term would pass for its leader's.
            var term = _content.State.Term;
            return _options.Has(Guards.Term) && term != _won
                ? null
                : (Append(new LogEntry(term, command) { Applied = applied }), applied.Task);
        }
    }

    /// <summary>Takes a leader's entries, and completes when they are on disk.</summary>
    public Task AppendAsFollowerAsync(long index, IReadOnlyList<LogEntry> entries)
    {
        lock (_lock)
        {
            foreach (var entry in entries)
            {
                // A late copy of an old request must not cut what was acknowledged after it.
                var isHeld =
                    _options.Has(Guards.Duplicate) && index <= _lastIndex && _content.TermAt(index) == entry.Term;
                if (index > _commitIndex && !isHeld)
                {
                    Write(new LogRecord.Entry(index, entry));
                }

                index++;
            }
        }

        // Entries that were held may be a former leader's own, and not flushed yet.
        return FlushForCountAsync();
    }

    /// <returns>The number of entries that were not committed before.</returns>
    public async ValueTask<long> CommitAsync(long index, CancellationToken cancellation = default)
    {
        if (index <= CommitIndex)
        {
            return 0;
        }

        // The engine counts a leader's own copy without asking the disk. A leader that resigns stops waiting.
        await FlushForCountAsync().WaitAsync(cancellation).ConfigureAwait(false);
        long count;
        lock (_lock)
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(index, _lastIndex);
            count = Math.Max(0, index - _commitIndex);
            Volatile.Write(ref _commitIndex, _commitIndex + count);
        }

        Committed?.Invoke();
        return count;
    }

    /// <summary>The term of an entry, or of the nearest one that the log has.</summary>
    public long TermAt(long index)
    {
        lock (_lock)
        {
            return _content.TermAt(Math.Min(index, _lastIndex));
        }
    }

    /// <summary>The entries of a range, up to the one that exceeds <paramref name="maxBytes"/>.</summary>
    /// <returns>Null if the snapshot has replaced the first one.</returns>
    public List<LogEntry>? Read(long from, long to, int maxBytes)
    {
        lock (_lock)
        {
            if (from <= _content.Start.Index)
            {
                return null;
            }

            List<LogEntry> entries = [];
            for (var bytes = 0; from <= Math.Min(to, _lastIndex) && bytes < maxBytes; from++)
            {
                entries.Add(_content[from]);
                bytes += LogRecord.Overhead + entries[^1].Payload.Length;
            }

            return entries;
        }
    }

    /// <summary>For the applier: the committed entry after an index, or a leader's snapshot that replaces it.</summary>
    public (long Index, LogEntry Entry)? TakeCommittedAfter(long index)
    {
        lock (_lock)
        {
            var snapshot = Interlocked.Exchange(ref _receivedSnapshot, null);
            return snapshot is not null ? (_content.Start.Index, snapshot)
                : index < _commitIndex ? (index + 1, _content[index + 1])
                : null;
        }
    }

    /// <summary>
    /// Writes a snapshot, and drops the entries that it replaces. Both are durable when it completes.
    /// </summary>
    /// <param name="snapshot">Its payload is the encoded image.</param>
    /// <param name="isReceived">True if it comes from a leader, so that the applier has yet to load it.</param>
    /// <exception cref="StorageShortageException">The log is as it was.</exception>
    public async Task SaveSnapshotAsync(long index, LogEntry snapshot, bool isReceived)
    {
        var position = new LogPosition(index, snapshot.Term);
        await _snapshotFile.WaitAsync().ConfigureAwait(false);
        try
        {
            // Only the holder of the semaphore moves the start.
            if (index <= _content.Start.Index)
            {
                return;
            }

            await OwnThread
                .Start(
                    () => SnapshotFile.Write(_options.Files, _options.Folder, position, snapshot.Payload),
                    TaskScheduler.Default,
                    TaskCreationOptions.RunContinuationsAsynchronously
                )
                .ConfigureAwait(false);
            lock (_lock)
            {
                Write(new LogRecord.Start(position));
                _writer.Rewrite(_content.ToRecords());
                _receivedSnapshot = isReceived ? new LogEntry(snapshot.Term, default) { Image = snapshot.Image } : null;
                Volatile.Write(ref _commitIndex, Math.Max(_commitIndex, index));
            }
        }
        finally
        {
            _snapshotFile.Release();
        }

        Committed?.Invoke();
        await _writer.FlushAsync().ConfigureAwait(false);
    }

    public ValueTask DisposeAsync() => _writer.DisposeAsync();

    private Task FlushForCountAsync() => _options.Has(Guards.Flush) ? _writer.FlushAsync() : Task.CompletedTask;

    private long Append(LogEntry entry)
    {
        Write(new LogRecord.Entry(_lastIndex + 1, entry));
        return _lastIndex;
    }

    private void Write(LogRecord record)
    {
        _content.Apply(record);
        _writer.Add(record);
        Volatile.Write(ref _lastIndex, _content.LastIndex);
    }
}
