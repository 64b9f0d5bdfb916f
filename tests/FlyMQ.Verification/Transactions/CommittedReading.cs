using System.Globalization;
using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Transactions;

/// <summary>Checks what one <c>read_committed</c> reader sees between the start of the topic and its end. Not thread-safe.</summary>
internal sealed class CommittedReading(TransactionLedger ledger)
{
    private readonly Dictionary<(int Transaction, int Partition), int> _seen = [];
    private readonly Dictionary<(int Writer, int Partition), int> _latest = [];

    public void See(int partition, long offset, string value)
    {
        if (
            !int.TryParse(value.Split(' ')[0], CultureInfo.InvariantCulture, out var number)
            || ledger.Find(number) is not { } transaction
        )
        {
            ledger.Report(Wrong.Damaged, partition, offset, "a value that a writer made", value);
            return;
        }

        var index = _seen.GetValueOrDefault((number, partition));
        _seen[(number, partition)] = index + 1;
        var latest = _latest.GetValueOrDefault((transaction.Writer, partition));
        _latest[(transaction.Writer, partition)] = number;
        if (index >= transaction.Records[partition])
        {
            ledger.Report(Wrong.Twice, partition, offset, $"no further record of {transaction}", value);
        }
        else if (value != transaction.ValueOf(partition, index) || number < latest)
        {
            var expected = number < latest ? $"nothing older than {latest}" : transaction.ValueOf(partition, index);
            ledger.Report(Wrong.Order, partition, offset, expected, value);
        }
        else if (index == 0)
        {
            ledger.Witness(transaction, isCommitted: true, $"a reader at offset {offset} of partition {partition}");
        }
    }

    /// <summary>To be called when no transaction is open, and all partitions are read.</summary>
    /// <returns>The number of transactions that were seen whole.</returns>
    public int End()
    {
        var whole = 0;
        foreach (var transaction in ledger.All)
        {
            int[] seen = [.. transaction.Records.Select((_, p) => _seen.GetValueOrDefault((transaction.Number, p)))];
            if (seen.Sum() == 0)
            {
                ledger.Witness(transaction, isCommitted: false, "a reader that has seen none of its records");
            }
            else if (seen.Zip(transaction.Records).Any(records => records.First < records.Second))
            {
                var expected = $"{string.Join('+', transaction.Records)} records of {transaction}";
                ledger.Report(Wrong.Torn, -1, -1, expected, string.Join('+', seen));
            }
            else
            {
                whole++;
            }
        }

        return whole;
    }
}
