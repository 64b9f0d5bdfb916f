using FlyMQ.Partitions;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class ProducerKeys
{
    public static readonly OptionSection Section = new("producers", "Idempotent producers.");

    public static readonly OptionKey<int> IdExpirationMs = Section.Key(
        "id_expiration_ms", Whole(1), (int)new ProducerOptions().Expiration.TotalMilliseconds,
        "A producer id is forgotten when it has written nothing for this time. Less than two minutes counts as two minutes.", "producer.id.expiration.ms", dynamic: true);

    public static ProducerOptions Read(OptionValues values) => new() { Expiration = TimeSpan.FromMilliseconds(values.Get(IdExpirationMs)) };
}
