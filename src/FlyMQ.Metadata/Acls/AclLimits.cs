namespace FlyMQ.Metadata.Acls;

/// <summary>The bounds on what clients can put into access rules. Every node holds all rules in memory, and decides by them.</summary>
public static class AclLimits
{
    /// <summary>The most memory that all rules take together: some 80,000 ordinary ones. A broker with little memory proposes rules under a lower bound.</summary>
    public const long Bytes = 32L << 20;

    /// <summary>The longest name, principal or host in a rule, in bytes. A response can carry no longer one.</summary>
    public const int TextBytes = short.MaxValue;

    /// <summary>The most rules that one request creates or deletes, as in Kafka.</summary>
    public const int RulesOfRequest = 10_000;

    /// <summary>The most filters of one request that deletes rules.</summary>
    public const int FiltersOfRequest = 1000;
}
