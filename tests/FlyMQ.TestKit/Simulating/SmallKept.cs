using FlyMQ.Storage;
using FlyMQ.Storage.Kept;

namespace FlyMQ.TestKit.Simulating;

internal static class SmallKept
{
    /// <summary>Lets a store keep the small batches of a simulation: all of them, or the larger ones. Draws nothing from the run's chance.</summary>
    public static LogStoreOptions Keeping(this LogStoreOptions options, int seed) =>
        options with
        {
            WriteOnce = true,
            HasKeptFormat = static () => true,
            Keeping = new KeepingRules
            {
                MinBatchBytes = ((int[])[1, 1, 100, 250])[new Random(~seed).Next(4)],
                MinBytesPerSecond = 0,
                KeepsFirstFile = true,
            },
        };
}
