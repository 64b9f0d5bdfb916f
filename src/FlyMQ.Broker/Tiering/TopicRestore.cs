using System.Collections.Immutable;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Topics;
using FlyMQ.Files.Clocks;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Holding;
using FlyMQ.Tiering.Restoring;

namespace FlyMQ.Broker.Tiering;

/// <summary>One request to make a new topic of what the bucket has of another.</summary>
/// <param name="Name">A topic of the source cluster, or else the last one of that name in its trash.</param>
/// <param name="From">The address of another cluster in the bucket; null for this cluster.</param>
internal sealed record TopicRestore(string Name, string NewName, string? From, bool IsDryRun)
{
    /// <summary>Takes the deleted topic even if a tiered one has its name now.</summary>
    public bool PrefersDeleted { get; init; }

    /// <summary>Restores the topic, and records that in the audit trail. The caller has checked the right.</summary>
    /// <exception cref="RestoreException"/>
    /// <exception cref="ObjectStoreException"/>
    public async Task<RestoredTopic> RunAsync(
        IMetadataQuorum metadata,
        TierSettings settings,
        IAuditTrail audit,
        AuditOrigin by,
        CancellationToken cancellation
    )
    {
        RequireNewTopic(metadata.Image);
        using var store = settings.NewStore?.Invoke()
            ?? throw Bad("This node's settings name no bucket (tiering.url).");
        var keys = new ObjectKeys(settings.Prefix, metadata.Image.ClusterId);
        var own = new Bucket(() => store, keys, () => metadata.Image, cancellation);
        var other = From is null
            ? null
            : await RestoreSource.OpenAsync(store, settings.Address, From, cancellation).ConfigureAwait(false);
        // The sweep may delete what this cluster's own catalog names, so its image counts.
        other = other?.Bucket.Keys.Root == keys.Root ? null : other;
        var bucket = other?.Bucket ?? own;
        var (source, deletedAtMs) = Find(other?.Catalog ?? metadata.Image);
        var (configs, rules, knowsInherited) = SettingsOf(other?.Catalog, source, metadata.Image, settings);
        var topic = Place(metadata.Image, source) with { Configs = configs };
        var command = new RestoreTopic(
            Guid.NewGuid(),
            topic,
            new TierSource(other is null ? TierSource.Here : bucket.Keys.Root, source.Id)
        )
        {
            Foreign = other is null ? null : source,
            ForeignVersion = other?.Catalog.Version ?? 0,
        };
        var points = await RestorePoint.OfAsync(bucket, [source], _ => rules).ConfigureAwait(false);
        var held = HeldRecordsOf(points[source.Name], rules, metadata.Image);
        var address = settings.Address.Of(bucket.Keys.Root);
        var result = IsDryRun
            ? MetadataStateMachine.Apply(metadata.Image, command with { Limits = metadata.Limits }).Result
            : await new AuditedChanges(metadata, audit)
                .ProposeAsync(command, [TopicAuditEvents.Restored(topic, source, address, by)], cancellation)
                .ConfigureAwait(false);
        return result.OutcomeOf(0) is (not ErrorCode.None and var error, var message)
            ? throw new RestoreException(error, message ?? "")
            : new RestoredTopic(address, deletedAtMs, topic.Assignments[0].Length, [.. points[source.Name]])
            {
                HeldRecords = held,
                KnowsInherited = knowsInherited,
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
        var nowMs = TimeOfDay.Of(settings.Time).EarliestMs;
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
        var problem = MetadataVersions.Lacking(image, MetadataVersions.Tiering, "A restore")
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

    // Clients create a deleted topic again within moments, so the trash comes before a topic that is not tiered.
    private (TopicImage Topic, long? DeletedAtMs) Find(ClusterImage source) =>
        (source.TopicOrNull(Name), source.Tiers?.Trash.Topics.LastOrDefault(each => each.Topic.Name == Name)) switch
        {
            ({ Pointers.IsEmpty: false } live, _) when !PrefersDeleted => (live, null),
            (_, { } deleted) => (deleted.Topic, deleted.DeletedAtMs),
            ({ Pointers.IsEmpty: true }, _) => throw Bad(
                $"The topic {Name} is not tiered, so the bucket has none of its records."
            ),
            _ => throw new RestoreException(
                ErrorCode.UnknownTopicOrPartition,
                $"The source has no {(PrefersDeleted ? "deleted " : "")}topic {Name}. Only tiered topics go to the trash, for tiering.trash_hours."
            ),
        };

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
internal sealed record RestoredTopic(string Source, long? DeletedAtMs, int ReplicationFactor, List<RestorePoint> Points)
{
    /// <inheritdoc cref="TopicImage.HeldRecords"/>
    public long? HeldRecords { get; init; }

    /// <summary>The source has kept its <see cref="InheritedConfigs"/>.</summary>
    public bool KnowsInherited { get; init; }
}
