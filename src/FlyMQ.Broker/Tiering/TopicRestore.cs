using System.Collections.Immutable;
using FlyMQ.Base.Clocks;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Backups;
using FlyMQ.Tiering.Holding;
using FlyMQ.Tiering.Restoring;

namespace FlyMQ.Broker.Tiering;

/// <summary>One request to make a new topic of what the bucket has of another.</summary>
/// <param name="Name">A topic of the source cluster, or else the last one of that name in its trash.</param>
/// <param name="From">The address of another cluster in the bucket; null for this cluster.</param>
public sealed record TopicRestore(string Name, string NewName, string? From, bool IsDryRun)
{
    /// <summary>Takes the deleted topic even if a tiered one has its name now.</summary>
    public bool PrefersDeleted { get; init; }

    /// <summary>Tells topics of one name apart.</summary>
    public Guid? TopicId { get; init; }

    public RestoreWish Wish { get; init; } = new();

    /// <summary>Restores the topic, and records that in the audit trail. The caller has checked the right.</summary>
    /// <param name="tiers">Null while the cluster tiers no topic.</param>
    /// <exception cref="RestoreException"/>
    /// <exception cref="ObjectStoreException"/>
    public async Task<RestoredTopic> RunAsync(
        IMetadataQuorum metadata,
        TierSettings settings,
        NodeTiers? tiers,
        IAuditTrail audit,
        AuditOrigin by,
        CancellationToken cancellation
    )
    {
        RequireNewTopic(metadata.Image);
        var hasHistory = MetadataVersions.Of(metadata.Image) >= MetadataVersions.Backups;
        var notes =
            hasHistory && From is null && tiers is not null
                ? await BackUpAsync(tiers, cancellation).ConfigureAwait(false)
                : [];
        using var origin = await RestoreOrigin.OpenAsync(metadata, settings, From, cancellation).ConfigureAwait(false);
        var (history, latest) = (origin.History, origin.Latest);
        var chosen = Wish.AtMs is { } atMs
            ? await history
                .AtAsync(atMs, image => FindOrNull(image, latest.Image) is { } found ? [found] : [])
                .ConfigureAwait(false)
            : latest;
        var source = Find(chosen, latest, notes);
        var (configs, rules, knowsInherited) = SettingsOf(
            origin.IsOwn && Wish.AtMs is null ? null : chosen.Image,
            source,
            metadata.Image,
            settings
        );
        var topic = Place(metadata.Image, source) with { Configs = configs };

        var plan = new RestorePlan(history, chosen, latest, [source]);
        await plan.MakeAsync(Wish with { TakesAllRecords = Wish.TakesAllRecords || !hasHistory }, groupsTopic: null)
            .ConfigureAwait(false);
        List<RestorePoint> points = [.. (await plan.DescribeAsync(_ => rules).ConfigureAwait(false))[source.Name]];
        var held = HeldRecordsOf(points, rules, metadata.Image);
        if (plan.WritesObjects && tiers?.Stoppage is { } stoppage)
        {
            throw Bad($"This restore has to write to the bucket. {stoppage}");
        }

        var version = metadata.Image.Version;
        var planned = IsDryRun
            ? source
            : (
                await plan.WriteAsync(origin.Own, () => new(version, Guid.NewGuid()), settings.Options)
                    .ConfigureAwait(false)
            )[0];
        // A pointer that is looked up later is the best one, unless it could bring a part of a transaction.
        var isLookedUp =
            origin.IsOwn
            && Wish.AtMs is null
            && plan.Consistent is null
            && planned.Pointers.SequenceEqual(source.Pointers);
        var command = new RestoreTopic(
            Guid.NewGuid(),
            topic,
            new(origin.IsOwn ? TierSource.Here : history.Bucket.Keys.Root, source.Id)
        )
        {
            Foreign = isLookedUp ? null : planned,
            ForeignVersion = origin.IsOwn ? 0 : latest.Image.Version,
            ReliesOn =
                isLookedUp ? 0
                : origin.IsOwn ? plan.OldestVersion
                : plan.WritesObjects ? version
                : 0,
        };
        var address = settings.Address.Of(history.Bucket.Keys.Root);
        var result = IsDryRun
            ? MetadataStateMachine.Apply(metadata.Image, command with { Limits = metadata.Limits }).Result
            : await new AuditedChanges(metadata, audit)
                .ProposeAsync(command, [TopicAuditEvents.Restored(topic, source, address, by)], cancellation)
                .ConfigureAwait(false);
        return result.OutcomeOf(0) is (not ErrorCode.None and var error, var message)
            ? throw new RestoreException(error, message ?? "")
            : new RestoredTopic(
                address,
                chosen.Image.Tiers?.Trash.Find(source.Id)?.DeletedAtMs,
                topic.Assignments[0].Length,
                points
            )
            {
                HeldRecords = held,
                KnowsInherited = knowsInherited,
                AtMs = Wish.AtMs is null ? null : chosen.WrittenAtMs,
                Notes = [.. notes.Concat(history.Notes).Distinct()],
            };
    }

    private static RestoreException Bad(string message) => new(ErrorCode.InvalidRequest, message);

    /// <param name="catalog">Null if the source is a topic of this image.</param>
    private static (ImmutableSortedDictionary<string, string>, HeldRules, bool KnowsInherited) SettingsOf(
        ClusterImage? catalog,
        TopicImage source,
        ClusterImage image,
        TierSettings settings
    )
    {
        var configs = InheritedConfigs.ForRestore(catalog ?? image, source, settings.Configs, image);
        var nowMs = TimeOfDay.Of(settings.Time).LatestMs;
        var rules = HeldRules.Of(settings.Configs, image, source with { Configs = configs }, nowMs);
        return (configs, rules, InheritedConfigs.KeptFor(catalog ?? image, source.Id) is not null);
    }

    /// <returns>Null if the new topic's retention is not held.</returns>
    private static long? HeldRecordsOf(IEnumerable<RestorePoint> points, HeldRules rules, ClusterImage image)
    {
        var records = points.Sum(point => point.HeldRecords);
        var what = $"Retention would take {records} of the restored records at once. Holding it back";
        if (MetadataVersions.Lacking(image, MetadataVersions.Backups, what) is { } lacking)
        {
            return records > 0 ? throw Bad(lacking) : null;
        }

        return rules.KeepAll || points.All(point => point.Start >= point.End) ? null : records;
    }

    private void RequireNewTopic(ClusterImage image)
    {
        var problem = (
            Wish.AtMs is null ? null : MetadataVersions.Lacking(image, MetadataVersions.Backups, "A restore to a time")
        )
            ?? TopicNames.Problem(NewName)
            ?? InternalTopics.ProblemOfName(NewName)
            ?? (NewName == TopicNames.ConsumerOffsets ? $"Topic '{NewName}' is one of the brokers' own." : null);
        if (problem is not null)
        {
            throw Bad(problem);
        }

        if (image.TopicOrNull(NewName) is not null)
        {
            throw new RestoreException(
                ErrorCode.TopicAlreadyExists,
                $"The topic {NewName} exists. Restore under another name (--as)."
            );
        }
    }

    /// <summary>A topic that still exists may have records of the wanted time only on its disks.</summary>
    /// <returns>Notes on those that stay there.</returns>
    private async Task<List<string>> BackUpAsync(NodeTiers tiers, CancellationToken cancellation)
    {
        var partitions = Backup.PartitionsOf([PrefersDeleted ? null : tiers.Parts.Image().TopicOrNull(Name)]);
        if (partitions.Count == 0)
        {
            return [];
        }

        var problems = await new Backup(tiers)
            .RunAsync(partitions, tiers.Parts.Options.DeletionWaitMs, cancellation)
            .ConfigureAwait(false);
        return
        [
            .. problems.Values.Select(problem => $"The newest records of {Name} may be missing. {problem.Sentence}"),
        ];
    }

    // Clients create a deleted topic again within moments, so the trash comes before a topic that is not tiered.
    private TopicImage? FindOrNull(ClusterImage source, ClusterImage latest)
    {
        TopicImage[] live =
            source.TopicOrNull(Name) is { Pointers.IsEmpty: false } tiered
            && !(PrefersDeleted && latest.TopicOrNull(tiered.Id) is not null)
                ? [tiered]
                : [];
        var deleted = (source.Tiers?.Trash.Topics ?? [])
            .Select(entry => entry.Topic)
            .Where(topic => topic.Name == Name);
        return deleted.Concat(live).LastOrDefault(topic => (TopicId ?? topic.Id) == topic.Id);
    }

    private TopicImage Find(LoadedCatalog chosen, LoadedCatalog latest, List<string> notes)
    {
        var when = Wish.AtMs is null ? "" : $" at {CatalogHistory.TextOf(chosen.WrittenAtMs)}";
        var earlier = Wish.AtMs is null ? " --at TIME restores an earlier state." : "";
        var which =
            $"{(PrefersDeleted ? "deleted " : "")}topic {Name}{(TopicId is { } id ? $" with the id {KafkaUuid.ToText(id)}" : "")}";
        var source = FindOrNull(chosen.Image, latest.Image);
        // A topic that lived between two catalogs is in none of them but for the trash.
        var others = (
            from entry in latest.Image.Tiers?.Trash.Topics ?? []
            where TopicId is null && entry.Topic.Name == Name && entry.Topic.Id != source?.Id
            select $"Another topic {Name} was deleted at {CatalogHistory.TextOf(entry.DeletedAtMs)}. "
                + $"--id={KafkaUuid.ToText(entry.Topic.Id)} restores that one."
        ).ToList();
        earlier += source is null && others is [.., var last] ? $" {last}" : "";
        source = source
            ?? throw (
                chosen.Image.TopicOrNull(Name) is { Pointers.IsEmpty: true }
                    ? Bad($"The topic {Name} is not tiered{when}, so the bucket has none of its records.{earlier}")
                    : new RestoreException(
                        ErrorCode.UnknownTopicOrPartition,
                        $"The source has no {which}{when}. Only tiered topics go to the trash, for tiering.trash_hours.{earlier}"
                    )
            );
        if (latest.HasGivenUp(source.Id))
        {
            throw new RestoreException(
                ErrorCode.UnknownTopicOrPartition,
                $"The topic {Name}{when} was deleted, and has left the trash."
            );
        }

        notes.AddRange(others);
        if (Wish.AtMs is null && source.Pointers.Any(pointer => pointer is { HasRecords: false, Start.Value: > 0 }))
        {
            notes.Add($"Records of {Name} have been deleted.{earlier}");
        }

        return source;
    }

    private NewTopic Place(ClusterImage image, TopicImage source)
    {
        var takers = image.Brokers.Keys.Count(node => !Cordons.Has(image, node));
        var replicas = Math.Max(1, Math.Min(source.Partitions[0].Target.Length, takers));
        return ReplicaPlacement.Place(image, image.PartitionCount, source.Partitions.Length, replicas) is { } placed
            ? new NewTopic(Guid.NewGuid(), NewName, IsInternal: false, placed, source.Configs)
            : throw new RestoreException(
                ErrorCode.InvalidReplicationFactor,
                $"No node can take the topic's replicas now.{Cordons.Notice(image)}"
            );
    }
}

/// <param name="Source">The address of the source cluster.</param>
/// <param name="DeletedAtMs">Null unless the topic came from the trash.</param>
/// <param name="Points">A source that is still written to may give more.</param>
public sealed record RestoredTopic(string Source, long? DeletedAtMs, int ReplicationFactor, List<RestorePoint> Points)
{
    /// <inheritdoc cref="TopicImage.HeldRecords"/>
    public long? HeldRecords { get; init; }

    /// <summary>The source has kept its <see cref="InheritedConfigs"/>.</summary>
    public bool KnowsInherited { get; init; }

    /// <summary>The time of the catalog that a restore to a time has used.</summary>
    public long? AtMs { get; init; }

    /// <inheritdoc cref="CatalogHistory.Notes"/>
    public IReadOnlyList<string> Notes { get; init; } = [];
}
