using System.Collections.Immutable;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Groups;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Mirroring.Source;
using FlyMQ.Partitions;
using FlyMQ.Security.Acls;

namespace FlyMQ.Admin.Mirrors;

/// <summary>Finds out what a new mirror would copy, and what is in its way. It changes nothing.</summary>
/// <param name="source">It has been refreshed, with the rights.</param>
internal sealed class MirrorPlanner(AdminCall call, SourceCluster source, MirrorImage mirror)
{
    private readonly Findings _findings = new();
    private bool _mayDescribeCluster = true;

    /// <summary>What the source has taken over from this cluster, once the plan is made. See <see cref="Handover"/>.</summary>
    public ImmutableArray<long> HandedOver { get; private set; } = [];

    /// <param name="triesSchemas">Whether the source is asked for its schemas.</param>
    public async Task<MirrorPlan> PlanAsync(bool triesSchemas)
    {
        var aborted = call.Aborted;
        if (MetadataVersions.Of(call.Image) >= MetadataVersions.MirroredAccess)
        {
            HandedOver = await source.HandoverAsync(call.Image.ClusterIdText, aborted);
        }

        var image = WithMirror(call.Image);
        var comparison = await Comparison.OfAsync(
            source,
            image.Mirrors[mirror.Name],
            image,
            call.Cluster.Mirrors,
            _findings,
            aborted
        );
        NoteHandover(comparison.Access, image);
        var names = comparison.Topics.New.Select(topic => topic.Source.Name).ToHashSet();
        var records = await RecordsAsync(names);
        var sizes = await OptionalAsync(() => source.SizesAsync(names, aborted), "The bytes are not known.");
        var groups = await source.GroupsAsync(mirror.Settings.GroupPattern, names.Contains, _findings, aborted);
        var users = await OptionalAsync(() => source.UsersAsync(aborted), "The list of users may lack some.");
        List<PlannedTopic> topics =
        [
            .. comparison.Topics.New.Select(topic => new PlannedTopic(
                topic.Source.Name,
                topic.Source.Partitions,
                records[topic.Source.Name].Sum(),
                sizes?.GetValueOrDefault(topic.Source.Name),
                topic.Configs
            )),
        ];
        var bytes = sizes is null ? null : topics.Sum(topic => topic.Bytes);
        await source.CheckVersionsAsync(_findings, aborted);
        PatternHints.Add(mirror.Settings, _findings);
        CheckTopics(topics);
        CheckGroups(topics, groups);
        await CheckCapacityAsync(topics, bytes);
        NoteDifferences(topics, groups);
        var schemas = triesSchemas ? await SchemaPlanner.PlanAsync(call, mirror, _findings) : null;
        if (schemas is null && source.Topics.ContainsKey("_schemas"))
        {
            _findings.Note("schemas", "The source seems to have a schema registry. Name it with --schemas-from.");
        }

        return new MirrorPlan(
            call.DryRun,
            mirror.Name,
            mirror.SourceClusterId,
            topics,
            bytes,
            [.. groups.Select(group => group.Id)],
            comparison.Access.SourceAcls.Count,
            comparison.Access.Quotas.Count,
            [
                .. AccessRules
                    .MissingUsers(users ?? [], comparison.Access.SourceAcls, image)
                    .Except(comparison.Access.Users.Select(user => user.Name)),
            ],
            _findings.Problems,
            _findings.Notes,
            schemas,
            ClusterStates.StayingBehind(mirror.Settings with { CopiesSchemas = schemas is not null })
        );
    }

    private ClusterImage WithMirror(ClusterImage image)
    {
        var edit = new ImageEdit(image);
        Handover.Begin(edit, mirror, HandedOver);
        return edit.Image;
    }

    private void NoteHandover(AccessComparison access, ClusterImage image)
    {
        if (HandedOver.IsEmpty)
        {
            return;
        }

        var revoked = access.Acls?.Removed.Except(access.SourceAcls).Count() ?? 0;
        var changed = access
            .Users.Where(user => image.UserOrNull(user.Name) is { } here && !CopyMirroredUsers.HaveSameKeys(here, user))
            .ToLookup(user => user.Credentials.IsEmpty);
        _findings.Note(
            "failing_back",
            "The source was promoted in this cluster's place. "
                + (
                    mirror.Settings is { CopiesAcls: true, CopiesUsers: true }
                        ? $"What it has changed since follows: revoked rules ({revoked}), new passwords ({changed[false].Count()}), deleted users ({changed[true].Count()})."
                        : "Its revoked rules and new passwords follow only with --acls and --users."
                )
        );
    }

    private async Task<ILookup<string, long>> RecordsAsync(HashSet<string> topics)
    {
        Dictionary<(string Topic, int), long> starts = [],
            ends = [];
        await _findings.TryAsync(async () =>
        {
            starts = await source.OffsetsAsync(topics, ListOffsetsTimestamp.Earliest, call.Aborted);
            ends = await source.OffsetsAsync(topics, ListOffsetsTimestamp.Latest, call.Aborted);
        });
        return ends.ToLookup(end => end.Key.Topic, end => end.Value - starts.GetValueOrDefault(end.Key));
    }

    /// <summary>Asks for what only the plan needs.</summary>
    private async Task<T?> OptionalAsync<T>(Func<Task<T>> ask, string consequence)
        where T : class
    {
        try
        {
            return await ask();
        }
        catch (Exception error) when (Findings.IsOfSource(error))
        {
            var isRight = error is RefusedException { Refusal: Refusal.Authorization };
            var advice = isRight ? "The mirror's user lacks Describe on the cluster." : error.Message;
            _mayDescribeCluster &= !isRight;
            _findings.Note("plan_incomplete", $"{consequence} {advice}");
            return null;
        }
    }

    private void CheckTopics(List<PlannedTopic> topics)
    {
        if (topics.Count == 0 && _findings.Problems.All(problem => problem.Topic is null))
        {
            var visible = source.Topics.Values.Count(topic => !topic.IsInternal);
            _findings.Problem(
                "no_topics",
                visible == 0
                    ? "The source shows the mirror's user no topic. It needs Read and DescribeConfigs on the topics."
                    : $"No topic matches {mirror.Settings.TopicPattern} among the {visible} that the mirror's user may describe."
            );
        }

        foreach (var name in topics.Select(topic => topic.Name))
        {
            if (
                source.Topics[name].TopicAuthorizedOperations is not int.MinValue and var bits
                && !new OperationSet(bits).Contains(AclOperation.Read)
            )
            {
                _findings.Problem(Findings.MissingRight, $"The mirror's user needs Read on the topic {name}.", name);
            }
        }
    }

    // Without Describe on the cluster the source hides groups instead of refusing them, and their offsets would be lost.
    private void CheckGroups(List<PlannedTopic> topics, List<SourceGroup> groups)
    {
        if (topics.Count > 0 && groups.Count == 0 && mirror.Settings.GroupPattern is not null && !_mayDescribeCluster)
        {
            _findings.Problem(
                Findings.MissingRight,
                "The source shows the mirror's user no group of these topics. It needs Describe on the groups. "
                    + "If no offsets have to follow, give an empty pattern of groups."
            );
        }
    }

    private async Task CheckCapacityAsync(List<PlannedTopic> topics, long? bytes)
    {
        var partitions = topics.Sum(topic => topic.Partitions);
        if (call.Cluster.Backend.Local.RefusalOf(partitions, call.Node.Metadata.Limits) is var (_, refusal))
        {
            _findings.Problem("cluster_refuses", refusal);
        }

        var (reports, missing) = await call.ReportsAsync(new ReportRequest(ReportKind.Status));
        var needed = bytes * call.Settings.Topics.ReplicationFactor;
        var free = reports.Sum(report => Math.Max(0, report.Status!.Disk.FreeBytes - report.Status.MinFreeBytes));
        if (missing.Count == 0 && needed > free)
        {
            _findings.Problem("disk_too_small", $"All replicas need {needed} bytes, and the nodes have {free} free.");
        }
    }

    private void NoteDifferences(List<PlannedTopic> topics, List<SourceGroup> groups)
    {
        var replicas = call.Settings.Topics.ReplicationFactor;
        var others = topics.FindAll(topic => source.Topics[topic.Name].Partitions[0].ReplicaNodes.Count != replicas);
        if (others is [var first, ..])
        {
            _findings.Note(
                "replication_differs",
                $"Topics get this cluster's replication factor, {replicas}. The source has another for {others.Count} of them, such as {first.Name}."
            );
        }

        var keys = topics.SelectMany(topic => topic.Configs.Keys).Distinct().Order(StringComparer.Ordinal);
        foreach (var key in keys.Where(key => TopicConfigs.Table[key] is { NoEffect: true } or { NoEffectYet: true }))
        {
            _findings.Note("config_without_effect", $"{key} is copied, and has no effect in FlyMQ.");
        }

        OffsetCopy.Compare(groups, call.Cluster.Mirrors, name => topics.Exists(topic => topic.Name == name), _findings);

        _findings.Note(
            "visibility",
            "The source hides the topics and groups that the mirror's user may not describe, so check these lists."
        );
    }
}
