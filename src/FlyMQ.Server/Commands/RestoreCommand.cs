using System.CommandLine;
using FlyMQ.Base.Files;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Metadata;
using FlyMQ.Security.Audit.Reading;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Restoring;

namespace FlyMQ.Server.Commands;

/// <summary>The arguments of <c>flymq restore</c>.</summary>
internal sealed record RestoreArguments
{
    public string From { get; init; } = "";

    /// <summary>A time or an age; null for all that the bucket has.</summary>
    public string? At { get; init; }

    public bool TakesAllRecords { get; init; }

    public bool ListsTimes { get; init; }

    public bool IsDryRun { get; init; }
}

/// <summary><c>flymq restore --from URL</c>.</summary>
internal static class RestoreCommand
{
    /// <summary>A restore makes calls for each partition, and one slow answer must not end it.</summary>
    private const int Attempts = 4;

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
        var at = new Option<string?>("--at")
        {
            Description = "As the cluster was then: a time like 2026-01-01T09:30:00Z, or an age like 90m.",
            HelpName = "time",
        };
        var times = new Option<bool>("--list-times")
        {
            Description = "Lists the times that --at can give, and changes nothing.",
        };
        var all = new Option<bool>("--all-records")
        {
            Description =
                "Takes the newest records and offsets too. A transaction may then come back in part, and a group skip work.",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Says what would come back, and changes nothing." };
        var command = new Command(
            "restore",
            "Makes a new cluster from the bucket of tiered storage. Run it on one node, with the flags with which that will run."
        )
        {
            from,
            at,
            times,
            all,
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
                using var store = new PatientStore(Stores.Open(options, output.Time), Attempts, (failure, _) =>
                {
                    errors.WriteLine($"warning: {failure.Message} It is tried again.");
                    return Task.Delay(TimeSpan.FromSeconds(1), output.Time);
                });
                var arguments = new RestoreArguments
                {
                    From = parsed.GetRequiredValue(from),
                    At = parsed.GetValue(at),
                    TakesAllRecords = parsed.GetValue(all),
                    ListsTimes = parsed.GetValue(times),
                    IsDryRun = parsed.GetValue(dryRun),
                };
                return await RunAsync(options, store, arguments, output);
            }));
        return command;
    }

    public static async Task<int> RunAsync(
        BrokerOptions options,
        IObjectStore store,
        RestoreArguments arguments,
        CommandOutput output
    )
    {
        var at = arguments.At is { } text ? WrittenTime.Read(text, output.Time.GetUtcNow()) : null;
        if (at is null && arguments.At is not null)
        {
            output.Error.WriteLine(
                $"flymq: --at does not accept {arguments.At}. Give a time like 2026-01-01T09:30:00Z, or an age like 90m."
            );
            return CommandLine.BadConfiguration;
        }

        try
        {
            if (arguments.ListsTimes)
            {
                var source = await RestoreSource.OpenAsync(
                    store,
                    options.Bucket.Address,
                    arguments.From,
                    CancellationToken.None
                );
                output.Out.WriteLine(
                    string.Join('\n', source.History.Listed.Select(each => CatalogHistory.TextOf(each.WrittenAtMs)))
                );
                return CommandLine.Ok;
            }

            options = options with { DataDir = Path.GetFullPath(options.DataDir) };
            var restore = await ClusterRestore.PlanAsync(
                options,
                store,
                arguments.From,
                new RestoreWish(at?.ToUnixTimeMilliseconds(), arguments.TakesAllRecords),
                OsFiles.Instance,
                CancellationToken.None
            );
            Report(restore, output);
            var told = Warn(restore.Source.History.Notes, output);
            if (arguments.IsDryRun)
            {
                output.Out.WriteLine("Nothing was changed.");
                return CommandLine.Ok;
            }

            using var folder = DataFolder.Open(options.DataDir);
            var (clusterId, admin) = await restore.WriteAsync(output.Time);
            Warn(restore.Source.History.Notes[told..], output);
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

    /// <returns>The number of notes.</returns>
    private static int Warn(List<string> notes, CommandOutput output)
    {
        foreach (var note in notes.Distinct())
        {
            output.Error.WriteLine($"warning: {note}");
        }

        return notes.Count;
    }

    private static void Report(ClusterRestore restore, CommandOutput output)
    {
        var (catalog, text) = (restore.Chosen.Image, output.Out);
        var topics = catalog
            .Topics.Values.Where(t => !t.IsInternal)
            .OrderBy(t => t.Name, StringComparer.Ordinal)
            .ToList();
        text.WriteLine(
            $"Cluster {catalog.ClusterIdText}, by its catalog of {CatalogHistory.TextOf(restore.Chosen.WrittenAtMs)}:"
        );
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
                output.Error.WriteLine($"warning: Records of {topic}-{point.Partition} cannot be read. {problem}");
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
                restore.Chosen.Content.SealedUsers.IsEmpty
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

    private static string TimeOf(RestorePoint point) =>
        point.Problem is not null ? "unreadable"
        : point.LastTimestampMs is { } ms ? CatalogHistory.TextOf(ms)
        : "-";
}
