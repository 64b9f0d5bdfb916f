using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Backups;

/// <summary>Why a <see cref="Backup"/> lacks a partition.</summary>
/// <param name="Holdup">As the leader has reported it. Null if the reason lies elsewhere.</param>
public sealed record BackupProblem(string Sentence, BackupHoldup? Holdup = null)
{
    private const int MaxNamed = 3;

    public static readonly BackupProblem NoQuorum = new("The metadata quorum does not take the request.");

    /// <summary>Nothing is wrong, and a later request finds less to do.</summary>
    public bool IsUnderWay => Holdup == BackupHoldup.None;

    public static BackupProblem Of(ClusterImage image, TopicIdPartition id)
    {
        var name = $"{image.TopicOrNull(id.TopicId)?.Name}-{id.Partition}";
        if (image.PartitionOrNull(id) is not { Leader: not PartitionImage.NoLeader and var leader })
        {
            return new($"{name} has no leader.");
        }

        var holdup = image.PointerOrNull(id)?.Backup.Holdup ?? BackupHoldup.None;
        var sentence = holdup switch
        {
            BackupHoldup.Bucket => $"Node {leader} cannot upload {name} to the bucket. Its log says why.",
            BackupHoldup.Transaction => $"{name} has an open transaction (flymq-cli transactions list).",
            BackupHoldup.Replicas => $"{name} has too few replicas in sync to commit its last records.",
            BackupHoldup.Log => $"The log of {name} on node {leader} is damaged.",
            _ => $"Node {leader} is still uploading {name}.",
        };
        return new(sentence, holdup);
    }

    public static BackupProblem Of(ClusterImage image, TierLoss loss)
    {
        var lacks = $"The bucket has lost records of {image.TopicOrNull(loss.Id.TopicId)?.Name}-{loss.Id.Partition}";
        return loss.Stage == LossStage.Unmended
            ? new($"{lacks} that its leader lacks too (flymq-cli tiering status).")
            : new($"{lacks}, and its leader is still mending that.", BackupHoldup.None);
    }

    /// <summary>The first few reasons, and faults before uploads that are under way.</summary>
    public static string Describe(IEnumerable<BackupProblem> problems)
    {
        var sentences = problems.Distinct().OrderBy(each => each.IsUnderWay).Select(each => each.Sentence).ToList();
        var rest = sentences.Count > MaxNamed ? $" {sentences.Count - MaxNamed} more partitions are held up." : "";
        return string.Join(' ', sentences.Take(MaxNamed)) + rest;
    }
}
