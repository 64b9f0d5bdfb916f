using FlyMQ.Hosting.Running;
using FlyMQ.Metadata;

namespace FlyMQ.Server.Commands;

/// <summary>The lines of <c>flymq restore</c> about the topics' settings and their retention.</summary>
internal static class RestoredSettingsReport
{
    /// <param name="topics">As the catalog has them.</param>
    public static void Write(ClusterRestore restore, IReadOnlyList<TopicImage> topics, CommandOutput output)
    {
        if (restore.Chosen.Image.Tiers?.Inherited is null)
        {
            output.Error.WriteLine(
                "warning: The catalog lacks the defaults in its nodes' files. Check the topics' retention.ms and cleanup.policy."
            );
        }

        List<string> kept =
        [
            .. topics
                .SelectMany(topic => restore.Preview.Topics[topic.Name].Configs.Except(topic.Configs))
                .Select(config => $"{config.Key}={config.Value}")
                .Distinct(),
        ];
        if (kept.Count > 0)
        {
            output.Out.WriteLine($"Topics that have inherited these values now set them: {string.Join(", ", kept)}");
        }

        List<string> held =
        [
            .. from topic in topics
            let records = restore.Points[topic.Name].Sum(point => point.HeldRecords)
            where records > 0
            select $"{topic.Name} {records}",
        ];
        if (held.Count > 0)
        {
            output.Out.WriteLine($"Retention would take up to so many records now: {string.Join(", ", held)}");
        }

        output.Out.WriteLine(
            "Retention takes no restored record until you agree: flymq-cli topics allow-retention --all"
        );
    }
}
