using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <summary>The cluster that a mirror copies, and how to connect to it. It has contents, and never a file's path.</summary>
/// <param name="Bootstrap">For example <c>one:9092,two:9092</c>.</param>
/// <param name="Tls">Null for plain text.</param>
/// <param name="Sasl">Null for a listener without a login.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record MirrorSource(string Bootstrap, MirrorTls? Tls = null, MirrorSasl? Sasl = null);

/// <param name="TrustedCertificates">PEM. Null to trust the roots of each node's machine.</param>
/// <param name="CertificateChain">PEM, the mirror's own certificate first. Null if it shows none.</param>
/// <param name="PrivateKey">PEM, not encrypted.</param>
/// <param name="CheckHostName">Whether a broker's certificate must be for the name by which it is called.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record MirrorTls(
    string? TrustedCertificates = null,
    string? CertificateChain = null,
    string? PrivateKey = null,
    bool CheckHostName = true
)
{
    /// <summary>Leaves the key out.</summary>
    public override string ToString() => "TLS";
}

/// <param name="Mechanism"><c>PLAIN</c>, <c>SCRAM-SHA-256</c>, <c>SCRAM-SHA-512</c> or <c>OAUTHBEARER</c>.</param>
/// <param name="User">With <c>OAUTHBEARER</c> the client's id.</param>
/// <param name="Password">With <c>OAUTHBEARER</c> the client's secret.</param>
/// <param name="Tokens">Only with <c>OAUTHBEARER</c>.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record MirrorSasl(
    string Mechanism,
    string User,
    string Password,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] MirrorTokens? Tokens = null
)
{
    public const string OAuthBearer = "OAUTHBEARER";

    /// <summary>Leaves the password out.</summary>
    public override string ToString() => $"{Mechanism} as {User}";
}

/// <summary>Where a mirror gets tokens for its client credentials (RFC 6749, section 4.4).</summary>
/// <param name="Endpoint">An address with <c>https://</c> or <c>http://</c>.</param>
/// <param name="Extensions">Sent to the brokers with the token (KIP-342).</param>
/// <param name="TrustedCertificates">PEM, for the endpoint. Null to trust the roots of each node's machine.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record MirrorTokens(
    string Endpoint,
    string? Scope = null,
    IReadOnlyDictionary<string, string>? Extensions = null,
    string? TrustedCertificates = null
)
{
    /// <returns>Null unless a text can be an endpoint.</returns>
    public static Uri? AddressOf(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var address) && address is { Scheme: "https" or "http", UserInfo: "" }
            ? address
            : null;
}

/// <summary>A schema registry with Confluent's REST API.</summary>
/// <param name="User">A user or an API key. Null for none.</param>
/// <param name="TrustedCertificates">PEM. Null to trust the roots of each node's machine.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record MirrorRegistry(
    string Url,
    string? User = null,
    string? Password = null,
    string? TrustedCertificates = null
)
{
    /// <summary>Leaves the password out, which the address may hold too.</summary>
    public override string ToString() => "A registry";
}

/// <param name="Topics">A regular expression that a topic's whole name must match. Internal topics never do.</param>
/// <param name="Groups">The same for the groups whose offsets follow. Empty for none.</param>
/// <param name="Acls">Whether the source's access rules are copied.</param>
/// <param name="Users">Whether the users of a FlyMQ are copied with their passwords. It needs Alter on that cluster.</param>
/// <param name="Quotas">Whether the source's quotas are copied.</param>
/// <param name="ThrottleBytesPerSecond">0 for no limit.</param>
/// <param name="Schemas">Whether schemas are copied. Null: if the source is a FlyMQ that tells them, or a registry is named.</param>
/// <param name="SchemasFrom">The source's registry, if its brokers do not tell the schemas.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record CreateMirror(
    string Name,
    MirrorSource Source,
    string Topics = ".*",
    string Groups = ".*",
    bool Acls = false,
    bool Quotas = false,
    long ThrottleBytesPerSecond = 0,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] bool? Schemas = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] MirrorRegistry? SchemasFrom = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool Users = false
);

/// <summary>Changes a mirror. What is null stays as it is.</summary>
/// <param name="Source">Replaces the addresses and the credentials together, so stored ones never go to a new address.</param>
/// <param name="Topics">Topics that are mirrored already go on, even if they do not match any more.</param>
/// <param name="ThrottleBytesPerSecond">0 for no limit.</param>
/// <param name="Retry">Topics whose stopped partitions try again. One that was deleted here is copied anew.</param>
/// <param name="Schemas">True takes them from the source's brokers, unless a registry is named. False forgets that registry.</param>
/// <param name="SchemasFrom">Replaces the registry's address and credentials together.</param>
/// <param name="AcceptRestore">Follows a source that was restored from a backup, with its older rules, users, schemas and offsets.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record ChangeMirror(
    MirrorSource? Source = null,
    string? Topics = null,
    string? Groups = null,
    bool? Acls = null,
    bool? Quotas = null,
    long? ThrottleBytesPerSecond = null,
    bool? Paused = null,
    IReadOnlyList<string>? Retry = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] bool? Schemas = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] MirrorRegistry? SchemasFrom = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] bool? Users = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool AcceptRestore = false
);

/// <summary>What a new mirror copies.</summary>
/// <param name="Bytes">Of one replica of all its topics. Null if the source does not tell.</param>
/// <param name="Groups">The groups whose offsets follow.</param>
/// <param name="Acls">The access rules that are copied.</param>
/// <param name="Quotas">The entities whose quotas are copied.</param>
/// <param name="Users">The source's users that this cluster lacks, and that are not copied.</param>
/// <param name="Problems">What is in the way, such as a missing right. Only a dry run answers with a topic that exists.</param>
/// <param name="Notes">What is left out, and what FlyMQ does differently.</param>
/// <param name="Schemas">The number of the source's schemas. Null if they do not follow.</param>
/// <param name="StaysBehind">The kinds of state that a cluster has, and that do not follow.</param>
public sealed record MirrorPlan(
    bool DryRun,
    string Name,
    string SourceClusterId,
    IReadOnlyList<PlannedTopic> Topics,
    long? Bytes,
    IReadOnlyList<string> Groups,
    int Acls,
    int Quotas,
    IReadOnlyList<string> Users,
    IReadOnlyList<MirrorFinding> Problems,
    IReadOnlyList<MirrorFinding> Notes,
    int? Schemas = null,
    IReadOnlyList<MirrorFinding>? StaysBehind = null
);

/// <param name="Records">The offsets between the starts and the ends. A compacted topic has fewer records.</param>
/// <param name="Configs">The keys that are copied.</param>
public sealed record PlannedTopic(
    string Name,
    int Partitions,
    long Records,
    long? Bytes,
    IReadOnlyDictionary<string, string> Configs
);

/// <param name="Reason">A code that does not change between versions, such as <c>missing_right</c>.</param>
/// <param name="Summary">What is the matter, and what to do. It may have text of the source.</param>
/// <param name="Topic">Null unless it is about one topic.</param>
/// <param name="Group">Null unless it is about one group.</param>
public sealed record MirrorFinding(
    string Reason,
    string Summary,
    string? Topic = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Group = null
);

/// <summary>A mirror's settings, without secrets, and its sums.</summary>
/// <param name="State">
/// <c>copying</c>, <c>paused</c>, <c>failing</c> if it has problems, or <c>promoted</c> once it is promoted as a whole.
/// </param>
/// <param name="Security">For example <c>TLS, SCRAM-SHA-512 as anna</c>.</param>
/// <param name="MirroredTopics">Those that are not promoted yet.</param>
/// <param name="LagRecords">Of all partitions. Null if that of one is not known, like <paramref name="LagSeconds"/>.</param>
/// <param name="LagSeconds">Of the partition that is furthest behind.</param>
/// <param name="SchemasFrom">The registry that the schemas come from. Null if the source's brokers tell them.</param>
public sealed record MirrorInfo(
    string Name,
    string State,
    string Bootstrap,
    string Security,
    string SourceClusterId,
    string Topics,
    string Groups,
    bool Acls,
    bool Quotas,
    long ThrottleBytesPerSecond,
    bool Paused,
    int MirroredTopics,
    long? LagRecords,
    double? LagSeconds,
    bool Schemas = false,
    string? SchemasFrom = null,
    bool Users = false
);

/// <param name="Finished">The topics that were promoted or deleted here. This mirror does not copy them again.</param>
/// <param name="Groups">The groups whose offsets follow.</param>
/// <param name="Problems">What is in the way.</param>
/// <param name="Notes">What is left out on purpose, such as a key that FlyMQ lacks.</param>
/// <param name="CheckedSecondsAgo">When the groups' offsets were last copied. Null if this controller has not done that yet.</param>
/// <param name="StaysBehind">The kinds of state that a cluster has, and that do not follow.</param>
public sealed record MirrorStatus(
    MirrorInfo Mirror,
    IReadOnlyList<MirroredTopicInfo> Topics,
    IReadOnlyList<string> Finished,
    IReadOnlyList<string> Groups,
    IReadOnlyList<MirrorFinding> Problems,
    IReadOnlyList<MirrorFinding> Notes,
    double? CheckedSecondsAgo,
    IReadOnlyList<int> MissingNodes,
    IReadOnlyList<MirrorFinding>? StaysBehind = null
);

/// <param name="State"><c>copying</c>, <c>paused</c>, <c>promoting</c>, or <c>stopped</c> or <c>failing</c> if one of its partitions is.</param>
public sealed record MirroredTopicInfo(
    string Name,
    string State,
    long? LagRecords,
    double? LagSeconds,
    IReadOnlyList<MirroredPartitionInfo> Partitions
);

/// <param name="CopiedOffset">The high watermark here. Null if the leader has not answered.</param>
/// <param name="SourceOffset">The source's high watermark when it was last heard. Null if it has not been.</param>
/// <param name="Stopped">Why it has stopped for good. Null if it has not.</param>
/// <param name="Error">Why the last fetch has failed. Null if it has not.</param>
public sealed record MirroredPartitionInfo(
    int Partition,
    long? CopiedOffset,
    long? SourceOffset,
    long? LagRecords,
    double? LagSeconds,
    string? Stopped,
    string? Error
);

/// <summary>Makes mirrored topics writable. Repeat the request until its answer is done.</summary>
/// <param name="Topics">Null for all.</param>
/// <param name="Force">Does not ask the source, and does not wait for it.</param>
/// <param name="QuietSeconds">For how long the source's ends and its groups' offsets must stand still: 0 to 20.</param>
/// <param name="KeepPartialTransactions">A forced promotion keeps all committed transactions, also those that may not be whole.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record PromoteMirror(
    IReadOnlyList<string>? Topics = null,
    bool Force = false,
    int QuietSeconds = 2,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool KeepPartialTransactions = false
);

/// <param name="Done">True if all the topics are writable. In a dry run: if nothing is in the way.</param>
/// <param name="Topics">Those that the request is about.</param>
/// <param name="WaitingFor">What passes by itself, or once the source's clients have stopped. Empty if it is done.</param>
/// <param name="Warnings">What may be missing here. Only the answer to the request that begins the promotion has them.</param>
/// <param name="StaysBehind">The kinds of state that a cluster has, and that do not follow.</param>
public sealed record MirrorPromotion(
    bool DryRun,
    bool Done,
    IReadOnlyList<string> Topics,
    IReadOnlyList<MirrorFinding> WaitingFor,
    IReadOnlyList<MirrorFinding> Warnings,
    IReadOnlyList<MirrorFinding>? StaysBehind = null
);
