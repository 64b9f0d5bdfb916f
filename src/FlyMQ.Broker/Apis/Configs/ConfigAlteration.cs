using System.Collections.Immutable;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Tiering;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Protocol;
using FlyMQ.Replication.Local;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Apis.Configs;

/// <summary>The part that both ways of altering configurations share: judge each resource against its table, propose what is left, wait until it holds here.</summary>
internal sealed class ConfigAlteration(IMetadataQuorum metadata, AuditedChanges audited, ILocalPartitions local, ConfigResolver configs, LoggerConfigs logLevels, ILoggerFactory loggers, Func<Guid> newId)
{
    private readonly ConfigEvents _events = new(loggers.CreateLogger("FlyMQ.Configs"));

    /// <summary>This node's settings name a bucket, so topics can be tiered.</summary>
    public bool HasBucket { get; init; }

    /// <summary>Null in a broker that tiers nothing.</summary>
    public BackupsBeforeDeletion? Backups { get; init; }

    public static RequiredAccess RequiredAccess { get; } = RequiredAccess.Of(
        (AclOperation.AlterConfigs, AclResourceType.Topic), (AclOperation.AlterConfigs, AclResourceType.Group), (AclOperation.AlterConfigs, AclResourceType.Cluster),
        (AclOperation.Write, AclResourceType.Topic));

    /// <returns>One error per change, in order.</returns>
    public async ValueTask<IReadOnlyList<(ErrorCode Error, string? Message)>> AlterAsync(IReadOnlyList<ConfigChange> asked, bool validateOnly, RequestContext context)
    {
        var outcomes = new (ErrorCode Error, string? Message)[asked.Count];
        var (ofLoggers, wanted, unchanged, recording) = Plan(asked, validateOnly, outcomes, context);
        var recorded = await recording.ConfigureAwait(false);
        unchanged.ForEach(index => outcomes[index] = (recorded.Error, recorded.Message));
        foreach (var (index, change) in ofLoggers)
        {
            outcomes[index] = await AlterLevelsAsync(change, validateOnly, context).ConfigureAwait(false);
        }

        if (Backups is not null && SwitchedOff(wanted) is { Count: > 0 } switchedOff)
        {
            foreach (var (topicId, refusal) in await Backups.OfTopicsAsync([.. switchedOff.Keys], closes: false, timeoutMs: 0, context.Aborted).ConfigureAwait(false))
            {
                outcomes[switchedOff[topicId]] = (ErrorCode.KafkaStorageError, refusal);
            }

            wanted.RemoveAll(a => outcomes[a.Index].Error != ErrorCode.None);
        }

        if (wanted.Count == 0)
        {
            return outcomes;
        }

        var result = await ProposeAsync([.. wanted.Select(a => a.Change)], context).ConfigureAwait(false);
        for (var i = 0; i < wanted.Count; i++)
        {
            outcomes[wanted[i].Index] = result.OutcomeOf(i);
        }

        foreach (var made in wanted.Where(a => outcomes[a.Index].Error == ErrorCode.None))
        {
            WarnOfNoEffect(made.Change);
        }

        await local.WaitForAsync(metadata.Image.Version, context.Aborted).ConfigureAwait(false);
        return outcomes;
    }

    /// <summary>The topics that give up their records in the bucket and still allow uploads, each with its place in the request.</summary>
    private Dictionary<Guid, int> SwitchedOff(List<Accepted> wanted)
    {
        var image = metadata.Image;
        return (from accepted in wanted
                where accepted.Change.Resource.Type == ConfigResourceType.Topic
                let topic = image.TopicOrNull(accepted.Change.Resource.Name)
                where topic is not null && TieringConfigs.IsOn(topic.Configs)
                let after = accepted.Change.ApplyTo(topic.Configs)
                where !TieringConfigs.IsOn(after) && !TieringConfigs.IsCopyDisabled(after)
                select (topic.Id, accepted.Index)).ToDictionary();
    }

    // An event has the old and the new value, so it can be a thousand times larger than its part of the request. Only the audit trail counts that memory.
    // So events are made at the moment when the trail gets them, and a handler that waits keeps none.
    private ValueTask<CommandResult> ProposeAsync(ImmutableArray<ConfigChange> changes, RequestContext context)
    {
        var image = metadata.Image;
        return audited.ProposeAsync(new AlterConfigs(newId(), changes), [.. changes.Select(change => ConfigAuditEvents.Altered(image, change, context.Origin))], context.Aborted);
    }

    /// <summary>Judges all changes against one image, and sorts the valid ones by what has to be done. The others get their errors. Begins to record those that change nothing.</summary>
    private (List<Accepted> OfLoggers, List<Accepted> Wanted, List<int> Unchanged, Task<CommandResult> Recording) Plan(
        IReadOnlyList<ConfigChange> asked, bool validateOnly, (ErrorCode Error, string? Message)[] outcomes, RequestContext context)
    {
        var (mayChange, image) = (metadata.HasPendingCommands, metadata.Image);
        var twice = asked.GroupBy(c => c.Resource).Where(g => g.Count() > 1).Select(g => g.Key).ToHashSet();
        var (ofLoggers, wanted, unchanged) = (new List<Accepted>(), new List<Accepted>(), new List<Accepted>());
        var subscriptions = image.Subscriptions;
        for (var i = 0; i < asked.Count; i++)
        {
            var change = Canonical(asked[i], image);
            outcomes[i] = twice.Contains(change.Resource) ? (ErrorCode.InvalidRequest, "The resource is named twice in one request.")
                : ConfigResources.Refusal(context, AclOperation.AlterConfigs, change.Resource) is { } refusal ? refusal
                : Judge(image, change, ref subscriptions);
            if (outcomes[i].Error == ErrorCode.None && DeadLetterRights.Refusal(change, image, configs, context) is { } denial)
            {
                outcomes[i] = denial;
            }

            if (outcomes[i].Error != ErrorCode.None)
            {
                continue;
            }

            change = MirroredGroupKeys.Keeping(DeadLetterRights.WithUser(change, image, configs, context.Client), image);
            if (change.Resource.Type == ConfigResourceType.BrokerLogger)
            {
                ofLoggers.Add(new Accepted(i, change));
            }
            else if (!validateOnly)
            {
                (mayChange || ChangesAnything(image, change) ? wanted : unchanged).Add(new Accepted(i, change));
            }
        }

        var recording = audited.RecordUnchangedAsync([.. unchanged.Select(a => ConfigAuditEvents.Altered(image, a.Change, context.Origin))], context.Aborted);
        return (ofLoggers, wanted, [.. unchanged.Select(a => a.Index)], recording.AsTask());
    }

    private async ValueTask<(ErrorCode Error, string? Message)> AlterLevelsAsync(ConfigChange change, bool validateOnly, RequestContext context)
    {
        var verdict = logLevels.Judge(change);
        if (validateOnly || verdict.Error != ErrorCode.None)
        {
            return verdict;
        }

        var happened = ConfigAuditEvents.Altered(change.Resource, logLevels.Differences(change), context.Origin);
        var result = await audited.MakeHereAsync(happened, () => logLevels.Apply(change), context.Aborted).ConfigureAwait(false);
        return (result.Error, result.Message);
    }

    // Tools delete keys of other versions to be sure that they are gone. Such entries change nothing, and a request may have a million, so neither the metadata log nor the audit trail gets them.
    private ConfigChange Canonical(ConfigChange change, ClusterImage image) => ConfigTable.Of(change.Resource.Type) is { } table
        ? change with
        {
            Entries =
            [
                .. change.Entries
                    .Where(e => e.Operation != ConfigOperation.Delete || table.Find(e.Key) is not null || (e.Key is not (ShareConfigs.DeadLetterUser or MirroredGroupKeys.Key) && image.ConfigsOf(change.Resource).ContainsKey(e.Key)))
                    .Select(e => e switch
                    {
                        { Operation: ConfigOperation.Set, Value: { } value } => e with { Value = table.Canonical(e.Key, value) },
                        // Kafka starts from the key's built-in default. So in a cluster of compacted topics, appending "compact" would turn deletion on.
                        { Operation: ConfigOperation.Append or ConfigOperation.Subtract } when table.Find(e.Key) is { Type: ConfigType.List } key =>
                            e with { ListDefault = configs.Inherited(image, change.Resource, key) },
                        _ => e,
                    }),
            ],
        }
        : change;

    /// <param name="subscriptions">The sizes of all client-metrics subscriptions together, with the changes judged so far.</param>
    private (ErrorCode Error, string? Message) Judge(ClusterImage image, ConfigChange change, ref SubscriptionSizes subscriptions)
    {
        var resource = change.Resource;
        var (error, message) = ConfigResources.Check(image, configs.NodeId, (sbyte)resource.Type, resource.Name);
        // Kafka judges the entries first, and says only then that their topic is unknown.
        if (error is not (ErrorCode.None or ErrorCode.UnknownTopicOrPartition))
        {
            return (error, message);
        }

        if (change.Entries.GroupBy(e => e.Key, StringComparer.Ordinal).FirstOrDefault(g => g.Count() > 1) is { } twice)
        {
            return (ErrorCode.InvalidRequest, $"The key {twice.Key} is named twice for one resource.");
        }

        if (resource.Type == ConfigResourceType.BrokerLogger)
        {
            return (ErrorCode.None, null);
        }

        var table = ConfigTable.Of(resource.Type)!;
        foreach (var entry in change.Entries.Where(e => e.Operation != ConfigOperation.Delete))
        {
            if (table.Find(entry.Key) is not { } key)
            {
                return (ErrorCode.InvalidConfig, $"Unknown {table.Kind} config name: {entry.Key}");
            }

            if (resource.Type == ConfigResourceType.Broker && key.ReadOnly)
            {
                return (ErrorCode.InvalidRequest, $"Cannot update these configs dynamically: {entry.Key}");
            }

            if (entry.Operation is ConfigOperation.Append or ConfigOperation.Subtract && key.Type != ConfigType.List)
            {
                return (ErrorCode.InvalidConfig, $"Can't {entry.Operation.ToString().ToUpperInvariant()} to key {entry.Key} because its type is not LIST.");
            }

            if (entry.Operation is < ConfigOperation.Set or > ConfigOperation.Subtract)
            {
                return (ErrorCode.InvalidRequest, $"Unknown operation {(sbyte)entry.Operation} for key {entry.Key}.");
            }

            if (entry.Value is null)
            {
                return (ErrorCode.InvalidRequest, $"Null value not supported for : {entry.Key}");
            }

            // As in Kafka, where the list would get an empty element.
            if (entry is { Operation: ConfigOperation.Append, ListDefault.Length: > 0 } && ConfigValues.List(entry.Value).Count == 0)
            {
                return (ErrorCode.InvalidConfig, $"Can't APPEND an empty value to key {entry.Key}.");
            }
        }

        var after = change.ApplyTo(image.ConfigsOf(resource));
        if (metadata.Limits.RefusalOfConfigs(image, resource, after) is { } refusal)
        {
            return refusal;
        }

        // The state machine enforces this bound. It is checked here too, because patterns are costly to parse, and a request may only ask whether they would do.
        var then = subscriptions.With(resource, image.ConfigsOf(resource), after);
        if (metadata.Limits.RefusalOfSubscriptions(subscriptions, then) is { } tooMany)
        {
            return tooMany;
        }

        // The change may still be refused, so room that it frees does not count. Room that it takes counts even then, which bounds the parsing for one request.
        subscriptions = subscriptions.Max(then);
        var changed = change.Entries.Select(e => e.Key).ToHashSet(StringComparer.Ordinal);
        var problem = table.Problem(after.Where(kv => changed.Contains(kv.Key)))
            ?? ShareConfigs.Lacking(image, after.Where(kv => changed.Contains(kv.Key)))
            ?? (resource.Type == ConfigResourceType.Broker ? TieringConfigs.ProblemOfBackup(image, resource, after, HasBucket) : null)
            ?? GroupConfigs.LimitProblem(resource.Type, after, changed, key => configs.BrokerInt(image, key))
            ?? (resource.Type == ConfigResourceType.Topic && image.TopicOrNull(resource.Name) is { } topic
                ? InternalTopics.Problem(resource.Name, after, image.ConfigsOf(resource), topic.Partitions[0].Target.Length)
                    ?? MirroredConfigs.Problem(topic, after)
                    ?? TieringConfigs.Problem(configs, image, topic with { Configs = after }, topic.Configs, HasBucket)
                : null);
        return problem is null ? (error, message) : (WrongValue(resource.Type), problem);
    }

    // A change that changes nothing needs no entry in the metadata log.
    private static bool ChangesAnything(ClusterImage image, ConfigChange change)
    {
        var before = image.ConfigsOf(change.Resource);
        return !change.ApplyTo(before).SequenceEqual(before);
    }

    // Kafka's choice, which its clients show as different exceptions.
    private static ErrorCode WrongValue(ConfigResourceType type) => type == ConfigResourceType.Broker ? ErrorCode.InvalidRequest : ErrorCode.InvalidConfig;

    private void WarnOfNoEffect(ConfigChange change)
    {
        foreach (var entry in change.Entries)
        {
            if (entry.Operation != ConfigOperation.Delete && ConfigTable.Of(change.Resource.Type)?.Find(entry.Key) is { NoEffectYet: true } or { NoEffect: true })
            {
                _events.NoEffect(entry.Key, change.Resource.Type.ToString(), change.Resource.Name);
            }
        }
    }

    /// <summary>A valid change, with its place in the request.</summary>
    private readonly record struct Accepted(int Index, ConfigChange Change);
}
