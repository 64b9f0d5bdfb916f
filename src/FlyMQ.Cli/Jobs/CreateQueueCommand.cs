using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Metadata.Configs;

namespace FlyMQ.Cli.Jobs;

/// <summary>
/// <c>flymq-cli queues create</c>: the topic, the group's keys, and last the group with its positions. Each step leaves
/// alone what exists, so a second run completes a first one that broke off, and runs no job again.
/// </summary>
internal sealed class CreateQueueCommand(Invocation run)
{
    /// <summary>With five deliveries, a job then outlasts a failure of two and a half minutes.</summary>
    private const string UsualBackoffMs = "10000";

    private static readonly Option<long?> Partitions = Inputs.Number("--partitions", "Else the broker's default.", 1);

    private static readonly Option<long?> Replicas = Inputs.Number(
        "--replication-factor",
        "Else the broker's default.",
        1,
        short.MaxValue
    );

    private readonly string _name = run.Get(Names.Queue);
    private readonly bool _isDryRun = run.Get(Inputs.DryRun);

    private ApiPath KeysPath => ApiPath.Of("groups", _name, "configs");

    public static ApiCommand Create() =>
        new(
            "create",
            "Creates a topic and a share group of one name, with a back-off of 10 s. --config takes the keys of both.",
            [Names.Queue, Partitions, Replicas, ConfigInputs.Set, Inputs.DryRun],
            run => new CreateQueueCommand(run).RunAsync()
        );

    private static bool IsOfGroup(string key) =>
        key.StartsWith("share.", StringComparison.Ordinal) || GroupConfigs.Table.Find(key) is not null;

    private async Task RunAsync()
    {
        var given = Inputs.Unique(ConfigInputs.PairsOf(run));
        var group = (await FindAsync<GroupDetail>("groups"))?.Group;
        if (group is { Type: not "share" })
        {
            throw new IOException(
                $"A {group.Type} group has the id {_name}. Choose another name, or delete that group."
            );
        }

        var held = (await run.Api.ListAsync<ConfigInfo>(KeysPath)).ToDictionary(config => config.Name);
        var keys = given.Where(key => IsOfGroup(key.Key)).ToDictionary(key => key.Key, string? (key) => key.Value);
        if (group is null)
        {
            // The broker gives positions to a new share group, and not to a consumer group, because it has such a key.
            var backoff = held[ShareConfigs.Backoff];
            keys.TryAdd(ShareConfigs.Backoff, backoff is { Value: "0", IsSet: false } ? UsualBackoffMs : backoff.Value);
        }

        // A wrong key of the group is found before the topic is made.
        var ofKeys = await SetKeysAsync(keys, isDryRun: true);
        var ofTopic = await CreateTopicAsync(given.Where(key => !IsOfGroup(key.Key)).ToDictionary());
        ofKeys = _isDryRun ? ofKeys : await SetKeysAsync(keys, isDryRun: false);
        var start = keys.GetValueOrDefault(ShareConfigs.Reset) ?? held[ShareConfigs.Reset].Value!;
        string[] steps = [ofTopic, .. ofKeys, await CreateGroupAsync(group, start.Trim())];
        run.Show(
            Answer.Of(new ChangeResult(_isDryRun, string.Join(' ', steps))) with
            {
                Report = steps.Aggregate(new Report(), (report, step) => report.Line(step)),
            }
        );
    }

    private async Task<T?> FindAsync<T>(string list)
        where T : class
    {
        try
        {
            return await run.Api.GetAsync<T>(ApiPath.Of(list, _name));
        }
        catch (ApiException error) when (error.Error is "GROUP_ID_NOT_FOUND" or "UNKNOWN_TOPIC_OR_PARTITION")
        {
            return null;
        }
    }

    private async Task<string[]> SetKeysAsync(Dictionary<string, string?> keys, bool isDryRun)
    {
        if (keys.Count == 0)
        {
            return [];
        }

        var path = KeysPath.With("dry_run", isDryRun);
        return
        [
            (await run.Api.SendAsync<ChangeResult>(HttpMethod.Patch, path, Json.Of(new ChangeConfigs(keys)))).Summary,
        ];
    }

    private async Task<string> CreateTopicAsync(Dictionary<string, string> keys)
    {
        var request = new CreateTopic(_name, (int?)run.Get(Partitions), (short?)run.Get(Replicas), keys);
        if (await FindAsync<TopicInfo>("topics") is { } existing)
        {
            return await DifferenceAsync(existing, request) is { } difference
                ? throw new IOException(
                    $"The topic {_name} exists with {difference}. Nothing was changed. Leave that option out, or use: flymq-cli topics alter"
                )
                : $"The topic {_name} exists already.";
        }

        var path = new ApiPath("topics").With("dry_run", _isDryRun);
        var topic = await run.Api.SendAsync<CreatedTopic>(HttpMethod.Post, path, Json.Of(request));
        return $"The topic {_name} {Tense("created")} with {Words.Count(topic.Partitions, "partition")}.";
    }

    /// <returns>Null if the topic is as it was asked for.</returns>
    private async Task<string?> DifferenceAsync(TopicInfo topic, CreateTopic wanted)
    {
        if ((wanted.Partitions ?? topic.Partitions) != topic.Partitions)
        {
            return Words.Count(topic.Partitions, "partition");
        }

        if ((wanted.ReplicationFactor ?? topic.ReplicationFactor) != topic.ReplicationFactor)
        {
            return Words.Count(topic.ReplicationFactor, "replica");
        }

        var held =
            wanted.Configs!.Count == 0
                ? []
                : await run.Api.ListAsync<ConfigInfo>(ApiPath.Of("topics", _name, "configs"));
        return wanted
            .Configs.Where(key =>
                !held.Any(own => own.Name == key.Key && own.Value == TopicConfigs.Table.Canonical(key.Key, key.Value))
            )
            .Select(key => $"another {key.Key}")
            .FirstOrDefault();
    }

    /// <param name="start">The group's <c>share.auto.offset.reset</c>.</param>
    private async Task<string> CreateGroupAsync(GroupInfo? group, string start)
    {
        TopicPartitions[] topics = [new(_name)];
        var now = DateTimeOffset.UtcNow;
        var request =
            ShareConfigs.AgeIn(start) is { } age && age < now - DateTimeOffset.UnixEpoch
                ? new ResetOffsets("time", topics, Time: now - age)
                : new ResetOffsets(start == "latest" ? start : "earliest", topics);
        Task<ResetResult> ResetAsync(bool isDryRun) =>
            run.Api.SendAsync<ResetResult>(
                HttpMethod.Post,
                ApiPath.Of("groups", _name, "reset").With("dry_run", isDryRun),
                Json.Of(request)
            );

        var exists = $"The share group {_name} exists already, and keeps its positions.";
        if (_isDryRun)
        {
            return group is null ? $"The share group {_name} {Tense("created")}." : exists;
        }

        try
        {
            // The preview has the positions from the coordinator itself, where a list may lack a node.
            if ((await ResetAsync(isDryRun: true)).Partitions.Any(partition => partition.OldOffset is not null))
            {
                return exists;
            }

            await ResetAsync(isDryRun: false);
            return group is null
                ? $"The share group {_name} {Tense("created")}."
                : $"The share group {_name} was given its positions.";
        }
        catch (ApiException error) when (error.Error == "NON_EMPTY_GROUP")
        {
            // Its workers give it the positions that it lacks.
            return exists;
        }
    }

    private string Tense(string done) => $"{(_isDryRun ? "would be" : "was")} {done}";
}
