using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <param name="Mechanisms">For example <c>SCRAM-SHA-512</c>.</param>
public sealed record UserInfo(string Name, IReadOnlyList<string> Mechanisms);

/// <summary>Creates a user or changes the password, for every mechanism at once.</summary>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record SetPassword(string Password);

/// <summary>An access rule. Answers use the spelling shown here; requests may use any case, and <c>_</c> or <c>-</c>.</summary>
/// <param name="Principal">For example <c>User:anna</c>.</param>
/// <param name="ResourceType"><c>Topic</c>, <c>Group</c>, <c>Cluster</c>, <c>TransactionalId</c>, <c>DelegationToken</c> or <c>User</c>.</param>
/// <param name="ResourceName"><c>*</c> for all. The cluster's name is <c>kafka-cluster</c>.</param>
/// <param name="Operation">For example <c>Read</c>, <c>DescribeConfigs</c> or <c>All</c>.</param>
/// <param name="PatternType"><c>Literal</c> or <c>Prefixed</c>.</param>
/// <param name="Permission"><c>Allow</c> or <c>Deny</c>.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record AclInfo(
    string Principal,
    string ResourceType,
    string ResourceName,
    string Operation,
    string PatternType = "Literal",
    string Permission = "Allow",
    string Host = "*"
);

[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record CreateAcls(IReadOnlyList<AclInfo> Acls);

/// <param name="Acls">The rules that were created or deleted.</param>
public sealed record AclChange(bool DryRun, IReadOnlyList<AclInfo> Acls)
{
    /// <summary>The number of rules to create that were there already.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int Existing { get; init; }

    /// <summary>True if everything was as the request asks already.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Unchanged { get; init; }
}

/// <param name="Entity">Its keys are <c>user</c>, <c>client-id</c> or <c>ip</c>. A null value is the default for that key.</param>
/// <param name="Values">For example <c>producer_byte_rate</c>. In a request, a null value removes that quota.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record QuotaInfo(
    IReadOnlyDictionary<string, string?> Entity,
    IReadOnlyDictionary<string, double?> Values
);
