using FlyMQ.Admin.Contracts;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>What the leaders and the coordinator know of a share group's records.</summary>
/// <param name="Partitions">Those in which the group has a position, as far as the user may see them. In order.</param>
internal sealed record QueueFacts(ShareRules Rules, IReadOnlyList<QueuePartitionFacts> Partitions)
{
    /// <summary>The time since a connected worker last got or answered a record; null if none has.</summary>
    public double? IdleSeconds { get; init; }

    public bool HasHiddenTopics { get; init; }

    public IReadOnlyList<int> MissingNodes { get; init; } = [];

    /// <summary>Null if the group has none, or the user may not describe it.</summary>
    public string? DeadLetterTopic { get; init; }

    /// <summary>The findings about the group's settings.</summary>
    public IReadOnlyList<Finding> Warnings { get; init; } = [];

    public long CountOf(JobState state) => Partitions.Sum(p => (long)p.Content.CountOf(state));
}

/// <param name="Log">Null if no leader has answered.</param>
/// <param name="HasWindow">False if the content is the stored one, because no worker has fetched lately.</param>
internal sealed record QueuePartitionFacts(
    string Topic,
    int Partition,
    QueueLog? Log,
    QueueContent Content,
    bool HasWindow
)
{
    /// <summary>For the middle of a sentence.</summary>
    public string Name => Phrases.Partition(Topic, Partition);

    public long Dead => Content.Dead?.Count ?? 0;

    public long Unread => Log?.Unread ?? 0;

    /// <summary>The records that wait for nothing but a worker, as far as is known.</summary>
    public long Waiting => Content.CountOf(JobState.Waiting) + Unread;

    public long NextOffset => Math.Max(Content.NextOffset, Log?.Start ?? 0);

    /// <summary>The lowest unfinished offset.</summary>
    public long StartOffset => Content.States.Select(jobs => jobs.First.Offset).Append(NextOffset).Min();

    public RecordPlace PlaceOf(UnfinishedJob job) => new(Topic, Partition, job.Offset);
}
