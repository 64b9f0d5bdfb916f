using FlyMQ.Broker.Apis.Security;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Mirroring.Control;
using FlyMQ.Protocol.Messages.Quotas;

namespace FlyMQ.Mirroring.Rules;

/// <summary>Decides which of a source's access rules and quotas hold here. Pure.</summary>
public static class AccessRules
{
    /// <summary>
    /// Takes the rules about topics, groups and transactional ids. Those about the cluster stay behind, so the source can
    /// neither take this cluster over nor lock its operator out. <see cref="RuleScope"/> says where they hold.
    /// </summary>
    /// <returns>Null, and a problem, if the rules would allow more here than at the source.</returns>
    public static HashSet<AclRule>? Acls(IReadOnlyList<AclRule> source, Findings findings)
    {
        var byType = source.ToLookup(rule =>
            rule.ResourceType is AclResourceType.Topic or AclResourceType.Group or AclResourceType.TransactionalId
        );
        if (byType[false].Count() is > 0 and var count)
        {
            findings.Note(
                "acls_left_out",
                $"Access rules about the cluster, tokens or users are not copied ({count}). Create those that you need."
            );
        }

        List<AclRule> rules = [];
        foreach (var rule in byType[true])
        {
            var problem =
                Enum.IsDefined(rule.Operation) && Enum.IsDefined(rule.Permission)
                    ? AclMapping.Problem(rule)
                    : "FlyMQ does not know its operation.";
            var about = $"{rule.Principal} on {rule.ResourceType} {rule.ResourceName}";
            if (problem is null)
            {
                rules.Add(rule);
            }
            else if (rule.Permission == AclPermission.Allow)
            {
                findings.Note("acls_left_out", $"A rule for {about} is not copied. {problem}");
            }
            else
            {
                findings.Problem(
                    "acls_refused",
                    $"No rules are copied, because one that denies {about} cannot be. {problem}"
                );
                return null;
            }
        }

        // They are copied, because even such a rule closes its resource under allow_everyone_if_no_acl_found.
        var mistakes = rules.Select(rule => NameMistakes.InRule(rule, ClusterImage.Empty)).OfType<string>().ToList();
        if (mistakes is [var first, ..])
        {
            findings.Note(
                "acls_unmatched",
                $"Access rules that probably match no client here are copied as they are ({mistakes.Count}). {first}"
            );
        }

        return [.. rules];
    }

    /// <summary>The source's quotas that can be set here.</summary>
    public static List<QuotaChange> Quotas(
        IEnumerable<DescribeClientQuotasResponse.EntryData> source,
        Findings findings
    )
    {
        List<QuotaChange> quotas = [];
        foreach (var entry in source)
        {
            var (entity, refusal) = QuotaRules.EntityOf(entry.Entity.Select(e => (e.EntityType, e.EntityName)));
            if (entity is null)
            {
                findings.Note("quota_left_out", $"A quota is not copied. {refusal}");
                continue;
            }

            var judged = entry.Values.ToLookup(value => QuotaRules.Refusal(entity, value.Key, value.Value) ?? "");
            foreach (var refused in judged.Where(values => values.Key != ""))
            {
                findings.Note("quota_left_out", $"A quota of {entity} is not copied. {refused.Key}");
            }

            if (judged.Contains(""))
            {
                quotas.Add(new QuotaChange(entity, [.. judged[""].Select(value => (value.Key, (double?)value.Value))]));
            }
        }

        return quotas;
    }

    /// <summary>The users that the source has or that its rules name, and that this cluster lacks.</summary>
    public static List<string> MissingUsers(
        IEnumerable<string> users,
        IEnumerable<AclRule> rules,
        ClusterImage image
    ) =>
        [
            .. rules
                .Where(rule => rule.Principal.StartsWith("User:", StringComparison.Ordinal))
                .Select(rule => rule.Principal["User:".Length..])
                // A name with = is a certificate's, and needs no password.
                .Where(name => name is not (AclRule.Wildcard or "ANONYMOUS") && !name.Contains('='))
                .Union(users)
                .Where(name => image.UserOrNull(name) is null)
                .Order(StringComparer.Ordinal),
        ];
}
