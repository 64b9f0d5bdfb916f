using System.Collections.Immutable;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;

namespace FlyMQ.Mirroring.Control;

/// <summary>Makes the changes of one <see cref="Comparison"/>. The audit trail has them under the mirror's name.</summary>
/// <param name="findings">Takes what this cluster refuses.</param>
internal sealed class MirrorChanges(
    MirrorCluster cluster,
    MirrorImage mirror,
    Findings findings,
    CancellationToken cancellation
)
{
    private const int ItemsOfCommand = 200;

    private readonly AuditedChanges _changes = new(cluster.Node.Metadata, cluster.Node.Audit);
    private readonly AuditOrigin _origin = new(User: null, ClientIp: null, ClientId: $"flymq-mirror-{mirror.Name}");

    private ClusterImage Image => cluster.Node.Metadata.Image;

    /// <summary>True if this cluster has refused a change.</summary>
    public bool HasFailed { get; private set; }

    public async Task MakeAsync(Comparison comparison)
    {
        // The rules come first, so that those which deny are there when the records are.
        await CopyAclsAsync(comparison.Access.Acls);
        if (!comparison.Access.LacksAcls && !HasFailed)
        {
            await CreateAsync(comparison.Topics);
        }
        else if (comparison.Topics.New is [var (first, _), ..])
        {
            findings.Note("topics_wait", $"New topics, such as {first.Name}, wait until the access rules are copied.");
        }

        await GrowAsync(comparison.Topics.Grown);
        await ProposeEachAsync(
            comparison.Topics.Configured.Where(c =>
                Image.TopicOrNull(c.Resource.Name) is { Mirror.IsPromoting: false }
            ),
            changes => new AlterConfigs(Guid.NewGuid(), [.. changes]),
            change => ConfigAuditEvents.Altered(Image, change, _origin),
            change => change.Resource.Name
        );
        await CopyUsersAsync(comparison.Access.Users);
        await CopyQuotasAsync(comparison.Access);
    }

    public async Task StopRecreatedAsync(TopicChanges changes)
    {
        foreach (var topic in changes.Recreated)
        {
            await StopAsync(topic);
        }
    }

    public Task ConfigureGroupsAsync(List<ConfigChange> changes) =>
        ProposeEachAsync(
            changes,
            some => new AlterConfigs(Guid.NewGuid(), [.. some]),
            change => ConfigAuditEvents.Altered(Image, change, _origin),
            topicOf: _ => null,
            about: "the keys of a group"
        );

    private Task CopyAclsAsync(CopyMirroredAcls? command) =>
        command is null
            ? Task.CompletedTask
            : ProposeAsync(command, RuleEvents.Of(Image, command.Added, command.Removed, _origin), "the access rules");

    private async Task CopyUsersAsync(List<UserImage> users)
    {
        foreach (var some in users.Chunk(ItemsOfCommand))
        {
            var changes =
                from user in some
                let here = Image.UserOrNull(user.Name)
                where
                    here is null
                    || (here.CopiedFrom == mirror.SourceClusterId && !CopyMirroredUsers.HaveSameKeys(here, user))
                from mechanism in Enum.GetValues<ScramMechanism>()
                where (user.CredentialOrNull(mechanism) ?? here?.CredentialOrNull(mechanism)) is not null
                orderby user.CredentialOrNull(mechanism) is null
                select new ScramChange(user.Name, mechanism, user.CredentialOrNull(mechanism));
            var events = UserAuditEvents.Altered(Image, [.. changes], _origin);
            await ProposeAsync(new CopyMirroredUsers(Guid.NewGuid(), mirror.Id, [.. some]), events, "the users");
        }
    }

    private async Task CopyQuotasAsync(AccessComparison access)
    {
        if (!access.Remembers)
        {
            await ProposeEachAsync(
                access.Quotas,
                changes => new AlterClientQuotas(Guid.NewGuid(), [.. changes]),
                change => QuotaAuditEvents.Altered(Image, change, _origin),
                topicOf: _ => null
            );
            return;
        }

        foreach (var some in access.Quotas.Chunk(ItemsOfCommand))
        {
            var events = some.Select(quota => CopyMirroredQuotas.Following(Image, mirror, quota))
                .Where(quota => !quota.Values.IsEmpty)
                .Select(quota => QuotaAuditEvents.Altered(Image, quota, _origin));
            await ProposeAsync(new CopyMirroredQuotas(Guid.NewGuid(), mirror.Id, [.. some]), [.. events], "the quotas");
        }
    }

    private async Task ProposeAsync(MetadataCommand command, List<AuditEvent> events, string about)
    {
        var result = await _changes.ProposeAsync(command, events, cancellation);
        Check((result.Error, result.Message), about, topic: null);
    }

    private Task CreateAsync(TopicChanges changes)
    {
        List<NewMirroredTopic> topics = [];
        var keepsIds = MetadataVersions.Of(cluster.Node.Metadata.Image) >= MetadataVersions.MirroredShares;
        var added = 0;
        foreach (var (source, configs) in changes.New)
        {
            if (
                Place(source.Name, source.Partitions, cluster.Core.Settings.Topics.ReplicationFactor, added) is
                { } placed
            )
            {
                topics.Add(
                    new(new NewTopic(Guid.NewGuid(), source.Name, false, placed, configs), source.Id)
                    {
                        FormerIds = keepsIds ? [.. source.OriginIds] : [],
                    }
                );
                added += source.Partitions;
            }
        }

        var nowMs = cluster.Node.Time.GetUtcNow().ToUnixTimeMilliseconds();
        return ProposeEachAsync(
            topics,
            some => new CreateMirroredTopics(Guid.NewGuid(), mirror.Id, nowMs, [.. some]),
            topic => TopicAuditEvents.Created(topic.Topic, _origin),
            topic => topic.Topic.Name
        );
    }

    private Task GrowAsync(List<(TopicImage Topic, int Partitions)> wanted)
    {
        List<(string Name, NewPartitions Added)> topics = [];
        var added = 0;
        foreach (var (topic, partitions) in wanted)
        {
            var before = topic.Partitions.Length;
            if (Place(topic.Name, partitions - before, topic.Partitions[0].Target.Length, added) is { } placed)
            {
                topics.Add((topic.Name, new NewPartitions(topic.Id, before, placed)));
                added += placed.Length;
            }
        }

        return ProposeEachAsync(
            topics,
            some => new GrowMirroredTopics(Guid.NewGuid(), [.. some.Select(topic => topic.Added)]),
            topic =>
                TopicAuditEvents.Grown(
                    topic.Name,
                    topic.Added.ExpectedCount,
                    topic.Added.ExpectedCount + topic.Added.Assignments.Length,
                    _origin
                ),
            topic => topic.Name
        );
    }

    /// <param name="added">The partitions that this round has placed before.</param>
    private ImmutableArray<ImmutableArray<int>>? Place(string topic, int partitions, int replicas, int added)
    {
        if (cluster.Core.Local.RefusalOf(added + partitions, cluster.Node.Metadata.Limits) is { } refusal)
        {
            Check(refusal, topic, topic);
            return null;
        }

        var placed = ReplicaPlacement.Place(Image, Image.PartitionCount + added, partitions, replicas);
        if (placed is null)
        {
            Check((ErrorCode.NotEnoughReplicas, $"There are too few nodes for {replicas} replicas."), topic, topic);
        }

        return placed;
    }

    private async Task StopAsync(TopicImage topic)
    {
        var text = "The source has deleted the topic and created another of its name.";
        var news = new MirroredPartition { Stop = new MirrorStop(MirrorStopKind.TopicRecreated, text) };
        var reports = topic.Partitions.Select((p, i) => new MirrorReport(new(topic.Id, i), p.LeaderEpoch, news));
        var command = new ReportMirroredPartitions(Guid.NewGuid(), [.. reports]);
        Check((await cluster.Node.Metadata.ProposeAsync(command, cancellation)).OutcomeOf(0), topic.Name, topic.Name);
    }

    private async Task ProposeEachAsync<T>(
        IEnumerable<T> items,
        Func<T[], MetadataCommand> commandOf,
        Func<T, AuditEvent> eventOf,
        Func<T, string?> topicOf,
        string about = "a quota"
    )
    {
        foreach (var some in items.Chunk(ItemsOfCommand))
        {
            var result = await _changes.ProposeAsync(commandOf(some), [.. some.Select(eventOf)], cancellation);
            foreach (var (i, item) in some.Index())
            {
                Check(result.OutcomeOf(i), topicOf(item) ?? about, topicOf(item));
            }
        }
    }

    private void Check((ErrorCode Error, string? Message) outcome, string about, string? topic)
    {
        if (outcome.Error != ErrorCode.None)
        {
            HasFailed = true;
            findings.Problem(
                outcome.Error.IsRetriable() ? Findings.Busy : "cluster_refuses",
                $"This cluster cannot follow with {about}: {outcome.Message ?? outcome.Error.KafkaName()}",
                topic
            );
        }
    }
}
