using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Security;
using FlyMQ.Security.Acls;
using FlyMQ.Security.Users;

namespace FlyMQ.Broker.Apis.Security;

/// <summary>
/// Finds the names in a rule, a user or a quota that look right and match no client. Kafka stores them, so a mistyped
/// denial denies nothing. Each method returns the mistake with what was probably meant, or null. Pure.
/// </summary>
/// <remarks>Only what is set is judged. What is stored can always be listed and deleted.</remarks>
public static partial class NameMistakes
{
    private const string UserPrefix = Principal.UserType + ":";

    /// <param name="image">A user that exists can log in, whatever its name looks like.</param>
    /// <param name="authorizer">Knows the super users. Null if they are not known.</param>
    public static string? InRule(AclRule rule, ClusterImage image, Authorizer? authorizer = null) =>
        InPrincipal(rule.Principal, image)
        ?? InResource(rule)
        ?? InOperation(rule)
        ?? InHost(rule.Host)
        ?? InDenial(rule, authorizer);

    /// <inheritdoc cref="InRule"/>
    public static string? InUser(string name, ClusterImage image) =>
        name switch
        {
            _ when image.UserOrNull(name) is not null => null,
            { Length: > UserNames.MaxCharacters } =>
                $"Nobody can log in with a name of more than {UserNames.MaxCharacters} characters.",
            AclRule.Wildcard => "In rules, * stands for all users. Choose another name.",
            _ => InUserName(name),
        };

    /// <inheritdoc cref="InRule"/>
    public static string? InQuota(QuotaEntity entity, ClusterImage image)
    {
        var user = entity.User is { } name && image.UserOrNull(name) is null ? name : "";
        var clientId = entity.ClientId ?? "";
        return InQuotaName(QuotaTypes.User, user)
            ?? InUserName(user)
            ?? InAnonymous(user)
            ?? InQuotaName(QuotaTypes.ClientId, clientId)
            ?? InBlanks("client id", clientId);
    }

    private static string? InQuotaName(string type, string name) =>
        name == "<default>" || IsPattern(name)
            ? $"A quota takes \"{name}\" as a name, and not as a pattern. For the default of every {type}, give no name."
            : null;

    private static string? InPrincipal(string text, ClusterImage image)
    {
        var (type, name) = Principal.Parse(text);
        if (type != Principal.UserType)
        {
            return type.Trim().Equals(Principal.UserType, StringComparison.OrdinalIgnoreCase)
                ? $"No client is \"{text}\". Write {UserPrefix}{name.Trim()}, with a capital U."
                : $"No client is \"{text}\", because each is {UserPrefix}NAME and belongs to no group. "
                    + $"Add a rule for each user. If this is one user's name, write {UserPrefix}{text}.";
        }

        return name switch
        {
            _ when name == AclRule.Wildcard || image.UserOrNull(name) is not null => null,
            "" => $"The principal has no name. Write {UserPrefix}NAME, or {UserPrefix}* for everybody.",
            _ when name.Contains(',') && !name.Contains('=') =>
                $"A rule has one principal, and \"{text}\" is a list. Add one for each user.",
            _ when IsPattern(name) =>
                $"No client is \"{text}\", because a principal is no pattern. Add a rule for each user, or for {UserPrefix}*.",
            _ => InUserName(name) ?? InAnonymous(name),
        };
    }

    private static string? InAnonymous(string name) =>
        name != Principal.Anonymous.Name && name.Equals(Principal.Anonymous.Name, StringComparison.OrdinalIgnoreCase)
            ? $"There is no user \"{name}\". A client that has not logged in is {Principal.Anonymous.Name}, in capitals."
            : null;

    private static string? InDenial(AclRule rule, Authorizer? authorizer) =>
        rule.Permission == AclPermission.Deny && authorizer?.IsSuperUser(Principal.Parse(rule.Principal)) == true
            ? $"{rule.Principal} is a super user, whom no rule denies anything. Take it out of authorization.super_users first."
            : null;

    private static string? InUserName(string name) =>
        name switch
        {
            _ when name.StartsWith(UserPrefix, StringComparison.Ordinal) =>
                $"A user's name does not begin with {UserPrefix} itself. Did you mean the user \"{name[UserPrefix.Length..]}\"?",
            _ when BlankInSubject().IsMatch(name) =>
                $"The name of a certificate has no blank after its commas. Did you mean \"{BlankInSubject().Replace(name, ",")}\"?",
            // A certificate's name may end with an escaped blank.
            [.., '\\', ' '] => null,
            _ => InBlanks("user", name),
        };

    private static string? InResource(AclRule rule)
    {
        var (name, isPrefix) = (rule.ResourceName, rule.Pattern == AclPatternType.Prefixed);
        var isTopic =
            rule.ResourceType == AclResourceType.Topic
            && !name.StartsWith(AclIndex.SubjectPrefix, StringComparison.Ordinal);
        return name switch
        {
            AclRule.Wildcard => isPrefix ? "The prefix * is no wildcard. For all names, make the rule literal." : null,
            _ when InBlanks("name", name) is { } blanks => blanks,
            [.., '*'] => $"The * in \"{name}\" is no wildcard. Use --prefixed, or the pattern type Prefixed, "
                + $"with \"{name.TrimEnd('*')}\".",
            // An allowed prefix may be meant for longer names.
            _ when rule.ResourceType == AclResourceType.Topic
                    && !isTopic
                    && (!isPrefix || rule.Permission == AclPermission.Deny)
                    && FollowedSubjects.TopicOf(name[AclIndex.SubjectPrefix.Length..]) is { } topic =>
                $"The subjects {topic}-key and {topic}-value have the rights of their topic, so \"{name}\" matches neither. "
                    + $"Write the topic {topic}.",
            _ when isTopic && name.Contains(',') =>
                $"A rule has one topic, and \"{name}\" is a list. Add one for each.",
            _ when isTopic && (name.Length > TopicNames.MaxLength || !name.All(TopicNames.IsAllowed)) =>
                $"No topic {(isPrefix ? "begins with" : "is named")} \"{name}\". A topic's name has up to "
                    + $"{TopicNames.MaxLength} letters of ASCII, digits, '.', '_' and '-', and a rule takes no pattern but a prefix.",
            _ => null,
        };
    }

    // Allowing these does something, because it implies Describe.
    private static string? InOperation(AclRule rule) =>
        rule.Permission != AclPermission.Deny
            ? null
            : (rule.ResourceType, rule.Operation) switch
            {
                (AclResourceType.Cluster, AclOperation.Read or AclOperation.Write) =>
                    $"No request needs {rule.Operation} on the cluster. Did you mean the topic *?",
                (AclResourceType.Group, AclOperation.Write) =>
                    "No request needs Write on a group. Joining it and committing offsets need Read.",
                (AclResourceType.TransactionalId, AclOperation.Read) =>
                    "No request needs Read on a transactional id. Using it needs Write.",
                _ => null,
            };

    private static string? InHost(string host) =>
        host switch
        {
            "0.0.0.0" or "::" => $"No client has the address {host}. For all addresses write *.",
            _ when IPAddress.TryParse(host, out var address) && address.IsIPv4MappedToIPv6 =>
                $"No client has the address {host}. Write {address.MapToIPv4()}.",
            _ when AclHost.Parse(host) is not null => null,
            _ when host.Equals("localhost", StringComparison.OrdinalIgnoreCase) =>
                $"A rule knows clients by address, so \"{host}\" matches none. Add one rule for 127.0.0.1 and one for ::1.",
            _ => InBlanks("host", host)
                ?? $"A rule knows clients by address, so \"{host}\" matches none. "
                    + "Write one address such as 10.0.0.7, a network such as 10.0.0.0/8, or *.",
        };

    /// <summary>Finds what a copy from a page or a file has brought along: blanks, quotes and invisible characters.</summary>
    private static string? InBlanks(string what, string name)
    {
        var meant = name.Trim();
        while (meant is [var first, ..] && IsInvisible(first))
        {
            meant = meant[1..].Trim();
        }

        while (meant is [.., var last] && IsInvisible(last))
        {
            meant = meant[..^1].Trim();
        }

        meant = meant is ['"', .., '"'] or ['\'', .., '\''] ? meant[1..^1] : meant;
        return meant == name
            ? null
            : $"The {what} \"{name}\" has blanks, quotes or invisible characters around it. Did you mean \"{meant}\"?";
    }

    private static bool IsInvisible(char character) =>
        char.GetUnicodeCategory(character) is UnicodeCategory.Control or UnicodeCategory.Format;

    // A certificate may be for *.example.org.
    private static bool IsPattern(string name) => name.EndsWith('*') && !name.Contains('=');

    [GeneratedRegex(@"(?<!\\), +(?=(CN|OU|O|L|ST|C|DC|UID|STREET)=)")]
    private static partial Regex BlankInSubject();
}
