using FlyMQ.Base.Clocks;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Producers;

/// <summary>
/// Keeps a partition's <see cref="ProducerStates"/> from one leadership to the next: reads them back from the log, and gives the log snapshots. Touched by the partition's writer only, unless a member
/// says otherwise.
/// </summary>
internal sealed class ProducerKeeper(IPartitionLog log, ProducerOptions options, SteadyClock? clock)
{
    private volatile ProducerStates? _states;

    // Producers whose first batch came while nobody led.
    private ProducerStates? _awaited;

    // The offset of the snapshot that was recovered, or that Keep took last. Inline snapshots do not count.
    private Offset _keptUpTo;

    public ProducerRoom Room { get; set; } = new();

    /// <summary>Null while this node neither leads nor follows. Any thread may ask whether there are some.</summary>
    public ProducerStates? States => _states;

    /// <summary>The table that remembers a refused batch, also while nobody leads.</summary>
    public ProducerStates ForRefusals => _states ?? (_awaited ??= new ProducerStates(options, Room, clock));

    /// <summary>Reads the producers back, from files if need be. Called outside the partition's lock. Nothing is appended meanwhile, because the partition has no leader.</summary>
    /// <exception cref="IOException"/>
    public Recovered Recover(long nowMs) =>
        log.RecoverProducers(known => new Recovered(ProducerStates.Recover(options, Room, known, nowMs, log, clock), known.IsInline ? Offset.Zero : known.Offset));

    /// <summary>The producers of a log that takes no records, where nothing can be a duplicate. Called outside the partition's lock.</summary>
    public Recovered None(long nowMs) => new(ProducerStates.OfFencedLog(options, Room, log, nowMs), log.EndOffset);

    /// <summary>The node begins to lead.</summary>
    public void Begin(Recovered recovered)
    {
        if (_awaited is not null)
        {
            recovered.States.Await(_awaited);
        }

        (_states, _awaited, _keptUpTo) = (recovered.States, null, recovered.UpTo);
    }

    /// <summary>Forgets the producers that have been silent for too long.</summary>
    public void Expire(long nowMs)
    {
        _awaited?.Expire(nowMs);
        _states?.Expire(nowMs);
    }

    /// <summary>Takes a snapshot at the log's end, so that the next start need not look for producers in the log.</summary>
    public void Keep(long nowMs)
    {
        if (_states is { } states && _keptUpTo < log.EndOffset)
        {
            states.Expire(nowMs);
            TakeSnapshot(states, log.EndOffset);
            _keptUpTo = log.EndOffset;
        }
    }

    /// <summary>The log lacks a snapshot, perhaps because the disk has lost the last one. So <see cref="Keep"/> takes another, even if nothing was appended since.</summary>
    public void NoteSnapshotMissing() => _keptUpTo = Offset.Zero;

    /// <summary>Takes a snapshot before a batch that was just appended, if one is due. Called before the batch is applied.</summary>
    public void KeepIfDue(Offset baseOffset, bool startsSegment)
    {
        if (baseOffset > Offset.Zero && _states is { } states && states.IsSnapshotDue(startsSegment))
        {
            TakeSnapshot(states, baseOffset);
        }
    }

    /// <inheritdoc cref="ILogListener.TakeInlineSnapshot"/>
    /// <remarks>Without producers it gives the log an ordinary snapshot instead, because an empty one needs no file.</remarks>
    public ProducerSnapshot? TakeInlineSnapshot(int maxEntries)
    {
        if (_states is not { } states || !states.IsInlineSnapshotDue(maxEntries))
        {
            return null;
        }

        if (states.IsEmpty)
        {
            TakeSnapshot(states, log.EndOffset);
            return null;
        }

        states.InlineSnapshotTaken();
        return new ProducerSnapshot(log.EndOffset, states.Snapshot());
    }

    /// <summary>The node no longer leads. Others get the room of the producers.</summary>
    public void End()
    {
        _states?.ForgetAll();
        _awaited?.ForgetAll();
        (_states, _awaited) = (null, null);
    }

    /// <summary>
    /// The log is about to be cut, and its producers are read again afterwards. One that is unknown then could begin
    /// anywhere, so its next batch in flight would overtake the one that was cut or refused.
    /// </summary>
    public void EndForCut(Offset end, long nowMs)
    {
        _states!.KeepOnlyAwaited(end, nowMs);
        (_states, _awaited) = (null, _states);
    }

    private void TakeSnapshot(ProducerStates states, Offset offset)
    {
        log.TakeProducerSnapshot(offset, states.Snapshot());
        states.SnapshotTaken();
    }

    /// <param name="States">The producers.</param>
    /// <param name="UpTo">The offset of the snapshot that they were read from; 0 for an inline one, because retention still needs a file then.</param>
    internal sealed record Recovered(ProducerStates States, Offset UpTo);
}
