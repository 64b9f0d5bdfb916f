using System.Collections.Immutable;
using System.Net;
using FlyMQ.Broker.Quotas;
using FlyMQ.Metadata.Quotas;

namespace FlyMQ.Broker.Requests.Quotas;

/// <summary>
/// Finds the quota that holds for a client, in the image itself. A connection remembers it for a while, so there is no index, which somebody would have to build again for all quotas after
/// each change.
/// </summary>
internal static class QuotaLookup
{
    private static readonly string[] Keys =
        [QuotaKeys.ProducerByteRate, QuotaKeys.ConsumerByteRate, QuotaKeys.RequestPercentage, QuotaKeys.ControllerMutationRate, QuotaKeys.ConnectionCreationRate];

    /// <summary>The key of a quota, as Kafka calls it.</summary>
    public static string KeyOf(QuotaKind kind) => Keys[(int)kind];

    /// <summary>
    /// The most specific quota of a client, in Kafka's order. A quota of all clients of a user is shared by them. A default quota is not: each client that it is for has it alone.
    /// </summary>
    public static (MeterKey Key, double Limit)? Find(ImmutableSortedDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>> quotas, QuotaKind kind, string user, string clientId)
    {
        const string other = QuotaEntity.Default;
        ReadOnlySpan<(string? User, string? ClientId)> order =
            [(user, clientId), (user, other), (user, null), (other, clientId), (other, other), (other, null), (null, clientId), (null, other)];
        foreach (var (ofUser, ofClient) in order)
        {
            if (quotas.TryGetValue(new QuotaEntity(ofUser, ofClient, null), out var found) && found.TryGetValue(KeyOf(kind), out var limit))
            {
                return (new MeterKey(ofUser is null ? "" : user, ofClient is null ? "" : clientId), limit);
            }
        }

        return null;
    }

    /// <summary>The connections that an address may open in a second; null without a limit.</summary>
    /// <param name="address">As <see cref="QuotaEntity.NameOf(System.Net.IPAddress)"/> writes it.</param>
    public static double? Find(ImmutableSortedDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>> quotas, string address)
    {
        foreach (var ip in new ReadOnlySpan<string>([address, QuotaEntity.Default]))
        {
            if (quotas.TryGetValue(new QuotaEntity(null, null, ip), out var found) && found.TryGetValue(QuotaKeys.ConnectionCreationRate, out var limit))
            {
                return limit;
            }
        }

        return null;
    }
}
