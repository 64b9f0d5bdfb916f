using FlyMQ.Broker.Fetching;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Letters;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.ShareGroups.Sessions;
using FlyMQ.Storage;

namespace FlyMQ.ShareGroups;

/// <summary>Builds and connects this node's parts for share groups, and ends them. They start nothing until a member fetches.</summary>
public sealed class ShareServices : IDisposable
{
    private readonly ShareCoordinators _coordinators;
    private readonly DeadLetterWriter _letters;

    /// <param name="labelOf">Gives the name under which a group's traffic is counted.</param>
    public ShareServices(
        ShareParts parts,
        GroupCoordinator groups,
        FetchServices fetching,
        ITailMemory tails,
        Func<string, string?> labelOf
    )
    {
        Parts = parts;
        Fetching = fetching;
        LabelOf = labelOf;
        _coordinators = new ShareCoordinators(parts, groups);
        _letters = new DeadLetterWriter(parts, tails);
        Outcomes = new ShareOutcomes(labelOf);
        Shares = new LedShares(parts, new ShareJobs(parts, _coordinators, _letters), Outcomes);
        Sessions = new ShareSessions(Shares, parts.Options.MaxSessions, parts.Work.SessionPartitions);
        Acknowledgements = new Acknowledgements(fetching.Lookup, Shares);
        Leaders = new ShareLeaders(parts, Shares);
        groups.LettersAwaited = (group, partition) => Leaders.Remind(new ShareKey(group, partition));
        groups.BoundsAwaited = new ShareSurveys(Leaders, Shares, groups, parts.Events).Start;
        Answers = new MemoryBudget(parts.Work.ListingBytes);
    }

    public ShareParts Parts { get; }

    public FetchServices Fetching { get; }

    public Func<string, string?> LabelOf { get; }

    public LedShares Shares { get; }

    public ShareOutcomes Outcomes { get; }

    public ShareSessions Sessions { get; }

    public Acknowledgements Acknowledgements { get; }

    public ShareLeaders Leaders { get; }

    /// <summary>The memory of the records in answers that are not sent yet.</summary>
    public MemoryBudget Answers { get; }

    /// <summary>The error for all of a ShareFetch or ShareAcknowledge with these names, and its reason.</summary>
    public (ErrorCode Error, string? Message) RefusalOf(string? group, string? member, RequestContext context) =>
        string.IsNullOrEmpty(group) || group.Length > GroupIds.LongestNew
            ? (ErrorCode.InvalidRequest, $"A group id has 1 to {GroupIds.LongestNew} characters.")
        : !context.IsAllowed(AclOperation.Read, Resource.Group(group)) ? (ErrorCode.GroupAuthorizationFailed, null)
        : !ShareHeartbeat.IsMemberId(member)
            ? (ErrorCode.InvalidRequest, $"A member id has 1 to {ShareHeartbeat.LongestMemberId} characters.")
        : (ErrorCode.None, null);

    /// <summary>The partition, if another node is known to lead it.</summary>
    public PartitionImage? OtherLeaderOf(TopicIdPartition id) =>
        Parts.Metadata.Image.TopicOrNull(id.TopicId)?.PartitionOrNull(id.Partition) is { HasLeader: true } partition
        && partition.Leader != Parts.NodeId
            ? partition
            : null;

    /// <summary>Where a client finds a partition's leader (KIP-951). Null if this node knows no better one.</summary>
    public LeaderHint? HintFor(TopicIdPartition id, RequestContext context) =>
        OtherLeaderOf(id) is { } partition
        && Parts.Metadata.Image.BrokerOrNull(partition.Leader) is { } broker
        && broker.EndpointOf(context.Client.Listener) is { } endpoint
            ? new LeaderHint(partition.Leader, partition.LeaderEpoch.Value, endpoint.Host, endpoint.Port, broker.Rack)
            : null;

    /// <summary>May be called again.</summary>
    public void Dispose()
    {
        Shares.Stop();
        _coordinators.Dispose();
        _letters.Dispose();
        Leaders.Dispose();
    }
}

public sealed record LeaderHint(int NodeId, int Epoch, string Host, int Port, string? Rack);
