using FlyMQ.Records;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// The inline snapshots of one log. A new one may cover batches that are still in the tail, and a checkpoint must not name those. So the one before stays until they are settled. Changed by the settler,
/// and by the thread that opens the store.
/// </summary>
internal sealed class InlineSnapshots
{
    private volatile InlineSnapshot? _settled;
    private InlineSnapshot? _pending;

    /// <summary>The newest snapshot whose batches are known to be in segments. Any thread may read it.</summary>
    public InlineSnapshot? Settled => _settled;

    public bool HasPending => _pending is not null;

    /// <summary>The most room that the next checkpoint needs for this log's snapshot.</summary>
    public int CheckpointBytes => Math.Max(_settled?.CheckpointBytes ?? 0, _pending?.CheckpointBytes ?? 0);

    /// <summary>Called at start with the snapshot that the checkpoint had.</summary>
    public void Restore(InlineSnapshot? found) => _settled = found;

    public void SetPending(InlineSnapshot snapshot) => _pending = snapshot;

    /// <summary>Brings <see cref="Settled"/> up to date.</summary>
    /// <param name="settledEnd">The end of what is in segments.</param>
    /// <param name="knownWithoutInlineBelow">The producers below this offset are known without an inline snapshot.</param>
    public void Advance(Offset settledEnd, Offset knownWithoutInlineBelow)
    {
        if (_pending?.Offset <= settledEnd)
        {
            (_settled, _pending) = (_pending, null);
        }

        if (_settled?.Offset <= knownWithoutInlineBelow)
        {
            _settled = null;
        }
    }

    public void Clear() => (_settled, _pending) = (null, null);
}
