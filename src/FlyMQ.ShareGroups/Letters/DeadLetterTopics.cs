using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;

namespace FlyMQ.ShareGroups.Letters;

/// <summary>Why a topic takes no dead letters.</summary>
public enum LetterObstacle
{
    Name,
    Missing,
    NotEnabled,
    Compacted,
    Mirrored,
}

/// <summary>Decides whether a topic takes dead letters (KIP-1191). Pure.</summary>
/// <remarks>Whoever may configure a group must not be able to write to just any topic. So the topic has to agree.</remarks>
public static class DeadLetterTopics
{
    /// <returns>Null if the topic takes them.</returns>
    public static (LetterObstacle Kind, string Reason)? ObstacleOf(
        string name,
        ClusterImage image,
        ConfigResolver configs
    )
    {
        var prefix = configs.Broker(image, ShareConfigs.DeadLetterPrefix) ?? "";
        return image.TopicOrNull(name) switch
        {
            _ when !name.StartsWith(prefix, StringComparison.Ordinal) => (
                LetterObstacle.Name,
                $"Its name has to begin with \"{prefix}\"."
            ),
            _ when !TopicNames.IsValid(name) => (LetterObstacle.Name, "No topic can have that name."),
            null or { IsInternal: true } => (LetterObstacle.Missing, "There is no such topic."),
            { Mirror.Mirror: var mirror } => (
                LetterObstacle.Mirrored,
                $"It is a copy that the mirror '{mirror}' writes."
            ),
            var topic when topic.Configs.GetValueOrDefault(ShareConfigs.TakesDeadLetters) != "true" => (
                LetterObstacle.NotEnabled,
                $"It needs {ShareConfigs.TakesDeadLetters}=true."
            ),
            var topic when configs.TopicConfig(image, topic).Compact => (
                LetterObstacle.Compacted,
                "It needs cleanup.policy=delete, because compaction would delete letters."
            ),
            _ => null,
        };
    }
}
