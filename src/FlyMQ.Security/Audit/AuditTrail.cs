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
    /// <summary>Events that may wait to be written. Further ones are lost, and the trail says how many.</summary>
    public const int MostQueued = 10_000;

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
    private readonly RepeatedEvents _repeated = new();
    private readonly GrantedAccesses _granted = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SemaphoreSlim _archiving = new(0);
    private readonly Thread _archiver;
    private readonly Action<ChainHead> _onSigned;
    private readonly List<Queued> _queue = [];
    private ChainHead _signed = ChainHead.Start;
    private ChainHead _head;
    private long _lost;

    /// <summary>The number of archives that the second thread was told of. The first write tells it of those that an earlier process left.</summary>
    private long _archived = -1;
    private volatile bool _stopping;
    private volatile string? _failure;

    private AuditTrail(IFiles files, AuditOptions options, int nodeId, TimeProvider time, ILogger logger, ChainHead known, Action<ChainHead> signed)
    {
        _onSigned = signed;
        _head = known;
        _options = options;
        _time = time;
        _events = new AuditTrailEvents(logger);
        _writer = new TrailWriter(files, options, nodeId, time, known);
        _archives = new TrailArchives(files, options, time);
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
        new Thread(trail.Run) { Name = "flymq-audit", IsBackground = true }.Start();
        trail._archiver.Start();
        return trail;
    }

    /// <inheritdoc/>
    public void Record(AuditEvent happened)
    {
        happened = happened.WithShortTexts();
        lock (_gate)
        {
            var now = _time.GetUtcNow();
            var isFolded = happened.Result != AuditResult.Success;
            happened = happened.Type == AuditType.AccessGranted ? _granted.Bound(happened, now, out isFolded) : happened;
            var single = isFolded ? _repeated.Add(happened, now) : happened;
            if (single is not null)
            {
                Enqueue(new TrailEntry(single, now), written: null);
            }
        }
    }

    /// <inheritdoc/>
    public ValueTask<string?> RecordOnDiskAsync(AuditEvent happened)
    {
        happened = happened.WithShortTexts();
        var written = new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_failure is not null && _options.OnFailure == AuditFailureMode.Continue)
            {
                // The trail is tried again once a second. Changes do not wait for that.
                Enqueue(new TrailEntry(happened, _time.GetUtcNow()), written: null);
                return new ValueTask<string?>((string?)null);
            }

            if (!Enqueue(new TrailEntry(happened, _time.GetUtcNow()), written))
            {
                return new ValueTask<string?>(AnswerTo(_failure ?? (_stopping ? "The broker stops." : "Too many events wait to be written.")));
            }
        }

        return new ValueTask<string?>(written.Task);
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

    private bool Enqueue(TrailEntry entry, TaskCompletionSource<string?>? written)
    {
        // Room is left for changes that administrators make: other clients can fill the queue.
        if (_stopping || _queue.Count >= (written is null ? MostQueued : 2 * MostQueued))
        {
            _lost++;
            LostEvents++;
            return false;
        }

        _queue.Add(new Queued(entry, written));
        Monitor.Pulse(_gate);
        return true;
    }

    /// <summary>The answer to an administrator whose event is not on disk.</summary>
    private string? AnswerTo(string failure) =>
        _options.OnFailure == AuditFailureMode.Block ? $"The change was made, but the audit trail could not be written (audit.on_failure=block). {failure}" : null;

    private void Run()
    {
        var batch = new List<Queued>();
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
                batch.Concat(_queue).ToList().ForEach(q => q.Written?.TrySetResult(AnswerTo(_failure ?? "The broker stops.")));
            }

            _archiving.Release();
            _archiver.Join();
            _writer.Dispose();
            _ended.TrySetResult();
        }
    }

    /// <summary>Waits for events. Those of a batch that could not be written come first.</summary>
    /// <returns>False when the trail ends and nothing is left to write.</returns>
    private bool TakeBatch(List<Queued> batch)
    {
        lock (_gate)
        {
            while (true)
            {
                foreach (var entry in _repeated.End(_time.GetUtcNow(), all: _stopping))
                {
                    _queue.Add(new Queued(entry, Written: null));
                }

                if (_lost > 0 && _failure is null)
                {
                    _queue.Add(new Queued(new TrailEntry(LossEvent(_lost), _time.GetUtcNow()), Written: null));
                    _lost = 0;
                }

                batch.AddRange(_queue);
                _queue.Clear();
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

    private bool TryWrite(List<Queued> batch)
    {
        try
        {
            do
            {
                var written = _writer.Append([.. batch.Select(q => q.Entry)]);
                Publish();
                if (_failure is not null)
                {
                    _failure = null;
                    _events.WrittenAgain();
                }

                batch.GetRange(0, written).ForEach(q => q.Written?.TrySetResult(null));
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
            Fail(batch, error.Message);
            return false;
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

    /// <summary>Answers those who wait, keeps the events, and waits a moment before the next attempt.</summary>
    private void Fail(List<Queued> batch, string reason)
    {
        if (_failure is null)
        {
            (_options.OnFailure == AuditFailureMode.Block ? (Action<string>)_events.Blocked : _events.Behind)(reason);
        }

        _failure = reason;
        FailedWrites++;
        for (var i = 0; i < batch.Count; i++)
        {
            batch[i].Written?.TrySetResult(AnswerTo(reason));
            batch[i] = batch[i] with { Written = null };
        }

        lock (_gate)
        {
            // The queue holds them again, so that its bound counts them.
            _queue.InsertRange(0, batch);
            batch.Clear();
        }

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
        if (names.Count > 0 && RecordOnDiskAsync(TrailArchives.RetentionEvent(names, lastSeq)).AsTask().GetAwaiter().GetResult() is null && _failure is null)
        {
            _archives.Delete(names);
        }
    }

    private static AuditEvent LossEvent(long events) => new(AuditType.TrailRepair, AuditOrigin.Broker, "AuditTrail:" + TrailNames.Current, "Resume", AuditResult.Failure)
    {
        Error = "Events were lost because too many waited to be written.",
        Notes = [new("lost_events", events.ToString(CultureInfo.InvariantCulture))],
    };

    private sealed record Queued(TrailEntry Entry, TaskCompletionSource<string?>? Written);
}
