using System.Globalization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Auditing;

/// <summary>The audit trail's events about quotas. They count as changes of the users that they limit.</summary>
public static class QuotaAuditEvents
{
    public static AuditEvent Altered(ClusterImage image, QuotaChange change, AuditOrigin by)
    {
        var before = image.QuotasOf(change.Entity);
        return new AuditEvent(AuditType.UserModify, by, $"Quota:{change.Entity}", "AlterClientQuotas")
        {
            Changes = [.. change.Values.Select(v => new AuditChange(v.Key, before.TryGetValue(v.Key, out var old) ? Text(old) : null, v.Value is { } now ? Text(now) : null))],
        };
    }

    private static string Text(double value) => value.ToString(CultureInfo.InvariantCulture);
}
