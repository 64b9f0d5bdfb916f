namespace FlyMQ.Verification.Model;

/// <summary>One producer's records in one partition. Guarded by the partition's ledger, which calls everything here under its lock.</summary>
internal sealed class Lane(PartitionLedger ledger, int producer, Promise promise)
{
    // Batches that are not both answered and read, in the order in which they were sent.
    private readonly List<SentBatch> _unsettled = [];
    private long _nextToSend;
    private long _nextToRead;

    public PartitionLedger Ledger { get; } = ledger;
    public int Producer { get; } = producer;
    public Promise Promise { get; } = promise;

    /// <summary>True when the producer sends nothing more on this lane.</summary>
    public bool IsClosed { get; set; }

    public int UnsettledBatches => _unsettled.Count;

    public long UnreadBytes => _unsettled.Sum(b => b.FoundAt < 0 ? b.Bytes : 0L);

    public SentBatch Send(int count, long sentMs, int life)
    {
        var batch = new SentBatch(this, _nextToSend, count, sentMs, life) { Outcome = Promise == Promise.Nothing ? Outcome.Unknown : Outcome.Open };
        _nextToSend += count;
        _unsettled.Add(batch);
        return batch;
    }

    /// <param name="batch">One of this lane.</param>
    /// <param name="offset">What the answer says; −1 when it names none.</param>
    /// <param name="start">The start of the log.</param>
    /// <param name="readUpTo">Everything before this offset has been read.</param>
    public void Acknowledge(SentBatch batch, long offset, long start, long readUpTo)
    {
        batch.Outcome = Outcome.Acknowledged;
        batch.Offset = offset;
        if (batch.FoundAt >= 0)
        {
            _unsettled.Remove(batch);
            if (offset >= 0 && offset != batch.FoundAt)
            {
                Ledger.Report(Wrong.Offset, batch.FoundAt, $"{Name(batch)} at {offset}, as acknowledged", $"it at {batch.FoundAt}");
            }
        }
        else if (offset >= 0 && offset < readUpTo)
        {
            _unsettled.Remove(batch);
            if (offset >= start)
            {
                ReportLost(batch, "other records there, which were read before the acknowledgement came");
            }
        }
    }

    public void Doubt(SentBatch batch)
    {
        batch.Outcome = Outcome.Unknown;
        if (batch.FoundAt >= 0)
        {
            _unsettled.Remove(batch);
        }
    }

    /// <summary>A reader has found these records for the first time.</summary>
    /// <returns>False when they should not be there.</returns>
    public bool Find(long first, int count, long offset)
    {
        var batch = _unsettled.Find(b => b.First == first);
        if (batch is null || batch.FoundAt >= 0)
        {
            var (kind, found) = first >= _nextToSend ? (Wrong.Damaged, "records that were never sent") : (Wrong.Twice, "records that had been read, or could not come any more");
            Ledger.Report(kind, offset, $"number {_nextToRead} of producer {Producer} ({Promise}) or a later one", $"{found}: {first} to {first + count - 1}");
            return false;
        }

        if (batch.Count != count)
        {
            Ledger.Report(Wrong.Damaged, offset, $"{batch.Count} records from number {first}", $"{count}");
        }

        // Only a batch whose answer never came may have been overtaken: by what its producer sent over the next connection.
        if (first < _nextToRead && (Promise == Promise.Once || batch.Outcome != Outcome.Unknown))
        {
            Ledger.Report(Wrong.Order, offset, $"number {_nextToRead} of producer {Producer} or a later one", $"{first}");
        }

        SettleOvertaken(batch);
        _nextToRead = Math.Max(_nextToRead, first + count);
        if (batch.Outcome == Outcome.Open)
        {
            batch.FoundAt = offset;
            return true;
        }

        _unsettled.Remove(batch);
        if (batch.Offset >= 0 && batch.Offset != offset)
        {
            Ledger.Report(Wrong.Offset, offset, $"{Name(batch)} at {batch.Offset}, as acknowledged", $"it at {offset}");
        }

        return true;
    }

    /// <summary>A reader is at the log's end in a later life of the broker: what earlier lives left is all read, or not there.</summary>
    public void SettleLivesBefore(int life, long end)
    {
        for (var i = _unsettled.Count - 1; i >= 0; i--)
        {
            var batch = _unsettled[i];
            if (batch.Life < life && batch.Outcome != Outcome.Open)
            {
                _unsettled.RemoveAt(i);
                JudgeMissing(batch, $"the end of the log at {end}");
            }
        }
    }

    /// <summary>The reader has read these offsets. A batch that was acknowledged with one of them had to be there.</summary>
    public void SettleRead(long start, long end)
    {
        foreach (var batch in _unsettled.FindAll(b => b.Outcome == Outcome.Acknowledged && b.Offset >= start && b.Offset < end))
        {
            _unsettled.Remove(batch);
            ReportLost(batch, "other records there");
        }
    }

    /// <summary>Retention deleted what nobody had read.</summary>
    /// <returns>The first of those batches that it may not have deleted yet.</returns>
    public SentBatch? DeleteBefore(long start, long youngestMs)
    {
        SentBatch? early = null;
        for (var i = _unsettled.Count - 1; i >= 0; i--)
        {
            var batch = _unsettled[i];
            if (batch.Outcome == Outcome.Acknowledged && batch.Offset >= 0 && batch.Offset < start)
            {
                _unsettled.RemoveAt(i);
                early = batch.SentMs > youngestMs && !Ledger.MayHaveLost(batch) ? batch : early;
            }
        }

        return early;
    }

    private void SettleOvertaken(SentBatch by)
    {
        for (var i = _unsettled.IndexOf(by) - 1; i >= 0; i--)
        {
            var batch = _unsettled[i];
            var isOver = batch.Life < by.Life || Promise == Promise.Nothing;
            if (batch.FoundAt < 0 && (batch.Outcome == Outcome.Acknowledged || (batch.Outcome == Outcome.Unknown && isOver)))
            {
                _unsettled.RemoveAt(i);
                JudgeMissing(batch, $"number {by.First} of the same producer, which was sent later");
            }
        }
    }

    private void JudgeMissing(SentBatch batch, string found)
    {
        if (batch.Outcome == Outcome.Acknowledged)
        {
            ReportLost(batch, found);
        }
    }

    private void ReportLost(SentBatch batch, string found)
    {
        if (!Ledger.TryExcuseLoss(batch))
        {
            Ledger.Report(Wrong.Lost, batch.Offset, $"{Name(batch)}, acknowledged in life {batch.Life} ({Promise})", found);
        }
    }

    private string Name(SentBatch batch) => $"numbers {batch.First} to {batch.First + batch.Count - 1} of producer {Producer}";
}
