using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Transactions;

/// <summary>All transactions of a run, and what is known of their ends. Thread-safe.</summary>
internal sealed class TransactionLedger(LoadContext context)
{
    public const string Topic = "transactions";
    public const int Partitions = 4;

    private readonly Lock _gate = new();
    private readonly List<(Transaction Transaction, Fate Fate)> _all = [];

    public IReadOnlyList<Transaction> All
    {
        get
        {
            lock (_gate)
            {
                return [.. _all.Select(entry => entry.Transaction)];
            }
        }
    }

    public Transaction Begin(int writer, IReadOnlyList<int> records)
    {
        lock (_gate)
        {
            _all.Add((new Transaction(_all.Count, writer, records), Fate.Uncommitted));
            return _all[^1].Transaction;
        }
    }

    public Transaction? Find(int number)
    {
        lock (_gate)
        {
            return number >= 0 && number < _all.Count ? _all[number].Transaction : null;
        }
    }

    /// <summary>Must be called before the commit is sent, because a reader can be quicker than the answer.</summary>
    public void SendCommit(Transaction transaction)
    {
        lock (_gate)
        {
            _all[transaction.Number] = (transaction, Fate.Unknown);
        }
    }

    /// <summary>Notes how a transaction has ended. The first witness decides an unknown end, and all others must agree.</summary>
    /// <param name="witness">Who says so, for the finding.</param>
    public void Witness(Transaction transaction, bool isCommitted, string witness)
    {
        var told = isCommitted ? Fate.Committed : Fate.Uncommitted;
        Fate known;
        lock (_gate)
        {
            known = _all[transaction.Number].Fate;
            if (known == Fate.Unknown)
            {
                _all[transaction.Number] = (transaction, told);
                return;
            }
        }

        if (known != told)
        {
            Report(
                isCommitted ? Wrong.Uncommitted : Wrong.Lost,
                -1,
                -1,
                $"{transaction} to be {known}",
                $"{told} by {witness}"
            );
        }
    }

    public void Report(Wrong kind, int partition, long offset, string expected, string found) =>
        context.Findings.Add(new Finding(kind, Topic, partition, offset, expected, found));
}
