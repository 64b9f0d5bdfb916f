namespace FlyMQ.ShareGroups.Windows;

/// <summary>The records that one fetch may still acquire, in all of its partitions.</summary>
/// <param name="holder">Stands for the fetch's session.</param>
/// <param name="completesBatches">False for <c>record_limit</c> (KIP-1206).</param>
public sealed class ShareDemand(int holder, int maxRecords, bool completesBatches)
{
    private const int LittleCompany = 8;

    // Lowered by records that have failed often.
    private int _limit = int.MaxValue;

    public int Holder => holder;

    public int Taken { get; private set; }

    public int Left => Math.Max(0, Math.Min(maxRecords, _limit) - Taken);

    /// <summary>
    /// Counts a record if the fetch may have it. At half its deliveries a record gets little company, and afterwards
    /// none. Otherwise a record that makes its worker crash would take others along, and a worker that fetches more than
    /// it can finish within a lock would do so again and again.
    /// </summary>
    /// <param name="deliveries">The record's earlier ones.</param>
    /// <param name="continuesBatch">True if the fetch has another record of the same batch.</param>
    public bool TryTake(int deliveries, ShareRules rules, bool continuesBatch)
    {
        var pastHalf = deliveries - ((rules.DeliveryLimit - 1) / 2);
        var limit =
            pastHalf > 0 || deliveries >= rules.DeliveryLimit - 1 ? 1
            : pastHalf == 0 && deliveries > 1 ? Math.Min(LittleCompany, _limit)
            : _limit;

        // A worker that asks for few records is slow, so the rest of a batch may add only half as many.
        var wanted = completesBatches && continuesBatch ? maxRecords + (maxRecords / 2L) : maxRecords;
        if (Taken >= limit || Taken >= wanted)
        {
            return false;
        }

        _limit = limit;
        Taken++;
        return true;
    }
}
