using FlyMQ.Metadata.Mirrors;

namespace FlyMQ.Metadata.Schemas;

/// <summary>Says which subjects are a mirror's, so that nobody changes them here. Pure.</summary>
public static class FollowedSubjects
{
    /// <summary>Stands for the global settings. No subject has this name.</summary>
    public const string Global = "";

    /// <summary>The one global setting that stays this cluster's own: a source is set to READONLY before a move.</summary>
    public const string ModeKey = "mode";

    /// <summary>The topic T of the subjects <c>T-key</c> and <c>T-value</c>; null for other subjects.</summary>
    public static string? TopicOf(string subject) =>
        subject.LastIndexOf('-') is var dash and > 0
        && subject.AsSpan(dash) is "-key" or "-value"
        && subject[..dash] is var topic
        && topic.All(letter => char.IsAsciiLetterOrDigit(letter) || letter is '.' or '_' or '-')
            ? topic
            : null;

    /// <returns>Null for a subject of this cluster's own.</returns>
    public static MirrorImage? MirrorOf(ClusterImage image, string subject) =>
        image.Mirrors.Values.FirstOrDefault(mirror =>
            !mirror.IsPromoted && mirror.Subjects.Contains(subject) && !IsOfOwnTopic(image, mirror, subject)
        );

    /// <summary>Whether the subject is that of a topic which producers write here, and not at the mirror's source.</summary>
    public static bool IsOfOwnTopic(ClusterImage image, MirrorImage mirror, string subject) =>
        TopicOf(subject) is { } name
        && (
            image.TopicOrNull(name) is { } topic
                ? topic.Mirror is not { IsPromoting: false } mark
                    || image.Mirrors[mark.Mirror].SourceClusterId != mirror.SourceClusterId
                : mirror.Ended.TryGetValue(name, out var end) && end == MirrorEnd.Promoted
        );

    /// <summary>Why a client cannot make a change; null if it can.</summary>
    public static string? RefusalOf(ClusterImage image, SchemaCommand command) =>
        MirrorOf(image, command.Basis.Subject ?? Global) is not { } mirror
        || (
            command is SetSchemaSettings { Basis.Subject: null } set
            && set.Settings.Remove(ModeKey).SequenceEqual(image.Schemas.Settings.Remove(ModeKey))
        )
            ? null
            : (command.Basis.Subject is { } name ? $"The subject {name}" : "The registry's configuration")
                + $" follows the source of the mirror '{mirror.Name}'. Change it there, or promote first.";
}
