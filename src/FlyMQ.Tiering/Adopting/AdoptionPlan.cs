using System.Diagnostics.CodeAnalysis;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Adopting;

/// <summary>A partition whose pointer changes. The offsets are those that it has afterwards.</summary>
/// <param name="Resets">Its replicas are emptied, and begin again at the tiered end.</param>
public sealed record AdoptedPartition(string Topic, int Partition, Offset Start, Offset TieredEnd, bool Resets);

/// <summary>Records that an adoption gives up, and of which no other copy is known.</summary>
/// <param name="End">The offset after the last of them.</param>
/// <param name="Reason">Sentences for an operator.</param>
public sealed record AdoptionLoss(string Topic, int Partition, Offset Start, Offset End, string Reason);

/// <summary>
/// Decides what the adoption of a stranger's catalog changes, and what it gives up. The bucket wins: where both
/// clusters have records at the same offsets, the stranger's stay. Pure.
/// </summary>
public sealed class AdoptionPlan
{
    private readonly StrangersCatalog _catalog;
    private readonly List<AdoptedPointer> _pointers = [];
    private readonly List<TrashedTopic> _trash = [];

    /// <param name="findings">Of all nodes that have answered.</param>
    /// <param name="nowMs">The time of day.</param>
    /// <param name="hasTrash">Deleted topics stay for a time.</param>
    public AdoptionPlan(
        ClusterImage image,
        StrangersCatalog catalog,
        IEnumerable<ReplicaFinding> findings,
        long nowMs,
        bool hasTrash
    )
    {
        _catalog = catalog;
        var byPartition = findings.ToLookup(finding => new TopicIdPartition(finding.TopicId, finding.Partition));
        foreach (var topic in ByName(image.Topics.Values))
        {
            for (var index = 0; index < topic.Pointers.Length; index++)
            {
                PlanOwn(topic, index, byPartition[new(topic.Id, index)]);
            }
        }

        var deleted = catalog.Image.Tiers?.Trash ?? TopicTrash.Empty;
        foreach (var theirs in ByName([.. catalog.Image.Topics.Values, .. deleted.Topics.Select(each => each.Topic)]))
        {
            if (image.TopicOrNull(theirs.Id) is { } own)
            {
                LoseFrom(
                    theirs,
                    own.Pointers.Length,
                    own.Pointers.IsEmpty
                        ? "The topic is not tiered here. To keep them, set remote.storage.enable=true first."
                        : $"The topic has fewer partitions here. To keep them, raise those to {theirs.Pointers.Length} first."
                );
            }
            else if (!theirs.Pointers.IsEmpty)
            {
                _trash.Add(deleted.Find(theirs.Id) ?? new TrashedTopic(theirs, nowMs));
                LoseFrom(
                    theirs,
                    hasTrash ? theirs.Pointers.Length : 0,
                    "This cluster lacks the topic, and has no trash. To keep them, raise tiering.trash_hours first."
                );
            }
        }
    }

    public List<AdoptedPartition> Partitions { get; } = [];

    public List<AdoptionLoss> Losses { get; } = [];

    /// <summary>The partitions whose leader has told nothing. The plan cannot be carried out while there are any.</summary>
    public List<string> Unknown { get; } = [];

    public IReadOnlyList<TrashedTopic> Trash => _trash;

    /// <summary>Whether a stranger's pointer has records, and leaves no gap before a log's start.</summary>
    public static bool Takes([NotNullWhen(true)] TierPointer? theirs, Offset localStart) =>
        theirs is { HasRecords: true } && localStart <= theirs.End;

    /// <summary>Has to come before the findings of a plan that is carried out. Null if no partition is reset.</summary>
    public HoldPartitions? ToHold(Guid id) =>
        _pointers.FindAll(adopted => adopted.ResetEpoch != LeaderEpoch.None) is [_, ..] reset
            ? new(id, [.. reset.Select(adopted => adopted.Id)])
            : null;

    public AdoptCatalog ToCommand(Guid id) => new(id, _catalog.Id, _catalog.Others, [.. _pointers], [.. _trash]);

    private static IEnumerable<TopicImage> ByName(IEnumerable<TopicImage> topics) =>
        topics.OrderBy(topic => topic.Name, StringComparer.Ordinal).ThenBy(topic => topic.Id);

    private void PlanOwn(TopicImage topic, int index, IEnumerable<ReplicaFinding> replicas)
    {
        var (id, epoch) = (new TopicIdPartition(topic.Id, index), topic.Partitions[index].LeaderEpoch);
        if (replicas.FirstOrDefault(replica => replica.LeaderEpoch == epoch.Value) is not { } leader)
        {
            Unknown.Add($"{topic.Name}-{index}");
            return;
        }

        var (own, theirs) = (topic.Pointers[index], _catalog.Image.PointerOrNull(id));
        var (localStart, localEnd) = (new Offset(leader.Start), new Offset(leader.End));
        var (pointer, resets) = (own, false);
        if (Takes(theirs, localStart))
        {
            // A leader may have taken its local start for a deletion, before the stranger was noticed.
            pointer = theirs with { Start = own.Start > own.End ? theirs.Start : Offset.Max(own.Start, theirs.Start) };
            resets = leader.DiffersFrom is not null || localEnd < theirs.End;
            var longest = new Offset(replicas.Max(replica => replica.End));
            Lose(
                own.Start,
                Offset.Min(theirs.Start, Offset.Max(longest, own.End)),
                "The other cluster has deleted them."
            );
            Lose(
                new Offset(leader.DiffersFrom ?? theirs.End.Value),
                resets ? longest : Offset.Zero,
                "This cluster has them, and the other one has gone on differently. To keep them, copy them to another topic first."
            );
        }
        else
        {
            if (theirs is not null && theirs.Manifest != own.Manifest)
            {
                Lose(theirs.Start, theirs.End, "The other cluster has uploaded them, and this one keeps its own.");
            }

            if (leader.LacksObjects)
            {
                var start = Offset.Max(own.Start, localEnd < own.End ? own.End : localStart);
                pointer = new TierPointer(own.Since, own.Revision) { Start = start };
                Lose(own.Start, start, "The other cluster has deleted some or all of their objects.");
            }
        }

        if (
            resets
            || (pointer.Start, pointer.Manifest, pointer.Sources.Length)
                != (own.Start, own.Manifest, own.Sources.Length)
        )
        {
            pointer = pointer with { HeldAt = leader.HeldAt };
            _pointers.Add(new AdoptedPointer(id, epoch, pointer, resets ? EpochAfter(id, epoch) : LeaderEpoch.None));
            Partitions.Add(new AdoptedPartition(topic.Name, index, pointer.Start, pointer.End, resets));
        }

        void Lose(Offset from, Offset upTo, string reason)
        {
            if (from < upTo)
            {
                Losses.Add(new AdoptionLoss(topic.Name, index, from, upTo, reason));
            }
        }
    }

    // Clients may remember epochs that the stranger began after its catalog.
    private LeaderEpoch EpochAfter(TopicIdPartition id, LeaderEpoch own)
    {
        var theirs = _catalog.Image.TopicOrNull(id.TopicId) ?? _catalog.Image.Tiers!.Trash.Find(id.TopicId)!.Topic;
        var latest = Math.Max(own.Value, theirs.Partitions[id.Partition].LeaderEpoch.Value);
        return new LeaderEpoch(latest + PartitionImage.RecoveryEpochGap);
    }

    private void LoseFrom(TopicImage theirs, int firstPartition, string reason) =>
        Losses.AddRange(
            from each in theirs.Pointers.Index().Skip(firstPartition)
            where each.Item.HasRecords
            select new AdoptionLoss(theirs.Name, each.Index, each.Item.Start, each.Item.End, reason)
        );
}
