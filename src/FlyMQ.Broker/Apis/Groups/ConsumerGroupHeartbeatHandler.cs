using FlyMQ.Base.Text;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Coordination.Groups.Consumer;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using static FlyMQ.Coordination.Groups.Consumer.MemberHeartbeat;

namespace FlyMQ.Broker.Apis.Groups;

/// <summary>
/// Handles ConsumerGroupHeartbeat (KIP-848), with which a member joins, learns its partitions, gives them up and leaves.
/// Since version 1 the client chooses its member id (KIP-1082), and may subscribe to a regular expression.
/// </summary>
internal sealed class ConsumerGroupHeartbeatHandler(GroupCoordinator groups, IMetadataQuorum metadata)
    : IApiHandler<ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse>
{
    private const short ChoosesIdSince = 1;

    /// <summary>The names that are matched before other work gets the thread. The worst pattern takes some milliseconds for each.</summary>
    private const int MatchedTogether = 16;

    public RequiredAccess RequiredAccess { get; } =
        RequiredAccess.Of((AclOperation.Read, AclResourceType.Group), (AclOperation.Describe, AclResourceType.Topic));

    public async ValueTask<ConsumerGroupHeartbeatResponse> HandleAsync(
        ConsumerGroupHeartbeatRequest request,
        RequestContext context
    )
    {
        var beat = new MemberHeartbeat(request, context.ClientId ?? "", context.Client.Host)
        {
            Basis = new PatternBasis(groups.Topics.VersionOf(metadata.Image), context.AccessControl.Version),
            User = context.AccessControl.Version is null ? "" : RememberedUser.Of(context.Client).ToString(),
        };
        if (Refusal(beat, context) is { } refusal)
        {
            return refusal;
        }

        var look = beat.IsLeave ? default : await LookAsync(beat, context).ConfigureAwait(false);
        if (HasLostTopic(look, context))
        {
            return Refused(ErrorCode.TopicAuthorizationFailed);
        }

        if (look.Answer is { } answer)
        {
            return answer;
        }

        var matches = look.Pattern is { } pattern ? await MatchAsync(pattern, context).ConfigureAwait(false) : null;
        return await context
            .WaitAsync(RequestStage.FlushWait, DecideAsync(beat with { Matches = matches }, context))
            .ConfigureAwait(false);
    }

    // A client names its topics only when they change, or after an error.
    private static bool HasLostTopic(HeartbeatLook look, RequestContext context) =>
        context.AccessControl.Version is not null
        && look.Topics?.Exists(name => !context.IsAllowed(AclOperation.Describe, Resource.Topic(name))) == true;

    /// <summary>Finds the topics that a pattern matches and the client may describe.</summary>
    private async ValueTask<PatternMatches> MatchAsync(string text, RequestContext context)
    {
        var pattern = TextPattern.ForTopics(text);
        var (all, version) = TopicNames();
        List<string> topics = [];
        foreach (var names in all.Chunk(MatchedTogether))
        {
            await Task.Yield();
            context.Aborted.ThrowIfCancellationRequested();
            topics.AddRange(
                names.Where(name =>
                    pattern?.IsMatch(name) == true
                    && context.IsAllowedWithoutAudit(AclOperation.Describe, Resource.Topic(name))
                )
            );
        }

        topics.Sort(StringComparer.Ordinal);
        return new PatternMatches(text, topics, version);
    }

    // A copy, because a request that waits must not keep an image.
    private (string[] Names, long Version) TopicNames()
    {
        var image = metadata.Image;
        return ([.. image.Topics.Keys], image.Version);
    }

    private ConsumerGroupHeartbeatResponse? Refusal(MemberHeartbeat beat, RequestContext context)
    {
        var request = beat.Request;
        if (!context.IsAllowed(AclOperation.Read, Resource.Group(request.GroupId)))
        {
            return Refused(ErrorCode.GroupAuthorizationFailed);
        }

        if (
            request.SubscribedTopicNames?.Count(name => !context.IsAllowed(AclOperation.Describe, Resource.Topic(name)))
            > 0
        )
        {
            return Refused(ErrorCode.TopicAuthorizationFailed);
        }

        return beat.Refusal(context.Version >= ChoosesIdSince, groups.ConsumerOptions.Assignors)
            ?? (
                request.SubscribedTopicRegex is { } pattern && !beat.IsLeave && TextPattern.ForTopics(pattern) is null
                    ? Refused(
                        ErrorCode.InvalidRegularExpression,
                        $"SubscribedTopicRegex is no regular expression in RE2's syntax, is too complex, or has more than {TextPattern.MaxLength} characters."
                    )
                    : null
            );
    }

    private ValueTask<HeartbeatLook> LookAsync(MemberHeartbeat beat, RequestContext context) =>
        groups.ReadAsync(
            beat.Request.GroupId,
            (shard, now) => shard.LookAt(beat, now),
            static error => new HeartbeatLook(Refused(error)),
            context,
            isForAnswer: false,
            beat.Request.MemberId
        );

    // A member may leave without waiting for the answer. Any other request of a closed connection may be outdated.
    private ValueTask<ConsumerGroupHeartbeatResponse> DecideAsync(MemberHeartbeat beat, RequestContext context) =>
        groups.AskAsync(
            beat.Request.GroupId,
            (shard, effects, now) => shard.Heartbeat(beat, effects, now),
            static error => Refused(error),
            context,
            endsWithClient: !beat.IsLeave,
            isForAnswer: !beat.IsLeave,
            beat.Request.MemberId
        );
}
