namespace FlyMQ.Partitions.Sharing;

/// <summary>The records that one fetch may still acquire, in all of its partitions.</summary>
/// <param name="holder">Stands for the fetch's session.</param>
/// <param name="completesBatches">False for <c>record_limit</c> (KIP-1206).</param>
internal sealed class ShareDemand(int holder, int maxRecords, bool completesBatches)
{
    // Lowered by records that have failed often.
    private int _limit = int.MaxValue;

    public int Holder => holder;

    public int Taken { get; private set; }

    public int Left => Math.Max(0, Math.Min(maxRecords, _limit) - Taken);

    /// <summary>
    /// Counts a record if the fetch may have it. Past half its deliveries a record gets ever less company, and its last
    /// delivery has none. Otherwise a record that makes its worker crash would take others along.
    /// </summary>
    /// <param name="deliveries">The record's earlier ones.</param>
    /// <param name="continuesBatch">True if the fetch has another record of the same batch.</param>
    public bool TryTake(int deliveries, ShareRules rules, bool continuesBatch)
    {
        var pastHalf = deliveries - ((rules.DeliveryLimit - 1) / 2);
        var limit =
            deliveries >= rules.DeliveryLimit - 1 ? 1
            : pastHalf > 0 ? Math.Clamp(Math.Min(maxRecords, rules.MaxLocks) >> pastHalf, 1, _limit)
            : _limit;
        if (Taken >= limit || (Taken >= maxRecords && !(completesBatches && continuesBatch)))
        {
            return false;
        }

        _limit = limit;
        Taken++;
        return true;
    }
}
