using FlyMQ.Cluster.Tests.Model.Mirroring;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>
/// The history of one partition as the outside has seen it. Whatever any replica shows below its high watermark is
/// entered, or has to be what was entered before.
/// </summary>
/// <param name="keys">The number of keys in a compacted topic; else 0.</param>
internal sealed class Ledger(World world, int partition, int keys = 0)
{
    /// <summary>A produce request arrives within this time or not at all.</summary>
    public const int RequestLifeMs = 1500;

    private readonly Dictionary<(long Producer, short Epoch, int Sequence), Batch> _made = [];
    private readonly Dictionary<long, Batch> _lastOf = [];
    private readonly Queue<Batch> _open = [];

    // One entry for each offset.
    private readonly List<Batch> _records = [];

    public int Partition => partition;

    /// <summary>Null unless the topic is compacted.</summary>
    public KeyedHistory? Keys => keys == 0 ? null : field ??= new KeyedHistory(world, Fail);

    /// <summary>Null unless the topic begins as a mirror's.</summary>
    public CopiedHistory? Copies { get; set; }

    public Offset End => new(_records.Count);

    public LeaderEpoch LastEpoch => _records[^1].LeaderEpoch;

    public IEnumerable<Batch> Committed => _records.Distinct();

    /// <summary>No replica may start above it: nobody has asked for more to be deleted.</summary>
    public Offset MayStartAt { get; private set; }

    /// <summary>No later leader may start below it: DeleteRecords has been answered.</summary>
    public Offset DeletedBelow { get; set; }

    /// <summary>The time of the last answer to acks=all.</summary>
    public long AcknowledgedAtMs { get; private set; }

    /// <summary>The end at a restore. Only the bucket has the records below it, so an empty replica may lead until more come.</summary>
    public Offset RestoredEnd { get; set; }

    /// <summary>The history of a partition that is restored up to an offset. It has no keys.</summary>
    public Ledger CopyUpTo(Offset end)
    {
        var copy = new Ledger(world, partition) { MayStartAt = Offset.Min(MayStartAt, end) };
        copy._records.AddRange(_records[..(int)end.Value]);
        foreach (var (key, batch) in _made.Where(each => each.Value.CommittedAt < end))
        {
            copy._made.Add(key, batch);
        }

        return copy;
    }

    public Batch BatchAt(Offset offset) => _records[(int)offset.Value];

    public LeaderEpoch EpochAt(Offset offset) => BatchAt(offset).LeaderEpoch;

    public Batch Make(
        long producerId,
        short epoch,
        int sequence,
        int number,
        int records,
        short acks,
        Transaction? transaction = null
    )
    {
        using var builder = new RecordBatchBuilder
        {
            ProducerId = producerId,
            ProducerEpoch = epoch,
            BaseSequence = sequence,
            IsTransactional = transaction is not null,
        };
        for (var i = 0; i < records; i++)
        {
            var value = new byte[world.Random.Next(8, 60)];
            BitConverter.TryWriteBytes(value, world.Random.NextInt64());
            byte[]? key = keys == 0 ? null : [(byte)world.Random.Next(keys)];
            builder.Append(World.StartUnixMs + world.NowMs, key, keys > 0 && world.Chance(0.2) ? null : value);
        }

        var batch = new Batch
        {
            ProducerId = producerId,
            Number = number,
            Acks = acks,
            Records = records,
            CreatedAtMs = world.NowMs,
            Bytes = builder.Build(),
            Transaction = transaction,
        };
        transaction?.Batches.Add(batch);
        _made.Add((producerId, epoch, sequence), batch);
        _open.Enqueue(batch);
        return batch;
    }

    /// <summary>Enters or compares batches that a node has shown as committed.</summary>
    /// <param name="from">The offset that was asked for.</param>
    /// <returns>The offset after the last of them.</returns>
    public Offset Show(int node, ReadOnlyMemory<byte> batches, Offset from)
    {
        foreach (var shown in new RecordBatchReader(batches))
        {
            var bytes = WithErasedRecords(shown);
            RecordBatchHeader.TryRead(bytes.Span, out var header);
            if (Copies is not null && CopiedHistory.Owns(header))
            {
                from = ShowCopied(node, bytes, header, from);
                continue;
            }

            // A repair of the bucket leaves such a batch where compaction has left none.
            if (Keys is not null && header is { RecordCount: 0, HasProducerId: false } && header.BaseOffset < End)
            {
                from = header.NextOffset;
                continue;
            }

            var isOld = Keys is not null && header.BaseOffset < End;
            var batch = header.IsControl
                ? MarkerOf(bytes, header)
                : _made.GetValueOrDefault((header.ProducerId, header.ProducerEpoch, header.BaseSequence));
            // Compaction leaves gaps, and TableCheck finds those that it must not leave.
            from = Keys is null ? from : Offset.Max(from, Offset.Min(header.BaseOffset, End));
            // An answer leaves out a mirror's empty batches if it has others.
            while (Copies is not null && from < Offset.Min(header.BaseOffset, End) && BatchAt(from).Records == 0)
            {
                from += 1;
            }

            if (
                batch is null
                || !(bytes.Span[16..].SequenceEqual(batch.Bytes.AsSpan(16)) || (isOld && Keys!.Has(bytes, header)))
            )
            {
                Fail($"Node {node} shows bytes at offset {from} that nobody has produced.");
            }
            else if (header.BaseOffset > from || header.NextOffset <= from || header.BaseOffset > End)
            {
                Fail($"Lost: node {node} shows offset {header.BaseOffset} for {from}. The ledger ends at {End}.");
            }
            else if (header.BaseOffset == End)
            {
                Copies?.EnterOwn(node);
                Enter(node, batch, header);
                Keys?.Enter(batch, bytes, header);
            }
            else if (batch.CommittedAt != header.BaseOffset || batch.LeaderEpoch != header.LeaderEpoch)
            {
                var entered = _records[(int)from.Value];
                Fail(
                    $"Lost: offset {from} had {entered} in epoch {entered.LeaderEpoch}, "
                        + $"and node {node} shows {batch} in epoch {header.LeaderEpoch}."
                );
            }

            from = header.NextOffset;
        }

        return from;
    }

    public void Acknowledge(Batch batch, Offset offset)
    {
        world.Count(Happening.Acknowledgement);
        AcknowledgedAtMs = batch.Acks == -1 ? world.NowMs : AcknowledgedAtMs;
        if (batch.Acks == -1 && batch.CommittedAt != offset)
        {
            Fail($"Lost: {batch} is acknowledged at offset {offset}, and committed at [{batch.CommittedAt}].");
        }
    }

    /// <summary>
    /// Records may go once nobody can send them again. A replica that begins at its leader's start offset knows nothing
    /// of older batches, so a cluster needs a retention that is longer than its clients' retries.
    /// </summary>
    /// <returns>The first offset that has to stay.</returns>
    public Offset KeptFrom(out long keptSinceMs)
    {
        while (_open.TryPeek(out var oldest) && oldest.ClosedAtMs + RequestLifeMs < world.NowMs)
        {
            _open.Dequeue();
        }

        var sinceMs = keptSinceMs = _open.TryPeek(out var open) ? open.CreatedAtMs : world.NowMs;
        var index = _records.FindIndex((int)Offset.Min(MayStartAt, End).Value, batch => batch.CreatedAtMs >= sinceMs);
        return index < 0 ? End : new Offset(index);
    }

    /// <returns>The time from which on records have to stay.</returns>
    public long AllowRetention()
    {
        AllowDeletion(KeptFrom(out var keptSinceMs));
        return keptSinceMs;
    }

    public void AllowDeletion(Offset below) => MayStartAt = Offset.Max(MayStartAt, below);

    /// <summary>Whether the last answered DeleteRecords has ended inside the batch that begins at an offset.</summary>
    public bool IsCutByDeletion(Offset offset) =>
        offset < DeletedBelow && DeletedBelow < End && _records[(int)DeletedBelow.Value].CommittedAt == offset;

    /// <summary>An unclean election may lose the records from an offset on.</summary>
    public void GiveUpFrom(Offset offset) => _records.RemoveRange((int)offset.Value, (int)(End - offset));

    public void Fail(string finding) => Assert.Fail($"{finding} (Partition {partition}, {world.NowMs} ms.)");

    // A replica takes the records below its start out of the batch that it starts in.
    private ReadOnlyMemory<byte> WithErasedRecords(ReadOnlyMemory<byte> shown)
    {
        RecordBatchHeader.TryRead(shown.Span, out var header);
        if (Keys is not null || header.BaseOffset >= Offset.Min(End, MayStartAt))
        {
            return shown;
        }

        var entered = BatchAt(header.BaseOffset).Bytes.ToArray();
        RecordBatchHeader.TryRead(entered, out var whole);
        var erased = whole.RecordCount - header.RecordCount;
        if (erased <= 0 || erased > MayStartAt - header.BaseOffset || whole.LastOffsetDelta != header.LastOffsetDelta)
        {
            return shown;
        }

        using var all = OpenedBatch.Open(entered, whole, int.MaxValue);
        using var left = OpenedBatch.Open(shown, header, int.MaxValue);
        RecordBatchHeader.Stamp(entered, header.BaseOffset, header.LeaderEpoch);
        return all.RecordBytes.Span.EndsWith(left.RecordBytes.Span) ? entered : shown;
    }

    // The offsets of a gap have the batch after it.
    private Offset ShowCopied(int node, ReadOnlyMemory<byte> bytes, in RecordBatchHeader header, Offset from)
    {
        if (header.BaseOffset >= End)
        {
            var next = Copies!.Enter(node, bytes, header);
            (next.CommittedAt, next.LeaderEpoch) = (header.BaseOffset, header.LeaderEpoch);
            _records.AddRange(Enumerable.Repeat(next, (int)(header.NextOffset - End)));
        }

        var batch = BatchAt(header.BaseOffset);
        var passed = _records.GetRange((int)from.Value, (int)Math.Max(0, header.BaseOffset - from));
        if (!Copies!.Matches(bytes, header, batch) || !Copies.MayLack(passed.Where(other => other != batch)))
        {
            Fail($"Lost: node {node} shows offset {header.BaseOffset} in epoch {header.LeaderEpoch} for {from}.");
        }

        return header.NextOffset;
    }

    // The leader makes a marker's bytes.
    private Batch MarkerOf(ReadOnlyMemory<byte> bytes, in RecordBatchHeader header) =>
        header.BaseOffset < End
            ? _records[(int)header.BaseOffset.Value]
            : new Batch
            {
                ProducerId = -header.ProducerId,
                Number = (int)End.Value,
                Acks = 0,
                Records = 1,
                CreatedAtMs = Math.Min(header.MaxTimestamp - World.StartUnixMs, world.NowMs),
                Bytes = bytes.ToArray(),
            };

    private void Enter(int node, Batch batch, in RecordBatchHeader header)
    {
        var last = _lastOf.GetValueOrDefault(batch.ProducerId)?.Number ?? -1;
        if (batch.CommittedAt is { } first)
        {
            Fail($"Doubled: node {node} has {batch} at offset {End}, and it is at {first}.");
        }

        // With acks=1 a change of leader may take batches away, and a transaction may be given up.
        if (batch is { Acks: -1, Transaction: null } ? batch.Number != last + 1 : batch.Number <= last)
        {
            Fail($"Reordered: node {node} has {batch} at offset {End}, after batch {last}.");
        }

        (batch.CommittedAt, batch.LeaderEpoch, _lastOf[batch.ProducerId]) = (End, header.LeaderEpoch, batch);
        _records.AddRange(Enumerable.Repeat(batch, batch.Records));
    }
}
