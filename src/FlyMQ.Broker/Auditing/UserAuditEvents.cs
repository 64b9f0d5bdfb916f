using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Security;
using FlyMQ.Security.Audit;

namespace FlyMQ.Broker.Auditing;

/// <summary>The audit trail's events about users. They tell which credential was changed, and nothing of the password.</summary>
public static class UserAuditEvents
{
    private const string Before = "a password", After = "a new password";

    /// <summary>An event for each change, in their order. A user begins with the first credential and ends with the last one.</summary>
    public static List<AuditEvent> Altered(ClusterImage image, List<ScramChange> changes, AuditOrigin by)
    {
        var counts = new Dictionary<string, int>(StringComparer.Ordinal);
        return changes.ConvertAll(change =>
        {
            var user = image.UserOrNull(change.User);
            var had = user?.CredentialOrNull(change.Mechanism) is not null;
            var before = counts.GetValueOrDefault(change.User, user?.Credentials.Length ?? 0);
            counts[change.User] = before - (had ? 1 : 0) + (change.Credential is null ? 0 : 1);
            return Altered(change, had, before, by);
        });
    }

    /// <param name="had">Whether the user had a credential of this mechanism.</param>
    /// <param name="credentials">The number of the user's credentials before the change.</param>
    private static AuditEvent Altered(ScramChange change, bool had, int credentials, AuditOrigin by)
    {
        var (type, action) = change.Credential switch
        {
            null when credentials <= 1 => (AuditType.UserDelete, "Delete"),
            not null when credentials == 0 => (AuditType.UserCreate, "Create"),
            _ => (AuditType.UserModify, "Alter"),
        };
        return new AuditEvent(type, by, Principal.User(change.User).ToString(), action)
        {
            Changes = [new AuditChange($"SCRAM-{change.Mechanism}", had ? Before : null, change.Credential is null ? null : After)],
        };
    }
}
