using FlyMQ.Records;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Actors;

/// <summary>The behaviour of one producer for its whole life.</summary>
/// <param name="Promise">Its acks and idempotence.</param>
/// <param name="ByName">Topics are named, as before version 13 of Produce, instead of identified.</param>
/// <param name="Codec">How its batches are compressed.</param>
/// <param name="HasTimestamps">False for records with the timestamp −1.</param>
/// <param name="BatchRecords">The most records of a batch.</param>
/// <param name="InFlight">Requests that wait for their answers.</param>
/// <param name="Requests">How many it sends before it goes.</param>
/// <param name="Partitions">How many partitions it writes to.</param>
internal sealed record ProducerPlan(Promise Promise, bool ByName, CompressionType Codec, bool HasTimestamps, int BatchRecords, int InFlight, int Requests, int Partitions)
{
    public static ProducerPlan Choose(Random random, Avoid avoid)
    {
        var promise = random.Next(10) switch { < 5 => Promise.Once, < 8 => Promise.Kept, 8 => Promise.KeptByLeader, _ => Promise.Nothing };
        return new ProducerPlan(
            promise,
            // A produce without an answer has no known end. Its topic's name may belong to the next incarnation by then.
            ByName: promise != Promise.Nothing && random.Next(2) == 0,
            // The codecs cost more than all the rest; a few batches of each are enough.
            Codec: random.Next(3) == 0 ? (CompressionType)random.Next(1, 5) : CompressionType.None,
            HasTimestamps: random.Next(5) > 0 || avoid.HasFlag(Avoid.MissingTimestamps),
            BatchRecords: random.Next(4) switch { 0 => 1, 1 => 20, _ => 400 },
            InFlight: avoid.HasFlag(Avoid.SeveralInFlight) && promise == Promise.Once ? 1 : random.Next(1, 6),
            Requests: random.Next(4) == 0 ? random.Next(1, 10) : random.Next(50, 1500),
            Partitions: random.Next(1, 17));
    }
}
