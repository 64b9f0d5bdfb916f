using FlyMQ.Broker.Tests.Sharing.Simulation;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Letters;
using FlyMQ.ShareGroups.Windows;
using static FlyMQ.Broker.Tests.Sharing.Simulation.SimulatedCoordinator;
using static FlyMQ.ShareGroups.Windows.AcknowledgeType;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>A window and a shard with very many dead or delayed jobs, a wrong clock, and resets.</summary>
public sealed class ColdPageTests
{
    private const int Holder = 1;
    private const long Hour = 3_600_000;

    private readonly SimulatedCoordinator _coordinator = new(new Random(1));
    private ShareWindow _window = null!;
    private ShareTime _now = new(NowMs: 0, UnixMs: 1_800_000_000_000);

    public ColdPageTests() => Reset(0);

    private long StoredBytes => _coordinator.Committed!.Pages.Sum(SharePositions.BytesOf);

    [Fact]
    public void Packed_runs_come_back_as_they_were()
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var (random, jobs) = (new Random(seed), new SortedDictionary<long, ColdRun>());
            List<ColdRun> runs = [];
            for (var round = 0; round < 3; round++)
            {
                ColdRun[] edits =
                [
                    .. from i in Enumerable.Range(0, 300)
                    where random.Next(3) > 0
                    select new ColdRun(
                        (1L << 40) + i,
                        Math.Min(1, random.Next(4)),
                        (sbyte)(7 * random.Next(2)),
                        100,
                        seed % 2 == 0,
                        random.Next(2) * _now.UnixMs
                    )
                    {
                        KeyHash = (ulong)random.Next(2) * ulong.MaxValue,
                        IsBlocked = seed % 3 == 0,
                    },
                ];
                Array.ForEach(edits, edit => jobs[edit.First] = edit);
                runs = ColdRuns.Unpack(ColdRuns.Pack(ColdRuns.Merge(runs, edits)));
            }

            var single = runs.SelectMany(run =>
                Enumerable.Range(0, run.Count).Select(i => run.Within(run.First + i, run.First + i + 1))
            );
            Assert.True(jobs.Values.Where(job => job.Count > 0).SequenceEqual(single), $"seed {seed}");
        }
    }

    [Fact]
    [Trait("scaled", "queues")]
    public void Delayed_jobs_take_a_few_bytes_each_and_all_come_at_their_times()
    {
        var (count, random) = (TestSize.Of(120_000, 1_000_000), new Random(1));
        var dues = Enumerable
            .Range(0, count)
            .Select(_ => _now.UnixMs + 2000 + random.NextInt64(24 * Hour))
            .Append(0)
            .ToArray();
        while (_window.NextOffset <= count)
        {
            var (from, until) = (_window.OffsetToInspect, Math.Min(_window.NextOffset + 2048, count + 1));
            RecordFacts[] facts =
            [
                .. Enumerable
                    .Range((int)from, (int)(until - from))
                    .Select(i => new RecordFacts(i, _now.UnixMs, dues[i], null)),
            ];
            _window.Inspect(from, until, [new(from, until - 1)], facts, _now);
            Store();
        }

        Assert.Equal([count], Take(Accept));
        Assert.InRange(Math.Max(_window.Bytes, StoredBytes), 0, 5L * count);

        Load();
        List<long> delivered = [];
        for (var hour = 0; hour < 3; hour++)
        {
            _now = _now with { UnixMs = _now.UnixMs + Hour };
            while (Take(Accept) is [_, ..] some)
            {
                delivered.AddRange(some);
            }

            Assert.Equal(
                Enumerable.Range(0, count).Where(i => dues[i] <= _now.UnixMs).Select(i => (long)i),
                delivered.Order()
            );
        }
    }

    [Fact]
    [Trait("scaled", "queues")]
    public void Rejected_jobs_take_bits_and_a_redrive_brings_back_just_those()
    {
        var (count, random) = (TestSize.Of(100_000, 3_000_000), new Random(1));
        List<long> rejected = [];
        for (long first = 0; first < count; first += 2000)
        {
            Acquire(first, first + 1999);
            List<sbyte> types =
            [
                .. Enumerable.Range(0, 2000).Select(_ => (sbyte)(random.Next(2) == 0 ? Accept : Reject)),
            ];
            rejected.AddRange(types.Index().Where(one => one.Item == (sbyte)Reject).Select(one => first + one.Index));
            Assert.Equal(ErrorCode.None, _window.Acknowledge(Holder, [new(first, first + 1999, types)], _now));
            Store();
        }

        Assert.Equal(0, _window.Bytes);
        Assert.InRange(StoredBytes, 0, count / 2);

        Load();
        Assert.Equal(new DeadOutcome(rejected.Count, 0, 0), _window.ChangeDead(new(Discards: false)));
        List<long> delivered = [];
        while (Take(Accept) is [_, ..] some)
        {
            delivered.AddRange(some);
        }

        Assert.Equal(rejected, delivered.Order());
        Assert.Equal(0, StoredBytes);
    }

    [Fact]
    public void No_number_of_redrives_runs_a_finished_job_again()
    {
        Give(Reject, 0, 99);
        for (var offset = 0; offset < 100; offset += 2)
        {
            _window.ChangeDead(new(Discards: false, Offsets: [offset]));
            Assert.Equal([offset], Take(Accept));
        }

        Load();
        _window.ChangeDead(new(Discards: false));

        Assert.Equal(Enumerable.Range(0, 50).Select(i => (2L * i) + 1), Take(Accept));
    }

    [Theory, InlineData(500), InlineData(60_000)]
    public void A_back_off_that_a_wrong_clock_has_set_begins_anew(long backoffMs)
    {
        var right = _now;
        _window.Follow(_window.Rules with { BackoffMs = backoffMs }, _now);
        _now = right with { UnixMs = right.UnixMs + (2 * 365 * 24 * Hour) };
        Give(Release, 0, 0);

        _now = right;
        _window.BoundDueTimes(_now);

        Assert.Empty(Take(Accept));
        _now = right with { UnixMs = right.UnixMs + backoffMs };
        Assert.Equal([0], Take(Accept));
    }

    [Fact]
    public void A_job_in_a_batch_that_cannot_be_opened_is_dead_and_runs_after_a_redrive_also_with_order()
    {
        _window.Follow(new ShareRules { OrdersByKey = true }, _now);
        void Inspect() =>
            _window.Inspect(0, 1, [new(0, 0)], [new RecordFacts(0, -1, RecordFacts.Unopened, null)], _now);
        Inspect();
        Store();
        Assert.Equal(["0 UnreadableBatch"], Dead());

        _window.ChangeDead(new(Discards: false));
        Assert.Empty(Take(Accept));
        Inspect();

        Assert.Equal([0], Take(Accept));
        Assert.Empty(_window.ColdPages);
    }

    [Fact]
    public void Dying_jobs_hold_up_no_job_whose_back_off_is_over()
    {
        var rules = new ShareRules { DeadLetterTopic = "dlq.missing", BackoffMs = 10_000 };
        Give(Reject, 0, 1999, rules);
        Give(Reject, 2000, 3999);
        Give(Release, 4000, 4000);

        _now = _now with { UnixMs = _now.UnixMs + 10_000 };

        Assert.Equal([4000], Take(Accept));
    }

    [Fact]
    public void A_redrive_brings_jobs_back_in_the_order_of_their_offsets()
    {
        for (var first = 0; first < 14_000; first += 2000)
        {
            Give(Reject, first, first + 1999);
        }

        _window.ChangeDead(new(Discards: false));

        Assert.Equal(
            Enumerable.Range(0, 6000).Select(i => (long)i),
            [.. Take(Accept), .. Take(Accept), .. Take(Accept)]
        );
    }

    [Fact]
    public void A_fetch_reads_on_although_a_delayed_job_has_become_due()
    {
        var led = new LedWindow(nowMs: 0);
        RecordFacts[] facts =
        [
            new(0, _now.UnixMs, _now.UnixMs + Hour, null),
            new(1, _now.UnixMs, _now.UnixMs + (2 * Hour), null),
        ];
        _window.Follow(new ShareRules { MaxWaiting = 7 }, _now);
        _window.Inspect(0, 2, [new(0, 1)], facts, _now);
        _window.Tick(_now with { UnixMs = _now.UnixMs + Hour });
        Store();
        led.Open(_window, coordinatorLacksMemory: false);
        _window.BeginStore();
        led.EndStore(new(ErrorCode.None));

        Assert.Equal(
            (2, true),
            led.NextStep(0, 9, 9, mayReadAhead: true) is { } ahead ? (ahead.Offset, ahead.IsInspection) : default
        );
        Assert.Equal((0, false), led.NextStep(0, 9, 9) is { } next ? (next.Offset, next.IsInspection) : (-1, true));
    }

    [Fact]
    public void A_reset_keeps_the_dead_and_dying_jobs_below_its_offset()
    {
        Give(Reject, 0, 1);
        _window.SkipDeleted(1, _now);
        Give(Reject, 2, 2, _window.Rules with { DeadLetterTopic = "dlq.jobs" });
        Give(Reject, 3, 5, new ShareRules());

        Reset(4);

        Assert.Equal(["0 Rejected, gone", "1 Rejected", "3 Rejected"], Dead());
        Assert.Equal([new DyingRecord(2, 1, Death.Rejected)], _window.Dying(10));
    }

    [Fact]
    public void Any_number_of_deleted_jobs_is_counted_in_a_few_ranges()
    {
        for (var offset = 0; offset < 1000; offset += 2)
        {
            Give(Reject, offset, offset);
            Give(Accept, offset + 1, offset + 1);
        }

        _window.SkipDeleted(1_000_000_000, _now);
        Store();
        Load();

        Assert.Equal(
            [(Death.Rejected, 500), (Death.Deleted, 999_999_000)],
            _window.Gone.GroupBy(range => (Death)range.Death).Select(same => (same.Key, same.Sum(range => range.Count)))
        );
        Assert.InRange(StoredBytes, 0, 5000);
        Assert.Equal(new DeadOutcome(0, 999_999_500, 0), _window.ChangeDead(new(Discards: false)));
        Assert.Equal(new DeadOutcome(500, 0, 0), _window.ChangeDead(new(Discards: true, Reason: Death.Rejected)));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void A_topic_that_begins_above_0_has_no_dead_jobs_below(bool isMirrored)
    {
        var head = new ShareHeadValue { BeginsAtStart = !isMirrored };
        _window = new(
            new(head, []),
            new ShareLog(isMirrored ? 0 : 990, 1000),
            new() { IsMirrored = isMirrored },
            new()
        );

        _window.SkipDeleted(990, _now);
        _window.SkipDeleted(992, _now);

        Assert.Equal(["990 Deleted, gone"], Dead());
    }

    private IEnumerable<string> Dead() =>
        DeadTally
            .Of(_window.ColdPages, _window.Gone, new("jobs", 0, 0, 0), Death.None, limit: 100)!
            .Listed.Select(one => $"{one.First} {one.Reason}{(one.Deliveries is null ? ", gone" : "")}");

    private void Reset(long offset)
    {
        _coordinator.Answer(
            (shares, effects) => shares.Reset(Group, [(Partition, offset)], "/host", effects, _coordinator.Context)
        );
        Load();
    }

    private void Load()
    {
        var loaded = _coordinator.Answer(
            (shares, effects) => shares.Load(Group, Partition, 1, effects, _coordinator.Context)
        );
        _window = new ShareWindow(new(loaded.Head!, loaded.Pages!), new ShareLog(0, long.MaxValue), new(), new());
    }

    private void Store()
    {
        while (_window.Changes.WantsStore)
        {
            var (head, pages) = _window.BeginStore();
            Assert.Equal(
                ErrorCode.None,
                _coordinator.Answer((shares, effects) => shares.Store(Group, Partition, head, pages, effects))
            );
            _window.Changes.EndStore(isCommitted: true);
        }
    }

    private List<AcquiredRun> Acquire(long first, long last)
    {
        List<AcquiredRun> runs = [];
        _window.NoteUndelayed(first, last + 1);
        _window.Acquire(first, [new(first, last)], new(Holder, 2000, false), _now, runs);
        return runs;
    }

    /// <summary>A worker answers new jobs.</summary>
    private void Give(AcknowledgeType type, long first, long last, ShareRules? rules = null)
    {
        _window.Follow(rules ?? _window.Rules, _now);
        Acquire(first, last);
        Assert.Equal(ErrorCode.None, _window.Acknowledge(Holder, [new(first, last, [(sbyte)type])], _now));
        Store();
    }

    /// <summary>A worker answers some of the due jobs that the window has read.</summary>
    private List<long> Take(AcknowledgeType type)
    {
        _window.Tick(_now);
        Store();
        var first = _window.OffsetToAcquire();
        var runs = first < _window.NextOffset ? Acquire(first, _window.NextOffset - 1) : [];
        _window.Acknowledge(
            Holder,
            runs.ConvertAll(run => new Acknowledgement(run.First, run.Last, [(sbyte)type])),
            _now
        );
        Store();
        return
        [
            .. runs.SelectMany(run => Enumerable.Range((int)run.First, (int)(run.Last - run.First + 1)))
                .Select(offset => (long)offset),
        ];
    }
}
