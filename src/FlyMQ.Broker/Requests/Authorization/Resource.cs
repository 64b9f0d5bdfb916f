using FlyMQ.Metadata.Acls;

namespace FlyMQ.Broker.Requests.Authorization;

/// <summary>Something that clients need a right to.</summary>
public readonly record struct Resource(AclResourceType Type, string Name)
{
    /// <summary>Kafka's name of the only cluster there is.</summary>
    public const string ClusterName = "kafka-cluster";

    public static readonly Resource Cluster = new(AclResourceType.Cluster, ClusterName);

    public static Resource Topic(string name) => new(AclResourceType.Topic, name);

    public static Resource Group(string id) => new(AclResourceType.Group, id);

    public static Resource TransactionalId(string id) => new(AclResourceType.TransactionalId, id);

    /// <summary>As the audit trail names it.</summary>
    public override string ToString() => $"{Type}:{Name}";
}
