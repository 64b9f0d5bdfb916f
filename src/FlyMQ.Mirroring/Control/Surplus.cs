using FlyMQ.Mirroring.Source;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Records;

namespace FlyMQ.Mirroring.Control;

/// <summary>
/// Counts what one partition of a source has and its promoted copy lacks: the records beyond the copy's end, and those of
/// transactions that were open there and have been committed since. One <see cref="SourceWatch"/> owns it.
/// </summary>
/// <param name="topicId">That of the source's topic.</param>
/// <param name="stable">No transaction was open below it.</param>
internal sealed class Surplus(Guid topicId, long stable, long copied)
{
    // By producer: whether its first marker beyond the copy commits, and the records that it had open at the copy's end.
    private readonly Dictionary<long, bool> _commits = [];
    private readonly Dictionary<long, long> _open = [];
    private readonly long _copied = copied;
    private readonly bool _hasOpen = stable < copied;
    private long _below = stable,
        _beyond = copied,
        _records;

    public Guid TopicId => topicId;

    /// <summary>The end of the source's log.</summary>
    public long End { get; set; } = copied;

    /// <summary>The offset to fetch; null if there is none. Only a commit makes it go back below the copy's end.</summary>
    public long? Next =>
        _beyond < End ? _beyond
        : _below < _copied && _commits.ContainsValue(true) ? _below
        : null;

    /// <summary>Each offset beyond the copy that is not read yet counts as a record.</summary>
    public long Records =>
        _records
        + Math.Max(0, End - _beyond)
        + (_below < _copied ? 0 : _open.Where(open => _commits.GetValueOrDefault(open.Key)).Sum(open => open.Value));

    /// <summary>Takes the batches that were fetched at <see cref="Next"/>.</summary>
    public void Take(ReadOnlyMemory<byte> batches)
    {
        var isBeyond = _beyond < End;
        while (
            RecordBatchHeader.TryRead(batches.Span, out var header)
            && header.SizeInBytes >= RecordBatchHeader.Size
            && header.SizeInBytes <= batches.Length
        )
        {
            if (isBeyond)
            {
                TakeBeyond(batches[..header.SizeInBytes], header);
            }
            else
            {
                TakeBelow(header);
            }

            batches = batches[header.SizeInBytes..];
        }
    }

    private void TakeBeyond(ReadOnlyMemory<byte> batch, in RecordBatchHeader header)
    {
        var offsets = Math.Max(0, header.NextOffset.Value - _beyond);
        _beyond += offsets;
        _records += header.IsControl ? 0 : Math.Clamp(header.RecordCount, 0, offsets);
        if (
            header is { IsControl: true, Compression: CompressionType.None }
            && _hasOpen
            && _commits.Count < MirrorAppends.MaxOpenTransactions
            && ControlRecord.TryReadMarker(batch, header, out var commits, out _)
        )
        {
            _commits.TryAdd(header.ProducerId, commits);
        }
    }

    private void TakeBelow(in RecordBatchHeader header)
    {
        var offsets = Math.Max(0, header.NextOffset.Value - _below);
        _below += offsets;
        if (!header.IsTransactional || header.BaseOffset.Value >= _copied)
        {
            return;
        }

        if (header.IsControl)
        {
            _open.Remove(header.ProducerId);
        }
        else
        {
            var before = _open.GetValueOrDefault(header.ProducerId);
            _open[header.ProducerId] = before + Math.Clamp(header.RecordCount, 0, offsets);
        }
    }
}
