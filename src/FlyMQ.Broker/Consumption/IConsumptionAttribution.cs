using FlyMQ.Broker.Requests;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Broker.Consumption;

/// <summary>Tells whose a fetch is. A fetch does not say for which group it reads, so this is a conclusion, and none is drawn where there could be two.</summary>
public interface IConsumptionAttribution
{
    /// <param name="topic">By name.</param>
    /// <param name="partition">That is fetched from.</param>
    /// <param name="clientId">As the fetch said it.</param>
    /// <param name="clientHost">With a slash before the address.</param>
    /// <param name="client">The fetch's connection.</param>
    FetchOwner Of(string topic, int partition, string? clientId, string clientHost, FetchingClient client);

    /// <summary>A fetch arrived, with records to read or without. The first one of a member says where its group begins. If it could be of several groups, it counts for each.</summary>
    /// <returns>The trail of the group whose fetch it is; null if that is not sure.</returns>
    FetchTrail? Fetches(string topic, TopicIdPartition id, string? clientId, string clientHost, FetchingClient client, Offset from);
}

/// <param name="Group">
/// Under which name the one group is counted that has given the partition to a member of that client id and host; null when there is none, or more than one.
/// </param>
/// <param name="Reason">Why there is none.</param>
public readonly record struct FetchOwner(string? Group, UnattributedReason Reason)
{
    public static FetchOwner To(string group) => new(group, default);

    public static FetchOwner Nobody(UnattributedReason reason) => new(null, reason);
}
