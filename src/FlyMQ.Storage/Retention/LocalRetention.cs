using FlyMQ.Records;

namespace FlyMQ.Storage.Retention;

/// <summary>What each replica of a tiered partition keeps on its disk. −1 is without limit.</summary>
/// <param name="SavedBelow">A catalog has the records below it. Later ones stay, whatever the limits say, and so do those that the bucket does not confirm.</param>
public sealed record LocalRetention(long Ms, long Bytes, Offset SavedBelow)
{
    /// <summary>The bucket is compacted below it. Nobody reads those local records, so they go once they are saved.</summary>
    public Offset CleanedBelow { get; init; }
}
