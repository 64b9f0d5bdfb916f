using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Diagnosis;
using FlyMQ.Broker.Consumption;
using FlyMQ.Coordination.Groups;
using static FlyMQ.Coordination.Groups.MemberChangeKind;

namespace FlyMQ.Server.Tests.Admin.Diagnosis;

/// <summary>The cases in which two causes, or a cause and a healthy group, look alike.</summary>
public sealed class LagDiagnosisTests
{
    private static readonly MemberFacts Anna = Member("anna"),
        Ben = Member("ben");

    [Theory]
    [InlineData(5.0, 14, "ok")]
    [InlineData(5.0, 16, "late")]
    [InlineData(30.0, 40, "ok")]
    [InlineData(30.0, 50, "late")]
    [InlineData(3600.0, 91, "late")]
    [InlineData(null, 60, "unclear")]
    [InlineData(null, 66, "late")]
    public void A_member_is_given_the_time_that_it_usually_takes_to_commit(double? gap, int waited, string status) =>
        Assert.Equal(status, Diagnose([Standing(0, Member("anna", gap), waited)]).Status);

    [Fact]
    public void A_slow_member_that_reads_one_partition_after_the_other_is_not_stuck()
    {
        var diagnosis = Diagnose([Standing(0, Anna), Moving(1, Anna, arriving: 0, read: 10)]);

        Assert.Equal(
            (
                "catching_up",
                "The group is catching up: it reads 10 records a second while 0 arrive, and needs about 3 min 20 s more."
            ),
            (diagnosis.Status, diagnosis.Summary)
        );
    }

    [Fact]
    public void A_member_that_keeps_up_elsewhere_is_stuck_at_a_fetched_record_or_leaves_the_partition_out()
    {
        var paused = Standing(0, Anna) with { Fetches = new FetchReading("orders", 0, 100, 40, ReadsCommitted: false) };

        Assert.Equal("stuck_record", ReasonsOf([Standing(0, Anna), KeepingUp(1, Anna)]));
        Assert.Equal(
            "The member anna fetches other partitions, but not partition 0 of orders.",
            Diagnose([paused, KeepingUp(1, Anna)]).Summary
        );
        Assert.Equal("not_committing", ReasonsOf([Standing(0, Anna), KeepingUp(1, Ben)]));
        Assert.Equal("", ReasonsOf([Standing(0, Anna), KeepingUp(1, Anna), Moving(2, Anna, arriving: 0, read: 50)]));
    }

    [Fact]
    public void A_member_whose_fetches_cannot_be_seen_is_not_said_to_make_none()
    {
        var unseen = Standing(0, Anna) with { Fetches = null };

        Assert.Equal("not_fetching", ReasonsOf([unseen]));
        Assert.Equal(
            "The member anna does not commit.",
            Diagnose([unseen with { Log = unseen.Log with { SeesFetches = false } }]).Summary
        );
    }

    [Fact]
    public void Old_records_that_were_delivered_just_now_are_not_overdue()
    {
        var standing = Standing(0, Anna);

        Assert.Equal("", ReasonsOf([standing with { Fetches = standing.Fetches! with { ResumedSeconds = 2 } }]));
    }

    [Fact]
    public void A_record_that_is_fetched_again_only_because_members_join_is_not_blamed()
    {
        var standing = Standing(0, Member("anna", gap: 60, age: 38), waited: 40);
        var repeated = standing with
        {
            Fetches = standing.Fetches! with { Repeated = new RepeatedRecord(40, 4, 39, 10) },
        };

        Assert.Equal("", ReasonsOf([repeated], Change(Joined, 38), Change(Joined, 20), Change(Joined, 10)));
        Assert.Equal("stuck_record", ReasonsOf([repeated]));
    }

    [Fact]
    public void The_marker_behind_a_stuck_record_is_no_second_suspect()
    {
        var standing = Standing(0, Anna);
        var alone = standing with { Log = standing.Log with { End = 42, Records = 1, LastRecord = 40 } };

        var cause = Diagnose([alone, KeepingUp(1, Anna)]).Causes[0];

        Assert.Equal(40, cause.LastOffset);
        Assert.Equal("flymq-cli groups reset billing --topic orders:0 --to 41", cause.Commands[^1]);
    }

    [Fact]
    public void A_stuck_record_stays_named_after_its_consumer_is_stopped_until_the_group_is_reset()
    {
        var stopped = Stopped(Standing(0, reader: null, waited: 700));
        var repeated = stopped with { Fetches = stopped.Fetches! with { Repeated = new(40, 20, 700, 601) } };
        var keptUp = Stopped(Standing(1, reader: null, waited: 599));
        var wasReset = repeated with
        {
            Committed = new("orders", 0, 40, 100),
            Log = repeated.Log with { StandingSeconds = 100 },
        };

        Assert.Equal("stuck_record no_members", ReasonsOf([repeated]));
        Assert.Equal("stuck_record no_members", ReasonsOf([stopped, keptUp]));
        Assert.Equal("no_members", ReasonsOf([stopped]));
        Assert.Equal("no_members", ReasonsOf([wasReset]));

        static PartitionFacts Stopped(PartitionFacts p) =>
            p with
            {
                Committed = p.Committed!.Value with { AgeSeconds = 600 },
                Fetches = p.Fetches! with { IdleSeconds = 600 },
            };
    }

    [Theory]
    [InlineData(41, "--limit 1", "--to 41")]
    [InlineData(1040, "--limit 10", "--to OFFSET")]
    public void Only_a_record_that_is_surely_the_bad_one_is_skipped_by_the_given_command(
        int end,
        string show,
        string to
    )
    {
        var standing = Standing(0, Anna);
        var last = standing with { Log = standing.Log with { End = end, Records = end - 40 } };

        var commands = Diagnose([last, KeepingUp(1, Anna)]).Causes[0].Commands;

        Assert.Equal(
            [
                $"flymq-cli consume orders --partition 0 --from 40 {show}",
                $"flymq-cli groups reset billing --topic orders:0 {to}",
            ],
            commands
        );
    }

    [Theory]
    [InlineData(2, "rebalancing")]
    [InlineData(16, "no_members")]
    public void A_consumer_that_keeps_restarting_is_not_missed_between_two_starts(int left, string reason)
    {
        var changes = Enumerable
            .Range(0, 5)
            .Reverse()
            .SelectMany(i => new[] { Change(Joined, left + 1 + (10 * i)), Change(Left, left + (10 * i)) });

        Assert.Equal(reason, ReasonsOf([Standing(0, reader: null)], [.. changes]));
    }

    [Fact]
    public void Members_that_start_or_stop_together_are_no_storm_of_rebalances()
    {
        MemberChange[] changes =
        [
            .. Enumerable
                .Range(0, 4)
                .SelectMany(i => new[] { Change(Joined, 28 - (2 * i)), Change(Rejoined, 27 - (2 * i)) }),
            .. Enumerable.Range(0, 3).Select(i => Change(Left, 5 - i)),
        ];

        var diagnosis = Diagnose([KeepingUp(0, Anna)], changes);

        Assert.Equal(("ok", 0), (diagnosis.Status, diagnosis.Warnings.Count));
    }

    [Theory]
    [InlineData(0, "The group keeps rebalancing, because ben on 192.0.2.1 left 3 times in the last 1 min 50 s.")]
    [InlineData(200, null)]
    public void Rebalances_of_a_group_that_keeps_up_are_a_warning_until_they_are_over(int ago, string? warning)
    {
        var changes = Enumerable
            .Range(0, 3)
            .SelectMany(i =>
                new[]
                {
                    Change(Left, ago + 110 - (50 * i)) with
                    {
                        Reason = "poll timeout",
                    },
                    Change(Joined, ago + 100 - (50 * i)),
                }
            );

        var diagnosis = Diagnose([KeepingUp(0, Anna)], [.. changes]);

        Assert.Equal(("ok", warning), (diagnosis.Status, diagnosis.Warnings.SingleOrDefault()?.Summary));
        Assert.All(diagnosis.Warnings, w =>
            Assert.Equal("The member ben on 192.0.2.1 left 10 s ago, and said: \"poll timeout\"", w.Evidence[0])
        );
    }

    [Theory]
    [InlineData(true, "open_transaction")]
    [InlineData(false, "not_committing")]
    public void An_open_transaction_holds_only_a_reader_of_committed_records(bool readsCommitted, string reason)
    {
        var standing = Standing(0, Anna);
        var held = standing with
        {
            Log = standing.Log with { OpenOffset = 40, OpenSeconds = 100 },
            Fetches = standing.Fetches! with { ReadsCommitted = readsCommitted },
            Transaction = new TransactionOwner(7, Transaction: null, Hangs: true),
        };

        var cause = Assert.Single(Diagnose([held]).Causes);

        Assert.Equal(reason, cause.Reason);
        Assert.Equal(
            readsCommitted ? ["flymq-cli transactions abort orders --partition 0 --start-offset 40"] : [],
            cause.Commands
        );
    }

    [Theory]
    [InlineData(8, 35, "Add 2 members. A member reads about 35 records a second, so 3 would catch up.")]
    [InlineData(4, 15, "Add 3 members. A member reads about 15 records a second, so 4 would catch up.")]
    [InlineData(2, 6, "so the group needs 4 members, but it has partitions for only 2.")]
    public void More_members_take_whole_partitions(int partitions, double read, string step)
    {
        var all = Enumerable.Range(0, partitions).Select(p => Moving(p, Anna, arriving: 10, read / partitions));

        var cause = Assert.Single(Diagnose([.. all]).Causes);

        Assert.Equal("too_slow", cause.Reason);
        Assert.EndsWith(step, cause.NextStep, StringComparison.Ordinal);
    }

    [Fact]
    public void One_slow_member_is_named() =>
        Assert.Equal(
            "The member anna is slower than the producers: it reads 4 records a second while 10 arrive.",
            Diagnose([Moving(0, Anna, arriving: 10, read: 4), KeepingUp(1, Ben)]).Summary
        );

    [Theory]
    [InlineData(5, "")]
    [InlineData(20, "no_members")]
    public void Consumers_that_assign_their_own_partitions_count_while_they_commit(int lastCommit, string reason)
    {
        var facts = FactsOf([Moving(0, reader: null, arriving: 1, read: 10)], []);

        var diagnosis = LagDiagnosis.Of(
            facts with
            {
                Activity = facts.Activity with { WithoutMember = new(lastCommit, 5) },
            }
        );

        Assert.Equal(reason, string.Concat(diagnosis.Causes.Select(cause => cause.Reason)));
    }

    [Theory]
    [InlineData(
        90,
        "Retention may delete unread records of partition 0 of orders in 1 min 30 s, at 1970-01-01 00:01 UTC."
    )]
    [InlineData(110, null)]
    public void Retention_is_a_warning_if_it_is_faster_than_a_group_that_catches_up(int headroom, string? warning)
    {
        var moving = Moving(0, Anna, arriving: 0, read: 10);

        var diagnosis = Diagnose([moving with { Log = moving.Log with { HeadroomSeconds = headroom } }]);

        Assert.Equal(warning, diagnosis.Warnings.SingleOrDefault()?.Summary);
    }

    [Fact]
    public void Retention_overtakes_a_slow_group_later_than_one_that_stands()
    {
        double SecondsOf(PartitionFacts p) =>
            Diagnose([p with { Log = p.Log with { HeadroomSeconds = 3600 } }])
                .Warnings[0]
                .Deadline!.Value.ToUnixTimeSeconds();

        Assert.Equal((3600, 7200), (SecondsOf(Standing(0, Anna)), SecondsOf(Moving(0, Anna, arriving: 10, read: 5))));
    }

    [Fact]
    public void An_offset_beyond_the_end_is_not_taken_for_a_group_that_has_caught_up()
    {
        var beyond = KeepingUp(0, Anna) with { Committed = new OffsetActivity("orders", 0, 5000, 1) };

        var diagnosis = Diagnose([beyond]);

        Assert.Equal(("unclear", "offset_beyond_end"), (diagnosis.Status, Assert.Single(diagnosis.Warnings).Reason));
    }

    [Fact]
    public void A_quota_is_named_without_its_limit_to_a_user_who_may_not_list_quotas()
    {
        var moving = Moving(0, Anna, arriving: 10, read: 1);
        var quota = new QuotaHold("consumer_byte_rate", 1024, "secret-user", "", 2, 0);
        var facts = FactsOf([moving with { Fetches = moving.Fetches! with { Quota = quota } }], []);

        var (hidden, shown) = (LagDiagnosis.Of(facts), LagDiagnosis.Of(facts with { ShowsQuotas = true }));

        Assert.DoesNotContain(
            "secret-user",
            System.Text.Json.JsonSerializer.Serialize(hidden),
            StringComparison.Ordinal
        );
        Assert.Equal(
            ["flymq-cli quotas set --for user=secret-user --for client-id consumer_byte_rate=2048"],
            Assert.Single(shown.Causes).Commands
        );
    }

    [Theory]
    [InlineData("it's; rm", @"flymq-cli groups reset 'it'\''s; rm' --topic t:0 --to 1")]
    [InlineData("-g", "flymq-cli groups reset --topic t:0 --to 1 -- -g")]
    [InlineData("a\e[2J", null)]
    public void A_name_stays_text_in_a_command(string group, string? command) =>
        Assert.Equal(command, Phrases.Reset(group, "t", 0, "1").SingleOrDefault());

    private static MemberFacts Member(string name, double? gap = 5, double age = 1000) =>
        new(name, new MemberActivity(name, age, gap is { } seconds ? new(1, seconds) : null, IsAwaited: false));

    private static MemberChange Change(MemberChangeKind kind, double age) => new(kind, age, "ben", "/192.0.2.1");

    /// <summary>The member has fetched all records, and its offset stands at 40.</summary>
    private static PartitionFacts Standing(int partition, MemberFacts? reader, double waited = 100) =>
        new(
            new PartitionReading("orders", partition, 0, 1040, 40, 1000, waited)
            {
                CommittedWaitSeconds = waited + 1,
                StandingSeconds = waited,
                Rates = new ReadingRates(100, 0, 0),
                RecentRecords = 1000,
                RecentSeconds = 100,
                SeesFetches = true,
            },
            new OffsetActivity("orders", partition, 40, 1),
            reader,
            new FetchReading("orders", partition, 0, 1040, ReadsCommitted: false) { ResumedSeconds = waited }
        );

    private static PartitionFacts Moving(int partition, MemberFacts? reader, double arriving, double read)
    {
        var standing = Standing(partition, reader);
        return standing with { Log = standing.Log with { StandingSeconds = 0, Rates = new(100, arriving, read) } };
    }

    private static PartitionFacts KeepingUp(int partition, MemberFacts reader)
    {
        var standing = Standing(partition, reader, waited: 0);
        return standing with { Log = standing.Log with { End = 40, Records = 0, Rates = null } };
    }

    private static GroupFacts FactsOf(PartitionFacts[] partitions, MemberChange[] changes)
    {
        List<MemberFacts> members = [.. partitions.Select(p => p.Reader).OfType<MemberFacts>().Distinct()];
        var state = members.Count > 0 ? GroupState.Stable : GroupState.Empty;
        var activity = new GroupActivity(state, 1000, null, null, [], changes, []);
        return new GroupFacts("billing", DateTimeOffset.UnixEpoch, activity, "range", members, partitions, []);
    }

    private static GroupDiagnosis Diagnose(PartitionFacts[] partitions, params MemberChange[] changes) =>
        LagDiagnosis.Of(FactsOf(partitions, changes));

    private static string ReasonsOf(PartitionFacts[] partitions, params MemberChange[] changes) =>
        string.Join(' ', Diagnose(partitions, changes).Causes.Select(cause => cause.Reason));
}
