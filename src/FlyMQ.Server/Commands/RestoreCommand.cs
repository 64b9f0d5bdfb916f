using System.CommandLine;
using System.Globalization;
using FlyMQ.Files;
using FlyMQ.Hosting.Running;
using FlyMQ.Metadata;
using FlyMQ.Server.Options;
using FlyMQ.Server.Running;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Restoring;

namespace FlyMQ.Server.Commands;

/// <summary><c>flymq restore --from URL</c>.</summary>
internal static class RestoreCommand
{
    /// <param name="withOptions">Loads the configuration, and calls the function if it is good. Returns the exit code.</param>
    public static Command Create(
        CommandOutput output,
        Func<ParseResult, Func<BrokerOptions, Task<int>>, Task<int>> withOptions
    )
    {
        var from = new Option<string>("--from")
        {
            Description = "The lost cluster's folder. Its id may be left out if the prefix has no other cluster.",
            HelpName = "URL/CLUSTER_ID",
            Required = true,
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Says what would come back, and changes nothing." };
        var command = new Command(
            "restore",
            "Makes a new cluster from the bucket of tiered storage. Run it on one node, with the flags with which that will run."
        )
        {
            from,
            dryRun,
        };
        command.TreatUnmatchedTokensAsErrors = false;
        command.SetAction(parsed => withOptions(parsed, async options =>
            {
                if (options.Bucket.Name is null)
                {
                    output.Error.WriteLine("flymq: A restore needs the settings of the bucket, tiering.url first.");
                    return CommandLine.BadConfiguration;
                }

                var errors = TextWriter.Synchronized(output.Error);
                using var store = new PatientReads(Stores.Open(options, output.Time), failure =>
                {
                    errors.WriteLine($"warning: {failure.Message} It is tried again.");
                    return Task.Delay(TimeSpan.FromSeconds(1), output.Time);
                });
                return await RunAsync(options, store, parsed.GetRequiredValue(from), parsed.GetValue(dryRun), output);
            }));
        return command;
    }

    public static async Task<int> RunAsync(
        BrokerOptions options,
        IObjectStore store,
        string from,
        bool isDryRun,
        CommandOutput output
    )
    {
        try
        {
            options = options with { DataDir = Path.GetFullPath(options.DataDir) };
            var restore = await ClusterRestore.PlanAsync(
                options,
                store,
                from,
                OsFiles.Instance,
                CancellationToken.None
            );
            Report(restore, output);
            if (isDryRun)
            {
                output.Out.WriteLine("Nothing was changed.");
                return CommandLine.Ok;
            }

            using var folder = DataFolder.Open(options.DataDir);
            var (clusterId, admin) = await restore.WriteAsync(output.Time);
            if (admin is not null)
            {
                output.Out.WriteLine(
                    admin.NewPassword is null
                        ? "The user admin has the configured password."
                        : $"The password of the user admin is in {Path.Combine(folder.Path, AdminUser.FileName)}."
                );
            }

            var others = restore.Nodes.Remove(options.Node.Id);
            output.Out.WriteLine(
                $"Restored as cluster {KafkaUuid.ToText(clusterId)}. Start node {options.Node.Id}"
                    + (
                        others.IsEmpty
                            ? "."
                            : $", and the nodes {string.Join(" and ", others)} with empty data folders."
                    )
            );
            output.Out.WriteLine(
                $"Keep {options.Bucket.Address.Of(restore.Source.Bucket.Keys.Root)} until the cluster has copied its "
                    + "objects: flymq_tiering_restoring_partitions is 0 then."
            );
            return CommandLine.Ok;
        }
        catch (Exception error)
            when (error is IOException or UnauthorizedAccessException or InvalidDataException or StartException)
        {
            output.Error.WriteLine($"flymq: Nothing was restored. {error.Message}");
            return CommandLine.Failed;
        }
    }

    private static void Report(ClusterRestore restore, CommandOutput output)
    {
        var (catalog, text) = (restore.Source.Catalog, output.Out);
        var topics = catalog
            .Topics.Values.Where(t => !t.IsInternal)
            .OrderBy(t => t.Name, StringComparer.Ordinal)
            .ToList();
        text.WriteLine($"Cluster {catalog.ClusterIdText}, by its catalog of {restore.Source.WrittenAt:u}:");
        text.WriteLine(
            $"topics {topics.Count}, groups {restore.Groups.Count}, access rules {catalog.Acls.Count}, "
                + $"quotas {catalog.Quotas.Count}, schemas {catalog.Schemas.Schemas.Count}, users {restore.Users?.Length ?? 0}"
        );
        var width = topics.Select(topic => topic.Name.Length).Append("topic".Length).Max();
        text.WriteLine();
        Row("topic", "partition", "start", "end", "complete up to");
        foreach (var (topic, point) in topics.SelectMany(t => restore.Points[t.Name].Select(p => (t.Name, p))))
        {
            Row(topic, $"{point.Partition}", $"{point.Start}", $"{point.End}", TimeOf(point));
            if (point.Problem is { } problem)
            {
                output.Error.WriteLine($"warning: The records of {topic}-{point.Partition} cannot be read. {problem}");
            }
        }

        if (restore.Groups.MissingShards is [_, ..] shards)
        {
            output.Error.WriteLine(
                $"warning: The bucket lacks the offsets in these partitions of __consumer_offsets: {string.Join(", ", shards)}. "
                    + "Their groups, if there were any, come back without offsets."
            );
        }

        text.WriteLine();
        List("Not tiered, so they come back empty", topic => topic.Pointers.IsEmpty);
        List("They get fewer replicas than they had", topic =>
            topic.Partitions[0].Target.Length > restore.Nodes.Length
        );
        RestoredSettingsReport.Write(restore, topics, output);
        if (restore.Users is null)
        {
            text.WriteLine(
                restore.Source.SealedUsers.IsEmpty
                    ? "The catalog has no users, because its cluster had no tiering.catalog_secret."
                    : "The catalog has users. They are left out, because tiering.catalog_secret is not set."
            );
        }

        void Row(string topic, string partition, string start, string end, string time) =>
            text.WriteLine($"{topic.PadRight(width)}  {partition, 9}  {start, 12}  {end, 12}  {time}");

        void List(string heading, Predicate<TopicImage> isMeant)
        {
            if (topics.FindAll(isMeant) is [_, ..] meant)
            {
                text.WriteLine($"{heading}: {string.Join(", ", meant.Select(topic => topic.Name))}");
            }
        }
    }

    // Producers choose the timestamps.
    private static string TimeOf(RestorePoint point) =>
        point switch
        {
            { Problem: not null } => "unreadable",
            { LastTimestampMs: not { } } => "-",
            { LastTimestampMs: { } ms } => ms <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
                ? DateTimeOffset
                    .FromUnixTimeMilliseconds(ms)
                    .ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
                : $"{ms}",
        };
}
