using System.Globalization;
using FlyMQ.Metadata.Quotas;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>The quotas that can be set, for whom, and with which values. The messages are about as Kafka's.</summary>
public static class QuotaRules
{
    /// <summary>The largest whole number that a double holds exactly. Nobody needs more bytes in a second.</summary>
    private const double MaxBytes = 1L << 53;

    /// <summary>Reads the names that a request gives. A name that is null stands for all that have no quota of their own.</summary>
    /// <returns>An entity, or the reason why there can be none.</returns>
    public static (QuotaEntity? Entity, string? Refusal) EntityOf(IEnumerable<(string Type, string? Name)> parts)
    {
        var names = new Dictionary<string, string>();
        foreach (var (type, name) in parts)
        {
            if (type is not (QuotaTypes.User or QuotaTypes.ClientId or QuotaTypes.Ip))
            {
                return (null, $"Unhandled client quota entity type: {type}");
            }

            if (name is "")
            {
                return (null, $"Empty {type} not supported");
            }

            if (!names.TryAdd(type, name ?? QuotaEntity.Default))
            {
                return (null, $"Duplicate entity type {type}");
            }
        }

        if (!names.TryGetValue(QuotaTypes.Ip, out var ip))
        {
            return names.Count == 0 ? (null, "Invalid empty client quota entity") : (new QuotaEntity(names.GetValueOrDefault(QuotaTypes.User), names.GetValueOrDefault(QuotaTypes.ClientId), null), null);
        }

        // No names of hosts: every node would have to find the same address for them.
        return names.Count > 1 ? (null, "Invalid quota entity combination, IP entity should not be combined with User or ClientId")
            : AddressOf(ip) is not { } address ? (null, $"{ip} is not a valid IP address.")
            : (new QuotaEntity(null, null, address), null);
    }

    /// <summary>An address as quotas name it; null if the text is none.</summary>
    public static string? AddressOf(string ip) => ip == QuotaEntity.Default ? ip : QuotaEntity.NameOf(ip);

    /// <returns>The reason why the quota cannot have the value; null when it can.</returns>
    public static string? Refusal(QuotaEntity entity, string key, double value)
    {
        var isOfAddress = key == QuotaKeys.ConnectionCreationRate;
        var isWhole = isOfAddress || key is QuotaKeys.ProducerByteRate or QuotaKeys.ConsumerByteRate;
        if (isOfAddress != entity.Ip is not null || !QuotaKeys.IsKnown(key))
        {
            return $"Invalid configuration key {key}";
        }

        var max = isOfAddress ? int.MaxValue : MaxBytes;
        return !double.IsFinite(value) ? $"Quota {key} must be a finite number"
            : value <= 0 ? $"Quota {key} must be greater than 0"
            : isWhole && value % 1 != 0 ? $"{key} cannot be a fractional value."
            : value > max ? string.Create(CultureInfo.InvariantCulture, $"Proposed value for {key} is too large; accepted: at most {max:F0}.")
            : null;
    }
}
