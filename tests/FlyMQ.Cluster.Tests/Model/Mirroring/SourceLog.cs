using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model.Mirroring;

/// <summary>A batch that the source has committed.</summary>
/// <param name="previous">The batch before it at that time. After a cut, two batches have the same one.</param>
internal sealed class SourceBatch(byte[] bytes, RecordBatchHeader header, SourceBatch? previous)
{
    public byte[] Bytes => bytes;

    public RecordBatchHeader Header => header;

    public SourceBatch? Previous => previous;

    /// <summary>Compaction or retention has taken it.</summary>
    public bool IsRemoved { get; set; }
}

/// <summary>The committed records of one partition of a mirror's source, with transactions, gaps and leader epochs.</summary>
internal sealed class SourceLog(World world, long start, int keys)
{
    private readonly List<(int Epoch, Offset Start)> _epochs = [(0, new Offset(start))];
    private readonly Dictionary<long, Offset> _open = [];

    /// <summary>Every batch that it has ever had, by its base offset.</summary>
    private readonly Dictionary<Offset, List<SourceBatch>> _history = [];

    public List<SourceBatch> Batches { get; } = [];

    /// <summary>Also if it has been removed.</summary>
    public SourceBatch? Last { get; private set; }

    public Offset Start { get; private set; } = new(start);

    public Offset End => Last?.Header.NextOffset ?? Start;

    public int Epoch => _epochs[^1].Epoch;

    public int Leader { get; private set; } = 1;

    public bool WasCut { get; private set; }

    public Offset LastStable => Offset.Max(Start, _open.Values.DefaultIfEmpty(End).Min());

    /// <summary>The last stable offset of a leader whose high watermark is behind.</summary>
    public Offset StableAt(Offset watermark) => watermark >= End ? LastStable : Start;

    public IEnumerable<SourceBatch> EverAt(Offset offset) => _history.GetValueOrDefault(offset) ?? [];

    /// <summary>Whether it has ever had a commit marker for the transaction of a record.</summary>
    public bool HasCommitted(KeyedRecord record) =>
        _history
            .Values.SelectMany(batches => batches)
            .Where(marker => marker.Header.IsControl && KeyedHistory.Commits(marker.Bytes, marker.Header))
            .SelectMany(TransactionOf)
            .Any(batch => KeyedRecord.AllOf(batch.Bytes, batch.Header).Contains(record));

    /// <summary>Appends records, or ends a transaction. Its producers have the ids of the cluster's own.</summary>
    public void Write()
    {
        var producer = world.Any(-1, 10, 11, 40, 41);
        var (isTransactional, nowMs) = (producer >= 40, World.StartUnixMs + world.NowMs);
        if (_open.ContainsKey(producer) && world.Chance(0.4))
        {
            Add(new TransactionMarker(producer, 3, world.Chance(0.6), CoordinatorEpoch: 5).ToBatch(nowMs));
            return;
        }

        using var builder = new RecordBatchBuilder
        {
            ProducerId = producer,
            ProducerEpoch = (short)(producer < 0 ? -1 : 3),
            BaseSequence = producer < 0 ? -1 : (int)End.Value,
            IsTransactional = isTransactional,
        };
        for (var left = world.Random.Next(1, 4); left > 0; left--)
        {
            builder.Append(nowMs, [(byte)world.Random.Next(keys)], BitConverter.GetBytes(world.Random.NextInt64()));
        }

        Add(builder.Build());
    }

    /// <summary>Removes some decided batches. Markers and the last batch stay.</summary>
    public void Compact(double share)
    {
        var stable = LastStable;
        Remove(batch =>
            batch != Last && !batch.Header.IsControl && batch.Header.NextOffset <= stable && world.Chance(share)
        );
    }

    public void DeleteBelow(Offset offset)
    {
        Start = Offset.Max(Start, offset);
        Remove(batch => batch.Header.NextOffset <= Start);
    }

    public void ChangeLeader()
    {
        Leader = world.Any(1, 2);
        _epochs.Add((Epoch + 1, End));
    }

    /// <summary>An unclean election loses the last batches.</summary>
    public void Cut(int batches)
    {
        if (Batches.Count <= batches)
        {
            return;
        }

        Batches.RemoveRange(Batches.Count - batches, batches);
        var epoch = Epoch;
        (Last, WasCut) = (Batches[^1], true);
        _epochs.RemoveAll(each => each.Start >= End);
        _epochs.Add((epoch + 1, End));
        _open.Clear();
        var history = new Stack<SourceBatch>();
        for (var batch = Last; batch is not null; batch = batch.Previous)
        {
            history.Push(batch);
        }

        history.ToList().ForEach(batch => NoteTransaction(batch.Header));
        world.Tell($"The source is cut to offset {End}.");
    }

    /// <summary>The latest epoch that is not after the asked one, and its end (KIP-279). Null for a later one than it knows.</summary>
    public (int Epoch, Offset End)? EndOf(int epoch) =>
        _epochs.FindLastIndex(each => each.Epoch <= epoch) switch
        {
            _ when epoch > Epoch => null,
            < 0 => (epoch, _epochs[0].Start),
            var index => (_epochs[index].Epoch, index + 1 < _epochs.Count ? _epochs[index + 1].Start : End),
        };

    private static IEnumerable<SourceBatch> TransactionOf(SourceBatch marker)
    {
        for (var batch = marker.Previous; batch is not null; batch = batch.Previous)
        {
            if (batch.Header.ProducerId == marker.Header.ProducerId)
            {
                if (batch.Header.IsControl)
                {
                    yield break;
                }

                yield return batch;
            }
        }
    }

    private void Add(byte[] bytes)
    {
        RecordBatchHeader.Stamp(bytes, End, new LeaderEpoch(Epoch));
        RecordBatchHeader.TryRead(bytes, out var header);
        Batches.Add(Last = new SourceBatch(bytes, header, Last));
        _history[header.BaseOffset] = [.. EverAt(header.BaseOffset), Last];
        NoteTransaction(header);
    }

    private void NoteTransaction(in RecordBatchHeader header) =>
        _ = header.IsControl
            ? _open.Remove(header.ProducerId)
            : header.IsTransactional && _open.TryAdd(header.ProducerId, header.BaseOffset);

    private void Remove(Predicate<SourceBatch> goes) => Batches.RemoveAll(batch => batch.IsRemoved = goes(batch));
}
