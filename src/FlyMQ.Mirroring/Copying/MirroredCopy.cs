using FlyMQ.Base.Jobs;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Records;

namespace FlyMQ.Mirroring.Copying;

/// <summary>
/// A mirrored partition in one leader epoch of this node: what outlives its <see cref="MirrorCursor"/>s. Any thread. Its
/// lock guards the fields, and is held for no other call.
/// </summary>
/// <param name="wake">Tells the node that the copy needs a cursor, or has something to report.</param>
internal sealed class MirroredCopy(Partition partition, LeaderEpoch epoch, MirroredTopic topic, Action wake)
{
    /// <summary>An outdated broker of the source can look like a cut log. So most causes of a stop have to be seen again.</summary>
    private const int Confirmations = 3,
        ConfirmationMs = 1000;

    /// <summary>A source that has answered within this time is taken to have nothing newer.</summary>
    private const int FreshMs = 2000;

    private static readonly Backoff Retries = new(FirstMs: 50, LongestMs: 2000);

    private readonly Lock _gate = new();
    private volatile MirrorCursor? _cursor;
    private volatile bool _isStoredAsUnproven;
    private MirroredPartition _news = MirroredPartition.Sound;
    private (MirrorStop Stop, int Count, long SinceMs)? _suspicion;
    private string? _error;
    private int _failures;
    private long _retryAtMs;
    private long _sourceEnd = -1;
    private long _unprovenFrom;

    // The source's epochs: that of the last batch, and the one that the quorum has.
    private (Offset End, int Epoch)? _last;
    private int? _storedEpoch;
    private bool _canStoreEpoch;
    private bool _isEpochUnknown;

    // Times of day: when the source last had no more than this log, and when it had an end that is not reached yet.
    private long _completeAtMs = -1;
    private (long End, long AtMs)? _awaited;
    private long _lastTimestampMs = -1;
    private long? _soundAtMs;

    public Partition Partition => partition;

    public LeaderEpoch Epoch => epoch;

    /// <inheritdoc cref="MirroredTopic.SourceTopicId"/>
    public Guid SourceTopicId => topic.SourceTopicId;

    /// <summary>Null while nothing is fetched.</summary>
    public MirrorCursor? Cursor => _cursor;

    /// <summary>The source has said that its log parts from what was copied. Only equal content disproves that.</summary>
    public bool HasDiverged { get; set; }

    /// <summary>The source was seen without any record ever, so a later start means that records were missed.</summary>
    public bool WasEmpty => Volatile.Read(ref _sourceEnd) == 0;

    /// <summary>The stop, the warning and the epoch that the quorum does not have yet.</summary>
    public MirroredPartition News => Volatile.Read(ref _news);

    /// <summary>The copy has gone on without a proof, and no operator has accepted that yet.</summary>
    public bool IsUnproven
    {
        get => News.Warning == MirroredPartition.Unproven || _isStoredAsUnproven;
        set => _isStoredAsUnproven = value;
    }

    /// <summary>What its promotion withdraws, once that is read. Only for the caller of <see cref="LedMirror.Follow"/>.</summary>
    public List<Withdrawal>? Withdrawals { get; set; }

    public bool HasFailed => Volatile.Read(ref _failures) > 0;

    /// <summary>A cursor begins only on a log that is committed. So a partition without followers fills no disk.</summary>
    public bool WantsCursor
    {
        get
        {
            var (view, nowMs) = (partition.View, partition.MonotonicMs());
            lock (_gate)
            {
                return _cursor is null
                    && _news is { Stop: null, SourceEpoch: null }
                    && nowMs >= _retryAtMs
                    && view.HighWatermark >= view.EndOffset;
            }
        }
    }

    public void Begin(MirrorCursor cursor) => _cursor = cursor;

    /// <summary>Ends the cursor, if there is one. The next may begin at once.</summary>
    public void Interrupt()
    {
        lock (_gate)
        {
            EndCursor();
        }
    }

    /// <summary>Ends a cursor, and puts the next off.</summary>
    /// <param name="cursor">Null for a copy without one. Nothing happens if it has another by now.</param>
    public void Fail(MirrorCursor? cursor, string error)
    {
        var nowMs = partition.MonotonicMs();
        lock (_gate)
        {
            if (_cursor != cursor)
            {
                return;
            }

            EndCursor();
            (_error, _retryAtMs) = (error, nowMs + Retries.PauseMs(_failures++));
        }

        wake();
    }

    /// <summary>Fails, and stops if the same has been found often and long enough.</summary>
    public void Suspect(MirrorCursor? cursor, MirrorStop stop, string? detail = null)
    {
        var nowMs = partition.MonotonicMs();
        bool isSure;
        lock (_gate)
        {
            if (_cursor != cursor)
            {
                return;
            }

            var (_, count, sinceMs) = _suspicion?.Stop == stop ? _suspicion.Value : (stop, 0, nowMs);
            _suspicion = (stop, count + 1, sinceMs);
            isSure = count + 1 >= Confirmations && nowMs - sinceMs >= ConfirmationMs;
        }

        stop = stop with { Text = stop.Text + detail };
        if (isSure)
        {
            Stop(cursor, stop);
        }
        else
        {
            Fail(cursor, stop.Text);
        }
    }

    public void Stop(MirrorCursor? cursor, MirrorStop stop)
    {
        lock (_gate)
        {
            if (_cursor != cursor)
            {
                return;
            }

            EndCursor();
            (_news, _suspicion, _error) = (_news with { Stop = stop }, null, null);
        }

        wake();
    }

    /// <summary>The quorum has these news.</summary>
    public void ForgetNews(MirroredPartition reported)
    {
        lock (_gate)
        {
            _news = _news == reported ? MirroredPartition.Sound : _news;
        }
    }

    /// <summary>Shows why a cursor makes no progress.</summary>
    public void NoteObstacle(string error) => Volatile.Write(ref _error, error);

    /// <summary>Takes the time of the last batch that an earlier leader has copied.</summary>
    public void NoteLastBatch(long timestampMs)
    {
        lock (_gate)
        {
            _lastTimestampMs = timestampMs;
            _soundAtMs ??= Math.Max(topic.SinceMs, timestampMs);
        }
    }

    /// <summary>Takes an answer of the source that continues this log.</summary>
    /// <param name="end">The end of this log with the answer's records.</param>
    /// <param name="lastEpoch">The source's epoch of the batch before that end; −1 if it is not known.</param>
    /// <param name="timestampMs">Of the answer's last batch; −1 without one.</param>
    public void NoteAnswer(Offset end, int lastEpoch, long sourceEnd, long timestampMs)
    {
        var nowMs = partition.NowMs();
        lock (_gate)
        {
            _last = lastEpoch >= 0 ? (end, lastEpoch) : null;
            _isEpochUnknown &= lastEpoch < 0;
            partition.SourceEnd = _sourceEnd = Math.Max(sourceEnd, end.Value);
            _lastTimestampMs = timestampMs >= 0 ? timestampMs : _lastTimestampMs;
            _soundAtMs ??= nowMs;
            _awaited = end.Value >= sourceEnd ? (sourceEnd, nowMs) : _awaited ?? (sourceEnd, nowMs);
            if (_awaited is var (awaitedEnd, atMs) && end.Value >= awaitedEnd)
            {
                NoteComplete(atMs);
                _awaited = end.Value >= sourceEnd ? null : (sourceEnd, nowMs);
            }
        }
    }

    /// <summary>An epoch that the source has to have up to an end, if its log continues this one. Null if none is known.</summary>
    public int? EpochUpTo(Offset end)
    {
        lock (_gate)
        {
            return _isEpochUnknown ? null
                : _last?.End == end ? _last.Value.Epoch
                : _storedEpoch;
        }
    }

    /// <summary>The source cannot judge the epoch.</summary>
    public void NoteUnknownEpoch()
    {
        lock (_gate)
        {
            _isEpochUnknown = true;
        }
    }

    /// <summary>Takes the <see cref="MirroredPartition.SourceEpoch"/> of an image.</summary>
    public void FollowEpoch(int? stored, bool canStore)
    {
        lock (_gate)
        {
            (_storedEpoch, _canStoreEpoch) = (stored, canStore);
        }
    }

    /// <summary>Whether batches up to an epoch of the source may be appended. If not, the cursor ends until the quorum has it.</summary>
    public bool Admits(MirrorCursor cursor, int sourceEpoch)
    {
        var isCompacted = partition.Log.Config.Compaction is not null;
        lock (_gate)
        {
            // A stored epoch has to move on even if compaction was switched off.
            if (sourceEpoch <= (_storedEpoch ?? (isCompacted && _canStoreEpoch ? -1 : int.MaxValue)))
            {
                return true;
            }

            if (_cursor == cursor)
            {
                EndCursor();
                _news = _news with { SourceEpoch = sourceEpoch };
            }
        }

        wake();
        return false;
    }

    /// <summary>A cursor goes on although nothing shows that the source's log continues this one.</summary>
    public void NoteUnproven()
    {
        var copied = partition.View.HighWatermark.Value;
        lock (_gate)
        {
            _unprovenFrom = _news.Warning is null ? copied : _unprovenFrom;
            _news = _news with { Warning = _news.Warning ?? MirroredPartition.Unproven };
        }

        wake();
    }

    /// <summary>The source had nothing more until a time of day.</summary>
    public void NoteQuietUntil(long atMs)
    {
        lock (_gate)
        {
            NoteComplete(atMs);
        }
    }

    /// <summary>An answer had nothing wrong.</summary>
    public void NoteSuccess(bool isPastSuspicion)
    {
        lock (_gate)
        {
            (_error, _failures, _suspicion) = (null, 0, isPastSuspicion ? null : _suspicion);
        }
    }

    /// <summary>
    /// The source has compacted offsets that were not copied yet. It keeps a tombstone or a marker for
    /// <c>delete.retention.ms</c> after it has removed the records that it ends, so only a later copy can miss one.
    /// </summary>
    public void NoteRemovedRecords(Offset from)
    {
        var (nowMs, retentionMs) = (partition.NowMs(), partition.Log.Config.Compaction?.DeleteRetentionMs);
        lock (_gate)
        {
            if (_news.Warning is not (null or MirroredPartition.Unproven) || !(nowMs - _soundAtMs > retentionMs))
            {
                return;
            }

            (_soundAtMs, _news) = (
                nowMs,
                _news with
                {
                    Warning =
                        $"The source has compacted offsets from {from} on while the copy was behind for longer than "
                        + "delete.retention.ms. Keys that were deleted there, and aborted records, may be left here.",
                }
            );
        }

        wake();
    }

    public MirrorFigures Figures()
    {
        var (view, nowMs) = (partition.View, partition.NowMs());
        lock (_gate)
        {
            NoteComplete(_cursor?.CompleteAtMs ?? -1);
            var sinceMs = _completeAtMs >= 0 ? _completeAtMs : _lastTimestampMs;
            var isCurrent = _cursor is not null && view.HighWatermark.Value >= _sourceEnd && nowMs - sinceMs < FreshMs;
            var lagMs =
                sinceMs < 0 ? -1
                : isCurrent ? 0
                : Math.Max(0, nowMs - sinceMs);
            var isStuck = _cursor is null && view.HighWatermark < view.EndOffset;
            var error = _error ?? (isStuck ? "Too few replicas here have the records that were copied last." : null);
            return new MirrorFigures(partition.Id, view.HighWatermark.Value, _sourceEnd, lagMs, error)
            {
                IsCompared = _cursor?.CompleteAtMs >= 0 && _news == MirroredPartition.Sound,
                IsFollowing = _cursor?.IsCopying == true,
                UnprovenFrom = _news.Warning == MirroredPartition.Unproven ? _unprovenFrom : null,
            };
        }
    }

    private void EndCursor()
    {
        NoteComplete(_cursor?.CompleteAtMs ?? -1);
        _cursor = null;
    }

    private void NoteComplete(long atMs)
    {
        if (atMs > _completeAtMs)
        {
            (_completeAtMs, _soundAtMs) = (atMs, Math.Max(atMs, _soundAtMs ?? 0));
        }
    }
}
