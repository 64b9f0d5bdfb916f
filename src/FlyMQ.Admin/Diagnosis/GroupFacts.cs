using FlyMQ.Coordination.Groups;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>All that a diagnosis rests on. It has only what the user who asks may see.</summary>
/// <param name="Assignor">Empty while the group has no members, and while a classic group rebalances.</param>
/// <param name="Partitions">Those of the group's topics whose leaders have answered.</param>
/// <param name="Offline">The other partitions of its topics.</param>
internal sealed record GroupFacts(
    string Id,
    DateTimeOffset Now,
    GroupActivity Activity,
    string Assignor,
    IReadOnlyList<MemberFacts> Members,
    IReadOnlyList<PartitionFacts> Partitions,
    IReadOnlyList<OfflinePartition> Offline
)
{
    /// <summary>True if the broker assigns its partitions and sets its timeouts (KIP-848).</summary>
    public bool IsConsumerGroup { get; init; }

    /// <summary>The records of a share group (KIP-932); null for any other group.</summary>
    public QueueFacts? Queue { get; init; }

    /// <summary>True if the group has topics that the user may not describe.</summary>
    public bool HasHiddenTopics { get; init; }

    /// <summary>True if the user may see for whom a quota is set, and its limit.</summary>
    public bool ShowsQuotas { get; init; }

    public IReadOnlyList<int> MissingNodes { get; init; } = [];

    /// <summary>True while consumers that assign their partitions themselves keep committing.</summary>
    public bool HasLoneConsumers =>
        Members.Count == 0
        && Activity.WithoutMember is { GapSeconds: <= Patience.LongestSeconds } commits
        && commits.AgeSeconds < Patience.For(commits);

    /// <summary>The commits of a partition's reader; null if their rhythm is not known.</summary>
    public CommitPace? CommitsIn(PartitionFacts partition) =>
        partition.Reader is { } reader ? reader.Activity.Commits : Activity.WithoutMember;
}

/// <param name="Name">As sentences name it: its instance id or client id, and its host.</param>
internal sealed record MemberFacts(string Name, MemberActivity Activity);

/// <param name="Wait">What it waits for, as the end of a sentence that begins with the partition.</param>
internal sealed record OfflinePartition(string Topic, int Partition, string Wait);
