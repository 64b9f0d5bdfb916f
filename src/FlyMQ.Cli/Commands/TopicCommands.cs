using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli topics</c>.</summary>
internal static class TopicCommands
{
    public static Command Create() =>
        new("topics", "Topics, their partitions and configurations.")
        {
            List(),
            Describe(),
            CreateOne(),
            Alter(),
            Purge(),
            Delete(),
            RestoreCommand.Create(),
            AllowRetentionCommand.Create(),
        };

    public static ApiPath PathOf(Invocation run, string? part = null) =>
        ApiPath.Of("topics", run.Get(Names.Topic), part);

    public static Grid ConfigGrid(IEnumerable<ConfigInfo> configs) =>
        Grid.Of(configs, ("key", c => c.Name), ("source", c => c.Source), ("value", c => c.Value));

    private static ApiCommand List()
    {
        var withInternal = Inputs.Flag("--internal", "Also the broker's own topics.");
        var sort = new SortOptions(
            ("topic", null),
            ("partitions", "partitions"),
            ("replicas", "replication_factor"),
            ("records", "records"),
            ("size", "bytes"),
            ("under_replicated", "under_replicated_partitions"),
            ("offline", "offline_partitions")
        );
        return new("list", "Lists topics.", [Inputs.Filter, withInternal, .. sort.Symbols], async run =>
        {
            var topics = await run.Api.ListAsync<TopicInfo>(
                sort.Apply(run, "topics").With("q", run.Get(Inputs.Filter)).With("internal", run.Get(withInternal))
            );
            run.Show(Answer.Of(topics, TopicGrid, "No topic was found. Create one: flymq-cli topics create NAME"));
        });
    }

    private static ApiCommand Describe()
    {
        var all = Inputs.Flag("--all-configs", "Also the keys that have their default.");
        var sort = new SortOptions(
            ("partition", null),
            ("leader", "leader"),
            ("isr", "isr"),
            ("start", "start_offset"),
            ("end", "end_offset"),
            ("size", "bytes")
        );
        return new(
            "describe",
            "Shows a topic's partitions and configuration.",
            [Names.Topic, all, .. sort.Symbols],
            async run =>
            {
                var topic = await run.Api.GetAsync<TopicInfo>(PathOf(run));
                var partitions = await run.Api.ListAsync<PartitionInfo>(sort.Apply(run, PathOf(run, "partitions")));
                var configs =
                    run.Get(all) || topic.Operations.Contains("DescribeConfigs")
                        ? await run.Api.ListAsync<ConfigInfo>(PathOf(run, "configs"))
                        : [];
                configs = [.. configs.Where(config => config.IsSet || run.Get(all))];
                var grid = PartitionGrid(partitions);
                run.Show(
                    new Answer(
                        Json.ObjectOf(
                            ("topic", Json.Of(topic)),
                            ("partitions", Json.ArrayOf(partitions)),
                            ("configs", Json.ArrayOf(configs))
                        ),
                        grid,
                        new Report()
                            .Facts([
                                ("Topic", topic.Name),
                                ("Id", topic.Id),
                                ("Records", topic.Records),
                                ("Size", Cell.Bytes(topic.Bytes)),
                                ("Compacted", topic.Compacted is { } compacted ? (Cell)compacted : (Cell)(string?)null),
                                .. TierFacts(topic),
                            ])
                            .Add(AllowRetentionCommand.NoticeOf(topic.Name, topic.HeldRecords))
                            .Add(
                                topic.Mirror is { } mirror
                                    ? new Report().Line($"The mirror {mirror} copies it, so it takes no producers.")
                                    : new Report()
                            )
                            .Table(grid)
                            .TableIfAny(ConfigGrid(configs))
                    )
                );
            }
        );
    }

    private static ApiCommand CreateOne()
    {
        var partitions = Inputs.Number("--partitions", "Else the broker's default.", 1);
        var replicas = Inputs.Number("--replication-factor", "Else the broker's default.", 1, short.MaxValue);
        var ifNew = Inputs.Flag("--if-not-exists", "A topic of that name is no error, and stays as it is.");
        return new(
            "create",
            "Creates a topic.",
            [Names.Topic, partitions, replicas, ConfigInputs.Set, ifNew, Inputs.DryRun],
            async run =>
            {
                var request = new CreateTopic(
                    run.Get(Names.Topic),
                    (int?)run.Get(partitions),
                    (short?)run.Get(replicas),
                    Inputs.Unique(ConfigInputs.PairsOf(run))
                );
                try
                {
                    await run.ChangeAsync(async dry =>
                        AnswerOf(
                            await run.Api.SendAsync<CreatedTopic>(
                                HttpMethod.Post,
                                new ApiPath("topics").With("dry_run", dry),
                                Json.Of(request)
                            )
                        )
                    );
                }
                catch (ApiException error) when (error.Error == "TOPIC_ALREADY_EXISTS" && run.Get(ifNew))
                {
                    run.Show(
                        Answer.Of(new ChangeResult(run.Get(Inputs.DryRun), $"The topic {request.Name} exists already."))
                    );
                }
            }
        );
    }

    private static ApiCommand Alter()
    {
        var partitions = Inputs.Number("--partitions", "Raises the number of partitions to this.", 1);
        return new(
            "alter",
            "Changes a topic's configuration, or adds partitions.",
            [Names.Topic, partitions, ConfigInputs.Set, ConfigInputs.Reset, Inputs.DryRun],
            async run =>
            {
                var configs = ConfigInputs.ChangesOf(run);
                if (configs.Count == 0 && run.Get(partitions) is null)
                {
                    throw new IOException("Say what to change: --partitions, --config or --delete-config.");
                }

                if (configs.Count > 0 && run.Get(partitions) is not null)
                {
                    // These are two requests. A mistake in the second must not leave the first one done.
                    await SendAsync(dry: true);
                }

                await run.ChangeAsync(SendAsync);

                async Task<Answer> SendAsync(bool dry)
                {
                    List<ChangeResult> done = [];
                    if (configs.Count > 0)
                    {
                        done.Add(
                            await run.Api.SendAsync<ChangeResult>(
                                HttpMethod.Patch,
                                PathOf(run, "configs").With("dry_run", dry),
                                Json.Of(new ChangeConfigs(configs))
                            )
                        );
                    }

                    if (run.Get(partitions) is { } count)
                    {
                        done.Add(
                            await run.Api.SendAsync<ChangeResult>(
                                HttpMethod.Post,
                                PathOf(run, "partitions").With("dry_run", dry),
                                Json.Of(new AddPartitions((int)count))
                            )
                        );
                    }

                    var made = done.FindAll(change => !change.Unchanged);
                    return Answer.Of(
                        made.Count == 0
                            ? done[0]
                            : new ChangeResult(dry, string.Join(' ', made.Select(change => change.Summary)))
                    );
                }
            }
        );
    }

    private static ApiCommand Purge()
    {
        var partitions = Inputs.Partitions("Only in these partitions.");
        var before = Position.Option("--before", "Only the records before this", TimeUse.Change, []);
        return new(
            "purge",
            "Deletes records, and keeps the topic.",
            [Names.Topic, partitions, before, Inputs.Yes, Inputs.DryRun],
            run =>
            {
                var request = new PurgeTopic(
                    run.All(partitions) is [_, ..] some ? some : null,
                    run.Get(before)?.Offset,
                    run.Get(before)?.Time
                );
                return run.ChangeAsync(
                    async dry =>
                        AnswerOf(
                            await run.Api.SendAsync<PurgeResult>(
                                HttpMethod.Post,
                                PathOf(run, "purge").With("dry_run", dry),
                                Json.Of(request)
                            ),
                            run.Get(before)
                        ),
                    $"Delete these {(run.Get(before) is null ? "and any newer " : "")}records of {run.Get(Names.Topic)}"
                );
            }
        );
    }

    private static ApiCommand Delete()
    {
        var ifThere = Inputs.Flag("--if-exists", "A missing topic is no error.");
        return new(
            "delete",
            "Deletes a topic with its records.",
            [Names.Topic, ifThere, Inputs.Yes, Inputs.DryRun],
            async run =>
            {
                try
                {
                    await run.DeleteAsync(PathOf(run), $"Delete the topic {run.Get(Names.Topic)}");
                }
                catch (ApiException error) when (error.Error == "UNKNOWN_TOPIC_OR_PARTITION" && run.Get(ifThere))
                {
                    run.Show(
                        Answer.Of(
                            new ChangeResult(run.Get(Inputs.DryRun), $"There is no topic {run.Get(Names.Topic)}.")
                        )
                    );
                }
            }
        );
    }

    private static Answer AnswerOf(CreatedTopic topic) =>
        new(
            Json.Of(topic),
            Grid.Of(
                [topic],
                ("dry_run", t => t.DryRun),
                ("topic", t => t.Name),
                ("partitions", t => t.Partitions),
                ("replication_factor", t => t.ReplicationFactor)
            ),
            new Report().Line(
                $"{(topic.DryRun ? "Would create" : "Created")} the topic {topic.Name}, with {Words.Count(topic.Partitions, "partition")} "
                    + $"and a replication factor of {topic.ReplicationFactor}."
            )
        );

    private static Answer AnswerOf(PurgeResult purge, WrittenPosition? before)
    {
        // An earlier broker does not say it.
        var understood = purge.Understood ?? Understood.Purge(before?.Describe(DateTimeOffset.UtcNow));
        var grid = Grid.Of(
            purge.Partitions,
            ("partition", p => p.Partition),
            ("old_start", p => p.OldStartOffset),
            ("new_start", p => p.NewStartOffset)
        );
        var records = $"{(purge.UpperBound ? "up to " : "")}{Words.Count(purge.Records, "record")}";
        var nothing = purge.LeftOut is null ? "There is no record to delete." : "No record can be deleted.";
        var summary = purge.Unchanged
            ? $"{nothing} {Understood.NoChange}"
            : $"{(purge.DryRun ? "Would delete" : "Deleted")} {records}.";
        var report = purge.DryRun ? new Report().Line(summary).Line(understood) : new Report().Line(summary);
        report = purge.LeftOut is { } leftOut ? report.Line(leftOut) : report;
        report = purge is { Unchanged: false, WayBack: { } wayBack } ? report.Line(wayBack) : report;
        return new Answer(Json.Of(purge), grid, report.TableIfAny(grid));
    }

    private static Grid TopicGrid(IEnumerable<TopicInfo> topics) =>
        Grid.Of(
                topics,
                ("topic", t => t.Name),
                ("partitions", t => t.Partitions),
                ("replicas", t => t.ReplicationFactor),
                ("records", t => t.Records),
                ("size", t => Cell.Bytes(t.Bytes)),
                ("under_replicated", t =>
                    Cell.Faults(t.UnderReplicatedPartitions, t.PartitionsWithReplicaDown, Tone.Warning)
                ),
                ("offline", t => Cell.Faults(t.OfflinePartitions, t.PartitionsWithLeaderDown, Tone.Bad))
            )
            .AndIf(
                topics.Any(t => t.RemoteBytes is not null),
                Grid.Of(topics, ("remote", t => Cell.Bytes(t.RemoteBytes)))
            );

    private static (string, Cell)[] TierFacts(TopicInfo topic) =>
        topic.RemoteBytes is null
            ? []
            : [("Remote", Cell.Bytes(topic.RemoteBytes)), ("Upload lag", Cell.Bytes(topic.UploadLagBytes))];

    private static Grid PartitionGrid(IEnumerable<PartitionInfo> partitions) =>
        Grid.Of(
                partitions,
                ("partition", p => p.Partition),
                ("leader", p => ((Cell)p.Leader).In(p.Leader is null ? Tone.Bad : Tone.Plain)),
                ("replicas", p => Cell.List(p.Replicas)),
                ("isr", p => Cell.List(p.Isr).In(p.Isr.Count < p.Replicas.Count ? Tone.Warning : Tone.Plain)),
                ("start", p => p.StartOffset),
                ("end", p => p.EndOffset),
                ("size", p => Cell.Bytes(p.Bytes))
            )
            .AndIf(partitions.Any(p => p.RemoteBytes is not null), TierGrid(partitions));

    private static Grid TierGrid(IEnumerable<PartitionInfo> partitions) =>
        Grid.Of(
            partitions,
            ("local_start", p => p.LocalStartOffset),
            ("tiered_end", p => p.TieredEndOffset),
            ("remote", p => Cell.Bytes(p.RemoteBytes)),
            ("upload_lag", p => Cell.Bytes(p.UploadLagBytes)),
            ("waiting", p => Cell.Seconds(p.UploadLagSeconds))
        );
}
