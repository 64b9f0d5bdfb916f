using FlyMQ.Base.Files;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Raft.Log;

namespace FlyMQ.Quorum.Raft;

/// <summary>
/// Feeds the committed entries to <see cref="MetadataStateMachine"/>, in order and on the thread pool. It is the only
/// writer of the image. It also decides when a snapshot is due.
/// </summary>
internal sealed class LogApplier : IThreadPoolWorkItem, IAsyncDisposable
{
    /// <summary>Others write to the same disk while a snapshot is written.</summary>
    private const long SnapshotMargin = 16 << 20,
        SnapshotInodes = 100;

    /// <summary>Every node remembers its image at the multiples of this index, for a moment.</summary>
    private const int MilestoneEvery = 4096;

    /// <summary>
    /// A start applies the commands after the snapshot again. Their size does not tell how long that takes.
    /// </summary>
    private static readonly TimeSpan MaxReplay = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private readonly RaftOptions _options;
    private readonly RaftLog _log;
    private readonly TimeProvider _time;
    private readonly MetadataEvents _events;
    private readonly Action<string, Exception> _fatal;
    private readonly ImageSubscribers _subscribers;
    private volatile AppliedImage _applied;
    private TaskCompletionSource? _moved;
    private TaskCompletionSource? _running;
    private volatile bool _isStopped;
    private Task _snapshot = Task.CompletedTask;
    private long _snapshotBytes;
    private (long Entries, long Bytes, TimeSpan Work) _sinceSnapshot;

    public LogApplier(
        RaftOptions options,
        RaftLog log,
        MetadataFolder.Opened folder,
        TimeProvider time,
        MetadataEvents events,
        Action<string, Exception> fatal
    )
    {
        (_options, _log, _time, _events, _fatal) = (options, log, time, events, fatal);
        (_applied, _snapshotBytes) = (new AppliedImage(folder.Content.Start, folder.Image), folder.SnapshotBytes);
        _subscribers = new ImageSubscribers(fatal);
        _subscribers.Publish(ClusterChange.FromEmpty(folder.Image));
        log.Committed += Wake;
    }

    /// <summary>Raised at indexes that are the same on every node. The applier waits for the handler.</summary>
    public event Action<AppliedImage>? Milestone;

    public AppliedImage Applied => _applied;

    public ClusterImage Image => _applied.Image;

    public long Index => _applied.Position.Index;

    public IDisposable Subscribe(Action<ClusterChange> subscriber) => _subscribers.Add(subscriber);

    /// <summary>Completes when the image shows the entry at an index.</summary>
    public async Task WaitForAsync(long index, CancellationToken cancellation)
    {
        while (MovedWhileBelow(index) is { } moved)
        {
            await moved.WaitAsync(cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Whether the disk can take a snapshot of this size, and still has room for others.</summary>
    public bool HasRoomForSnapshot(long bytes)
    {
        try
        {
            return _options.Files.FreeBytes(_options.Folder) > SnapshotMargin + bytes
                && _options.Files.FreeInodes(_options.Folder) > SnapshotInodes;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // A disk that cannot be asked is none to write a snapshot to.
            return false;
        }
    }

    /// <summary>Nothing more is applied.</summary>
    public void Stop() => _isStopped = true;

    public async ValueTask DisposeAsync()
    {
        Task running;
        lock (_lock)
        {
            Stop();
            running = _running?.Task ?? Task.CompletedTask;
        }

        await running.ConfigureAwait(false);
        await _snapshot.ConfigureAwait(false);
    }

    void IThreadPoolWorkItem.Execute()
    {
        while (TakeNext() is var (index, entry))
        {
            try
            {
                Apply(index, entry);
            }
            catch (Exception error)
            {
                Stop();
                _fatal($"entry {index} cannot be applied", error);
            }
        }
    }

    private Task? MovedWhileBelow(long index)
    {
        lock (_lock)
        {
            return Index >= index ? null : (_moved ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    private void Wake()
    {
        lock (_lock)
        {
            if (_running is null)
            {
                _running = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
            }
        }
    }

    private (long Index, LogEntry Entry)? TakeNext()
    {
        lock (_lock)
        {
            var next = _isStopped ? null : _log.TakeCommittedAfter(Index);
            if (next is null)
            {
                Interlocked.Exchange(ref _running, null)!.SetResult();
            }

            return next;
        }
    }

    /// <summary>Applies the next entry, or an image. An observer has no log, and calls this itself.</summary>
    public void Apply(long index, LogEntry entry)
    {
        var position = new LogPosition(index, entry.Term);
        if (entry.Image is { } image)
        {
            Publish(position, ClusterChange.Between(Image, image));
            _sinceSnapshot = default;
            return;
        }

        var (change, result) = ((ClusterChange?)null, CommandResult.Ok);
        if (!entry.Payload.IsEmpty)
        {
            var began = _time.GetTimestamp();
            (change, result) = MetadataStateMachine.Step(Image, CommandCodec.Decode(entry.Payload));
            _sinceSnapshot.Work += _time.GetElapsedTime(began);
        }

        Publish(position, change);
        entry.Complete(result);
        if (index % MilestoneEvery == 0)
        {
            Milestone?.Invoke(_applied);
        }

        _sinceSnapshot.Entries++;
        _sinceSnapshot.Bytes += entry.Payload.Length;
        SnapshotIfDue();
    }

    private void Publish(LogPosition position, ClusterChange? change)
    {
        MetadataVersions.RequireKnown(change?.After ?? Image);
        TaskCompletionSource? moved;
        lock (_lock)
        {
            _applied = new AppliedImage(position, change?.After ?? Image);
            moved = Interlocked.Exchange(ref _moved, null);
        }

        if (change is not null)
        {
            _subscribers.Publish(change);
        }

        moved?.SetResult();
    }

    // Without room the log stays as long as it is, and the next entry asks again.
    private void SnapshotIfDue()
    {
        var (entries, bytes, work) = _sinceSnapshot;
        var isDue =
            entries >= _options.SnapshotEveryCommands || bytes >= _options.SnapshotEveryBytes || work >= MaxReplay;
        if (isDue && !_options.IsObserver && _snapshot.IsCompleted && HasRoomForSnapshot(_snapshotBytes + (2 * bytes)))
        {
            _sinceSnapshot = default;
            _snapshot = WriteSnapshotAsync(_applied);
        }
    }

    private async Task WriteSnapshotAsync(AppliedImage applied)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        try
        {
            var snapshot = new LogEntry(applied.Position.Term, ImageCodec.Encode(applied.Image));
            await _log.SaveSnapshotAsync(applied.Position.Index, snapshot, isReceived: false).ConfigureAwait(false);
            _snapshotBytes = snapshot.Payload.Length;
            _events.SnapshotWritten(_snapshotBytes, applied.Image);
        }
        catch (StorageShortageException shortage)
        {
            _events.SnapshotSkipped(shortage.Message);
        }
        catch (Exception error)
        {
            _fatal("the disk could not flush the snapshot", error);
        }
    }
}
