using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Logs;

/// <summary>Cuts away the end of a log. Called by the settler, and by the thread that opens the store.</summary>
internal sealed class LogTruncation(PartitionLog log)
{
    private readonly LogState _state = log.State;

    /// <param name="offset">The offset of the first record to remove.</param>
    /// <param name="checkpoint">Writes a checkpoint of the shorter log. Throws when it cannot.</param>
    public void To(Offset offset, Action checkpoint)
    {
        var files = Begin(offset);
        // First a checkpoint has to say that the log is shorter. Otherwise the next start would take the missing bytes for damage, and miss snapshots of producers.
        if (files.NeedsCheckpoint)
        {
            checkpoint();
        }

        files.Apply();
    }

    /// <summary>Cuts the log in memory.</summary>
    public CutFiles Begin(Offset offset)
    {
        _state.Cleaner.NoteTruncation();
        log.Settled.Settle();
        lock (_state.Gate)
        {
            var tail = _state.Tail;
            while (tail.Count > 0 && tail[tail.Count - 1].NextOffset > offset)
            {
                var batch = tail.RemoveLast();
                _state.SizeInBytes -= batch.Length;
                _state.TailBytes -= batch.Length;
                _state.Records.Change(-batch.Records);
                _state.EndOffset = Offset.Min(batch.BaseOffset, offset);
                batch.Chunk.Release();
            }
        }

        Segment[] cut = [];
        var cutsSegments = _state.Tail.Count == 0 && offset < _state.TailStartOffset;
        if (cutsSegments)
        {
            cut = ForgetSegmentsBehind(offset);
        }

        lock (_state.Gate)
        {
            var end = _state.EndOffset;
            _state.Epochs.TruncateTo(end);
            _state.Cleaner.Progress = _state.Cleaner.Progress.CutTo(end);
            _state.Cleaner.NoteTruncation();
            _state.FlushedOffset = Offset.Min(_state.FlushedOffset, end);
            _state.HighWatermark = Offset.Min(_state.HighWatermark, end);
            if (_state.Tail.Count == 0)
            {
                // Offsets without records before the first batch that went are the log's, in a checkpoint too.
                _state.TailStartOffset = end;
            }

            var last = _state.Segments.Length > 0 ? _state.Segments[^1] : null;
            _state.NextSegment.CutTo(last?.BaseOffset ?? end, (last?.Size ?? 0) + _state.TailBytes);
            _state.Records.CountBelowStart();
        }

        var snapshots = log.Snapshots.ForgetBehind(_state.EndOffset);
        return new CutFiles(cutsSegments, () =>
        {
            if (cutsSegments)
            {
                CutSegments(cut);
            }

            log.Snapshots.Delete(snapshots);
        });
    }

    private Segment[] ForgetSegmentsBehind(Offset offset)
    {
        var segments = _state.Segments;
        var index = _state.IndexOfSegment(offset);
        var last = index >= 0 ? segments[index] : null;
        var found = last?.Locate(offset);
        var end = found is { } cutAt ? Offset.Min(cutAt.Header.BaseOffset, offset) : Offset.Max(_state.StartOffset, offset);
        var bytes = last?.Size ?? 0;
        if (found is { } first)
        {
            last!.ForgetBehind(first.Position, end);
        }

        lock (_state.Gate)
        {
            if (found is not null)
            {
                _state.Records.Cut(last!, _state.EndOf(index), end);
                _state.SizeInBytes -= bytes - last!.Size;
            }

            var cut = _state.ReplaceSegments(index + 1, segments.Length - index - 1);
            _state.EndOffset = _state.TailStartOffset = end;
            return cut;
        }
    }

    private void CutSegments(Segment[] cut)
    {
        foreach (var segment in cut)
        {
            segment.Unlink();
        }

        if (_state.Segments.Length > 0)
        {
            _state.Segments[^1].CutLogFile();
        }
    }
}
