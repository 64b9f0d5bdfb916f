using System.Collections.Immutable;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Quotas;

namespace FlyMQ.Broker.Tests.Quotas;

public sealed class QuotaLookupTests
{
    private const string Any = QuotaEntity.Default;

    /// <summary>From the most specific to the least, with the clients that are counted together.</summary>
    private static readonly (QuotaEntity Entity, string User, string ClientId)[] Order =
    [
        (new("ann", "app", null), "ann", "app"),
        (new("ann", Any, null), "ann", "app"),
        (new("ann", null, null), "ann", ""),
        (new(Any, "app", null), "ann", "app"),
        (new(Any, Any, null), "ann", "app"),
        (new(Any, null, null), "ann", ""),
        (new(null, "app", null), "", "app"),
        (new(null, Any, null), "", "app"),
    ];

    [Fact]
    public void The_most_specific_quota_holds_in_the_order_of_Kafka()
    {
        for (var i = 0; i < Order.Length; i++)
        {
            var quotas = Of([.. Order.Skip(i).Select((o, j) => (o.Entity, QuotaKeys.ProducerByteRate, i + j + 1.0))]);
            Assert.Equal((new MeterKey(Order[i].User, Order[i].ClientId), i + 1.0), QuotaLookup.Find(quotas, QuotaKind.Produce, "ann", "app"));
            Assert.Null(QuotaLookup.Find(quotas, QuotaKind.Fetch, "ann", "app"));
        }

        Assert.Null(QuotaLookup.Find(Of([(Order[0].Entity, QuotaKeys.ProducerByteRate, 1)]), QuotaKind.Produce, "ann", "other"));
    }

    [Fact]
    public void An_address_without_a_quota_of_its_own_has_that_of_the_others()
    {
        var quotas = Of([(new(null, null, "::1"), QuotaKeys.ConnectionCreationRate, 5), (new(null, null, Any), QuotaKeys.ConnectionCreationRate, 7)]);
        Assert.Equal((5, 7), (QuotaLookup.Find(quotas, "::1"), QuotaLookup.Find(quotas, "127.0.0.1")));
        Assert.Null(QuotaLookup.Find(Of([(new(null, null, "10.0.0.1"), QuotaKeys.ConnectionCreationRate, 5)]), "127.0.0.1"));
    }

    internal static ClusterImage With(ClusterImage image, params (QuotaEntity Entity, string Key, double? Value)[] quotas) =>
        MetadataStateMachine.Apply(image, new AlterClientQuotas(Guid.NewGuid(), [.. quotas.Select(q => new QuotaChange(q.Entity, [(q.Key, q.Value)]))])).Image;

    private static ImmutableSortedDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>> Of((QuotaEntity Entity, string Key, double Value)[] quotas) =>
        With(ClusterImage.Empty, [.. quotas.Select(q => (q.Entity, q.Key, (double?)q.Value))]).Quotas;
}
