using System.CommandLine;
using System.Globalization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli groups</c>.</summary>
internal static class GroupCommands
{
    private const string NoGroups = "No group was found. A group appears when a consumer joins it or commits.";

    private static readonly Option<string?> Topic = Inputs.Text("--topic", "topic", "Only what concerns this topic.");

    private static readonly (string, string?)[] LagFigures =
    [
        ("lag", "lag"),
        ("behind", "lag_seconds"),
        ("trend", "trend"),
        ("clears_in", "clears_in_seconds"),
    ];

    public static Command Create() =>
        new("groups", "Consumer groups and share groups, their lag and their offsets.")
        {
            List(),
            Describe(),
            Lag(),
            WhyCommand.Create(),
            QueueCommands.Records(),
            GroupConfigCommands.Configs(),
            GroupConfigCommands.Alter(),
            Reset(),
            RedriveCommand.Create(),
            Delete(),
        };

    public static Grid LagGrid(IEnumerable<GroupInfo> groups) =>
        Grid.Of(
            groups,
            [
                ("group", g => g.Id),
                ("state", g => g.State),
                ("members", g => g.Members),
                .. LagColumns<GroupInfo>(g => g.Lag),
            ]
        );

    /// <summary>Writes <c>orders:0,1 payments:3</c>.</summary>
    public static string TextOf(IEnumerable<TopicPartitions> topics) =>
        string.Join(' ', topics.Select(topic => $"{topic.Topic}:{string.Join(',', topic.Partitions ?? [])}"));

    private static ApiCommand List()
    {
        var state = Inputs.Text("--state", "state", "Only groups in this state, such as Stable or Empty.");
        var sort = new SortOptions(("group", null), ("members", "members"), ("lag", "lag"));
        return new("list", "Lists groups.", [Inputs.Filter, state, Topic, .. sort.Symbols], async run =>
        {
            var path = sort.Apply(run, "groups")
                .With("q", run.Get(Inputs.Filter))
                .With("state", run.Get(state))
                .With("topic", run.Get(Topic));
            run.Show(Answer.Of(await run.Api.ListAsync<GroupInfo>(path), GroupGrid, NoGroups));
        });
    }

    private static ApiCommand Describe() =>
        new(
            "describe",
            "Shows a group's members and offsets, and the queue of a share group.",
            [Names.Group],
            async run =>
            {
                var detail = await run.Api.GetAsync<GroupDetail>(ApiPath.Of("groups", run.Get(Names.Group)));
                var offsets = await run.Api.ListAsync<GroupOffset>(
                    ApiPath.Of("groups", run.Get(Names.Group), "offsets")
                );
                var (group, grid) = (detail.Group, OffsetGrid(offsets));
                var queue = group.Type == "share" ? await QueueCommands.GetAsync(run.Api, group.Id) : null;
                var report = new Report()
                    .Facts([
                        ("Group", group.Id),
                        ("State", group.State),
                        ("Type", group.Type),
                        ("Assignor", detail.Assignor),
                        ("Coordinator", group.Coordinator),
                        ("Lag", RecordsOf(group.Lag)),
                        .. queue is null ? [] : QueueCommands.FactsOf(queue),
                    ])
                    .TableIfAny(MemberGrid(detail, queue))
                    .TableIfAny(grid);
                run.Show(
                    new Answer(
                        Json.ObjectOf([
                            ("group", Json.Of(group)),
                            ("assignor", json => json.WriteStringValue(detail.Assignor)),
                            ("members", Json.ArrayOf(detail.Members)),
                            ("offsets", Json.ArrayOf(offsets)),
                            .. queue is null ? [] : new[] { ("queue", Json.Of(queue)) },
                        ]),
                        grid,
                        queue is null ? report : QueueCommands.AddTo(report, queue)
                    )
                );
            }
        );

    private static ApiCommand Lag()
    {
        var group = Names.Of<GroupInfo>("group", "groups", g => g.Id);
        (group.Arity, group.Description) = (
            ArgumentArity.ZeroOrOne,
            "Shows this group's partitions. Else all groups, the furthest behind first."
        );
        var watch = Inputs.Flag("--watch", "Keeps it up to date until Ctrl-C.").Or("-w");
        (string Column, string?)[] ofGroups = [("group", null), ("members", "members")],
            ofOffsets = [("partition", null), ("committed", "committed"), ("end", "end_offset")];
        var sort = new SortOptions([.. ofGroups, .. ofOffsets, .. LagFigures]);
        return new(
            "lag",
            "Shows how far groups are behind, and when they will have caught up.",
            [group, Topic, watch, Watch.Interval, Watch.Count, .. sort.Symbols],
            async run =>
            {
                if ((run.Get(group) is null ? ofOffsets : ofGroups).Any(c => c.Column == sort.ColumnOf(run)))
                {
                    var use = run.Get(group) is null ? "with" : "without";
                    throw new IOException($"--sort {sort.ColumnOf(run)} works only {use} the name of a group.");
                }

                if (run.Get(watch) || run.Get(Watch.Interval) is not null || run.Get(Watch.Count) is not null)
                {
                    await Watch.RunAsync(run, AskAsync);
                    return;
                }

                run.Show(await AskAsync());

                async Task<Answer> AskAsync()
                {
                    var topic = run.Get(Topic);
                    if (run.Get(group) is not { } id)
                    {
                        var path = sort.Apply(run, "groups", usual: "lag_seconds").With("topic", topic);
                        return Answer.Of(await run.Api.ListAsync<GroupInfo>(path), LagGrid, NoGroups);
                    }

                    var offsets = await run.Api.ListAsync<GroupOffset>(
                        sort.Apply(run, ApiPath.Of("groups", id, "offsets"))
                    );
                    return Answer.Of<GroupOffset>(
                        [.. offsets.Where(o => topic is null || o.Topic == topic)],
                        OffsetGrid,
                        $"No offset of {id} was found."
                    );
                }
            }
        );
    }

    private static ApiCommand Reset()
    {
        var to = Position.Option("--to", "The new offset", TimeUse.Change, ["earliest", "latest"]);
        var shift = Inputs.Number(
            "--shift",
            "Moves the offsets by this many records; back if it is negative.",
            int.MinValue
        );
        var topics = Inputs.Texts(
            "--topic",
            "topic[:partitions]",
            "For example orders or orders:0,2. Else all partitions of the topics that the group reads."
        );
        return new(
            "reset",
            "Moves the offsets of a group that has no members.",
            [Names.Group, to, shift, topics, Inputs.Yes, Inputs.DryRun],
            async run =>
            {
                var request = (run.Get(to), run.Get(shift)) switch
                {
                    ({ Word: { } word }, null) => new ResetOffsets(word),
                    ({ Offset: { } offset }, null) => new ResetOffsets("offset", Offset: offset),
                    ({ Time: { } time }, null) => new ResetOffsets("time", Time: time),
                    (null, { } records) => new ResetOffsets("shift", Shift: records),
                    _ => throw new IOException("Give either --to or --shift. For example: --to earliest"),
                };
                request = request with
                {
                    Topics = run.All(topics) is [_, ..] some ? [.. some.Select(ParseTopic)] : null,
                };
                var path = ApiPath.Of("groups", run.Get(Names.Group), "reset");
                if (run.Get(to) is { Offset: not null } position)
                {
                    // The route takes an offset beyond all partitions for their ends, which skips every record.
                    var end = (await SendAsync(dry: true)).Partitions.Max(move => move.EndOffset);
                    if (position.RangeProblem(end, DateTimeOffset.UtcNow, mayExceed: false) is { } problem)
                    {
                        throw new IOException($"{problem} Nothing was changed. --to latest skips all records.");
                    }
                }

                await run.ChangeAsync(
                    async dry => AnswerOf(await SendAsync(dry), request, run.Get(to)),
                    $"Move the offsets of {run.Get(Names.Group)}{(request.To == "latest" ? " past any newer records too" : "")}"
                );

                Task<ResetResult> SendAsync(bool dry) =>
                    run.Api.SendAsync<ResetResult>(HttpMethod.Post, path.With("dry_run", dry), Json.Of(request));
            }
        );
    }

    private static ApiCommand Delete() =>
        new(
            "delete",
            "Deletes a group that has no members, with its offsets.",
            [Names.Group, Inputs.Yes, Inputs.DryRun],
            run =>
                run.DeleteAsync(ApiPath.Of("groups", run.Get(Names.Group)), $"Delete the group {run.Get(Names.Group)}")
        );

    private static TopicPartitions ParseTopic(string text)
    {
        return text.Split(':', 2) is [var topic, var partitions]
            ? new TopicPartitions(topic, [.. partitions.Split(',').Select(Number)])
            : new TopicPartitions(text);

        int Number(string part) =>
            int.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
                ? partition
                : throw new IOException($"--topic does not accept {text}. Write it like orders or orders:0,2");
    }

    private static Answer AnswerOf(ResetResult reset, ResetOffsets request, WrittenPosition? to)
    {
        // An earlier broker does not say it.
        var understood = reset.Understood
            ?? Understood.Reset(request, to?.Describe(DateTimeOffset.UtcNow), reset.Partitions);
        var grid = Grid.Of(
            reset.Partitions,
            ("topic", p => p.Topic),
            ("partition", p => p.Partition),
            ("old_offset", p => p.OldOffset),
            ("new_offset", p => p.NewOffset),
            ("offsets_to_end", p => p.EndOffset - p.NewOffset)
        );
        var summary = reset.Unchanged
            ? $"The offsets are there already. {Understood.NoChange}"
            : $"{(reset.DryRun ? "Would set" : "Set")} {Words.Count(reset.Partitions.Count, "offset")}.";
        var report = new Report().Line(
            summary + Effect("reads", reset.RecordsAgain, " again") + Effect("skips", reset.SkippedRecords, "")
        );
        report = reset is { CreatesGroup: true, DryRun: false }
            ? report.Line(Understood.NewGroup(isDryRun: false))
            : report;
        return new Answer(
            Json.Of(reset),
            grid,
            (
                reset.DryRun ? report.Line(understood)
                : reset.LeftOut is { } leftOut ? report.Line(leftOut)
                : report
            ).TableIfAny(grid)
        );

        string Effect(string verb, long? records, string end) =>
            records is > 0 and { } count
                ? $" The group then {verb} {(reset.UpperBound ? "up to " : "")}{Words.Count(count, "record")}{end}."
                : "";
    }

    private static Grid GroupGrid(IEnumerable<GroupInfo> groups) =>
        Grid.Of(
            groups,
            ("group", g => g.Id),
            ("state", g => g.State),
            ("type", g => g.Type),
            ("members", g => g.Members),
            ("lag", g => RecordsOf(g.Lag)),
            ("topics", g => Cell.List(g.Topics))
        );

    private static Grid MemberGrid(GroupDetail detail, QueueInfo? queue)
    {
        (string, Func<MemberInfo, Cell>)[] ofConsumerGroups =
        [
            ("target", m => TextOf(m.Target ?? [])),
            ("protocol", m => m.Protocol),
        ];
        return Grid.Of(
            detail.Members,
            [
                ("member", m => m.Id),
                ("instance", m => m.InstanceId),
                ("client_id", m => m.ClientId),
                ("host", m => m.Host),
                ("assignment", m => TextOf(m.Assignment)),
                .. detail.Group.Type == "consumer" ? ofConsumerGroups : [],
                .. queue is null ? [] : QueueCommands.MemberColumns(queue),
            ]
        );
    }

    private static Grid OffsetGrid(IEnumerable<GroupOffset> offsets) =>
        Grid.Of(
            offsets,
            [
                ("topic", o => o.Topic),
                ("partition", o => o.Partition),
                ("committed", o => o.Committed),
                ("end", o => o.EndOffset),
                .. LagColumns<GroupOffset>(o => o.Lag),
            ]
        );

    private static (string, Func<T, Cell>)[] LagColumns<T>(Func<T, LagInfo?> lagOf) =>
        [
            ("lag", item => RecordsOf(lagOf(item))),
            ("behind", item => AgeOf(lagOf(item))),
            ("trend", item => TrendOf(lagOf(item)?.Trend)),
            ("clears_in", item => Cell.Seconds(lagOf(item)?.ClearsInSeconds)),
        ];

    private static Cell RecordsOf(LagInfo? lag) =>
        lag is { UnknownPartitions: 0, UnknownReason: null } ? lag.Records : Cell.AtLeast(lag?.Records);

    private static Cell AgeOf(LagInfo? lag) =>
        lag is { Seconds: > 0 } and not { UnknownPartitions: 0, UnknownReason: null }
            ? Cell.AtLeast(Cell.Seconds(lag.Seconds))
            : Cell.Seconds(lag?.Seconds);

    private static Cell TrendOf(double? perSecond) =>
        perSecond is { } trend
            ? Cell.Decimal(trend) with
            {
                Text = trend.ToString("+0.#;-0.#;0", CultureInfo.InvariantCulture) + "/s",
                Tone = trend switch
                {
                    > 0 => Tone.Warning,
                    < 0 => Tone.Good,
                    _ => Tone.Plain,
                },
            }
            : Cell.Decimal(null);
}
