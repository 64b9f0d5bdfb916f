using System.Collections.Immutable;
using System.Net;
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
    public static (MeterKey Key, double Limit)? Find(ImmutableSortedDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>> quotas, QuotaKind kind, string user, string clientId) =>
        FindEntity(quotas, kind, user, clientId) is var (entity, limit) ? (new MeterKey(entity.User is null ? "" : user, entity.ClientId is null ? "" : clientId), limit) : null;

    /// <summary>The same quota, with the entity that it is set for.</summary>
    public static (QuotaEntity Entity, double Limit)? FindEntity(ImmutableSortedDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>> quotas, QuotaKind kind, string user, string clientId)
    {
        const string other = QuotaEntity.Default;
        ReadOnlySpan<(string? User, string? ClientId)> order =
            [(user, clientId), (user, other), (user, null), (other, clientId), (other, other), (other, null), (null, clientId), (null, other)];
        foreach (var (ofUser, ofClient) in order)
        {
            var entity = new QuotaEntity(ofUser, ofClient, null);
            if (quotas.TryGetValue(entity, out var found) && found.TryGetValue(KeyOf(kind), out var limit))
            {
                return (entity, limit);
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
