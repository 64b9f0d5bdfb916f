using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Diagnosis;
using FlyMQ.Broker.Consumption;
using FlyMQ.Coordination.Groups;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.Server.Tests.Admin.Queues;

/// <summary>The causes that take time to provoke, each beside the healthy queue that looks like it.</summary>
public sealed class QueueDiagnosisTests
{
    private static readonly DateTimeOffset Now = new(2027, 1, 2, 3, 4, 5, TimeSpan.Zero);
    private static readonly QueueContent Empty = new(NextOffset: 100, [], [], []);

    [Theory]
    [InlineData(60, 60, null, "not_fetching")]
    [InlineData(60, 60, 16.0, "not_fetching")]
    [InlineData(60, 60, 1.0, "unclear")]
    [InlineData(60, 2, null, "unclear")]
    [InlineData(5, 60, null, "ok")]
    public void Workers_do_not_fetch_if_they_have_had_the_time(int waited, int age, double? idle, string verdict) =>
        Assert.Equal(verdict, VerdictOf(Diagnose(Empty, waited, age, idle)));

    [Theory]
    [InlineData(14, 10, "unclear")]
    [InlineData(15, 10, "not_answering")]
    [InlineData(1, 2000, "locks_full")]
    public void A_worker_may_hold_records_for_a_while(int silent, int held, string verdict)
    {
        var job = new UnfinishedJob(7, JobState.InFlight, 1, 0, "m", 10);
        var content = Empty with { States = [new(held, job, 0, 0)], Holders = [new(held, job, silent)] };

        Assert.Equal(verdict, VerdictOf(Diagnose(content)));
    }

    [Theory]
    [InlineData(10, 30, "catching_up", "it finishes 30 records a second while 10 arrive, and needs about 25 s more")]
    [InlineData(10, 10, "unclear", "stays so")]
    [InlineData(35, 10, "too_slow", "Add at least 3 workers")]
    public void A_backlog_is_judged_by_its_pace(int arriving, int finished, string verdict, string words)
    {
        var diagnosis = Diagnose(Empty, change: log => log with { Rates = new ReadingRates(60, arriving, finished) });

        Assert.Equal(verdict, VerdictOf(diagnosis));
        Assert.Contains(
            words,
            diagnosis.Causes is [var cause] ? cause.NextStep : diagnosis.Summary,
            StringComparison.Ordinal
        );
    }

    [Theory]
    [InlineData(5, "ok", "backoff")]
    [InlineData(20, "backoff", null)]
    public void A_short_back_off_is_only_a_warning(int seconds, string verdict, string? warning)
    {
        var dueMs = Now.AddSeconds(seconds).ToUnixTimeMilliseconds();
        var diagnosis = Diagnose(
            Empty with
            {
                States = [new(1, new(7, JobState.Backoff, 2, dueMs), dueMs, dueMs)],
            },
            waited: 0
        );

        Assert.Equal((verdict, warning), (VerdictOf(diagnosis), diagnosis.Warnings.SingleOrDefault()?.Reason));
    }

    [Theory]
    [InlineData(60, 0, "key_blocked")]
    [InlineData(60, 9, "unclear")]
    [InlineData(5, 0, "ok")]
    public void A_key_in_flight_is_blamed_if_nothing_else_can_be_delivered(int waited, int ready, string verdict)
    {
        var job = new UnfinishedJob(7, JobState.InFlight, 1, 0, "m", 10);
        JobsInState[] others = ready == 0 ? [] : [new(ready, new(8, JobState.Waiting, 0, 0), 0, 0)];
        var content = Empty with { States = [new(1, job, 0, 0), .. others], Blocking = new(job, 50) };

        Assert.Equal(verdict, VerdictOf(Diagnose(content, waited)));
    }

    [Theory]
    [InlineData(true, "open_transaction")]
    [InlineData(false, "unclear")]
    public void An_open_transaction_holds_only_a_group_that_reads_committed(bool readsCommitted, string verdict) =>
        Assert.Equal(
            verdict,
            VerdictOf(
                Diagnose(Empty, rules: new() { ReadsCommitted = readsCommitted }, change: log =>
                    log with
                    {
                        OpenOffset = 100,
                        OpenSeconds = 60,
                    }
                )
            )
        );

    [Fact]
    public void A_leader_without_memory_names_that_limit()
    {
        var content = Empty with { States = [new(5, new(7, JobState.Delayed, 0, 1), 1, 1)], LacksMemory = true };

        Assert.StartsWith(
            "Raise offsets.memory_bytes",
            Assert.Single(Diagnose(content).Causes).NextStep,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void A_topic_that_no_worker_subscribes_to_is_named() =>
        Assert.Equal("unassigned", VerdictOf(Diagnose(Empty, isAssigned: false)));

    private static string VerdictOf(GroupDiagnosis diagnosis) =>
        diagnosis.Causes.Count == 0
            ? diagnosis.Status
            : string.Join(' ', diagnosis.Causes.Select(cause => cause.Reason));

    /// <summary>One worker, and one partition with 500 unread records.</summary>
    private static GroupDiagnosis Diagnose(
        QueueContent content,
        int waited = 60,
        int memberAge = 60,
        double? idle = 0,
        ShareRules? rules = null,
        Func<PartitionReading, PartitionReading>? change = null,
        bool isAssigned = true
    )
    {
        rules ??= new ShareRules();
        var member = new MemberFacts("anna", new MemberActivity("m", memberAge, null, IsAwaited: false));
        var place = new QueuePartitionFacts("jobs", 0, new QueueLog(0, Unread: 500), content, HasWindow: true);
        var log = new PartitionReading("jobs", 0, 0, 600, 100, 500, waited);
        var partition = new PartitionFacts(change?.Invoke(log) ?? log, null, isAssigned ? member : null, null);
        var activity = new GroupActivity(GroupState.Stable, 60, null, null, [member.Activity], [], []);
        return LagDiagnosis.Of(
            new GroupFacts(
                "workers",
                Now,
                activity,
                "simple",
                [member],
                [QueueDiagnosis.AsOfConsumer(partition, place, rules.ReadsCommitted)],
                []
            )
            {
                Queue = new QueueFacts(rules, [place]) { IdleSeconds = idle },
            }
        );
    }
}
