using FlyMQ.Broker.Tests.Sharing.Simulation;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Protocol;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.ShareGroups.Sessions;
using FlyMQ.ShareGroups.Windows;
using static FlyMQ.Broker.Tests.Sharing.Simulation.SimulatedCoordinator;
using static FlyMQ.ShareGroups.Windows.AcknowledgeType;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>A window and a shard with order by key, and more jobs that cannot run than the window has room for.</summary>
public sealed class DelayedKeyTests
{
    private const int Holder = 1;
    private const long Hour = 3_600_000;
    private const ulong Other = ulong.MaxValue;

    private readonly SimulatedCoordinator _coordinator = new(new Random(1));
    private readonly List<RecordFacts> _log = [];
    private ShareRules _rules = new() { OrdersByKey = true, MaxWaiting = 100 };
    private ShareWindow _window = null!;
    private ShareTime _now = new(NowMs: 0, UnixMs: 1_800_000_000_000);
    private long _first;

    private long End => _first + _log.Count;

    [Theory, InlineData(0), InlineData((1L << 32) - 5000)]
    [Trait("scaled", "queues")]
    public void Delayed_jobs_hold_up_their_own_keys_and_no_other(long first)
    {
        var (count, random) = (TestSize.Of(10_000, 1_000_000), new Random(1));
        _rules = _rules with { MaxWaiting = count / 10 };
        Begin(first);
        for (var i = 0; i < count; i++)
        {
            Append((ulong)random.NextInt64(), delayMs: Hour + random.NextInt64(24 * Hour));
        }

        var (soon, late) = (_log.MinBy(job => job.DeliverAtMs), _log.MaxBy(job => job.DeliverAtMs));
        var (behindSoon, behindLate, free) = (Append(soon.KeyHash), Append(late.KeyHash), Append(Other));

        Assert.Equal([free], Drain());
        Assert.InRange(_window.Bytes, 20L * count, 26L * count);
        Assert.InRange(_coordinator.Committed!.Pages.Sum(SharePositions.BytesOf), 0, 13L * count);

        Load();
        Append(_log[count / 2].KeyHash);
        Assert.Equal([Append(Other)], Drain());
        _now = _now with { UnixMs = soon.DeliverAtMs };
        Assert.Equal([soon.Offset, behindSoon], Drain());
        Assert.Contains(behindLate, Report(JobState.Blocked).Listed.Select(job => job.Offset));
    }

    [Theory, InlineData(false), InlineData(true)]
    public void Due_jobs_behind_a_delayed_one_hold_up_no_other_key_and_keep_their_order(bool isLoadedAgain)
    {
        Begin();
        long[] held = [Append(1, delayMs: Hour), .. Many(500, _ => 1)];

        Assert.Equal([Append(Other)], Drain());
        Assert.Equal((0, 500), Report(JobState.Blocked).Blocking is var (job, count) ? (job.Offset, count) : default);

        if (isLoadedAgain)
        {
            Load();
        }

        Assert.Empty(Drain());
        Pass(Hour);
        Assert.Equal(held, Drain());
        Assert.Equal(0, _window.Bytes);
    }

    [Fact]
    public void Jobs_in_back_off_hold_up_no_other_key_and_keep_their_order()
    {
        _rules = _rules with { BackoffMs = 60_000 };
        Begin();
        var failing = Many(300, i => (ulong)(i / 2) + 1);

        Assert.Equal(failing.Where(offset => offset % 2 == 0), Drain(Release).Order());
        Assert.Equal([Append(Other)], Drain());

        Pass(60_000);
        Assert.Equal(failing, Drain().OrderBy(offset => offset / 2));
    }

    [Fact]
    public void Jobs_behind_one_that_has_woken_before_its_time_hold_up_no_other_key()
    {
        Begin();
        Append(2, delayMs: 5000);
        var early = Append(1, delayMs: Hour);
        Assert.Empty(Drain());
        Pass(5000);
        Assert.Equal([0], Drain());
        Assert.Equal(1, _window.Totals.Delayed);

        var behind = Many(500, _ => 1);

        Assert.Equal([Append(Other)], Drain());
        Pass(Hour);
        Assert.Equal([early, .. behind], Drain());
    }

    [Theory, InlineData("purge"), InlineData("compaction"), InlineData("no order"), InlineData("no delay")]
    public void Jobs_go_on_when_nothing_holds_their_key_any_more(string cause)
    {
        Begin();
        Append(1, delayMs: Hour);
        var behind = Many(200, _ => 1);
        Assert.Empty(Drain());

        switch (cause)
        {
            case "purge":
                _window.SkipDeleted(1, _now);
                break;
            case "compaction":
                _log[0] = _log[0] with { Offset = -1 };
                Pass(Hour);
                break;
            default:
                _window.Follow(
                    cause == "no order" ? _rules with { OrdersByKey = false } : _rules with { MaxDelayMs = 0 },
                    _now
                );
                break;
        }

        Assert.Equal(cause == "no delay" ? [0, .. behind] : behind, Drain());
    }

    private long Append(ulong? key, long delayMs = 0)
    {
        _log.Add(new RecordFacts(End, _now.UnixMs, delayMs == 0 ? 0 : _now.UnixMs + delayMs, key));
        return End - 1;
    }

    private long[] Many(int count, Func<int, ulong> keyOf) =>
        [.. Enumerable.Range(0, count).Select(i => Append(keyOf(i)))];

    private void Pass(long ms) => _now = _now with { UnixMs = _now.UnixMs + ms };

    private QueueContent Report(JobState state) =>
        new QueueTally(
            new("jobs", 0, 0, 0),
            new([], Limit: 100, state),
            _now,
            new Dictionary<int, ShareSession>()
        ).Begin(_window)();

    private void Begin(long first = 0)
    {
        _first = first;
        _coordinator.Answer(
            (shares, effects) => shares.Reset(Group, [(Partition, first)], "/host", effects, _coordinator.Context)
        );
        Load();
    }

    private void Load()
    {
        var loaded = _coordinator.Answer(
            (shares, effects) => shares.Load(Group, Partition, 1, effects, _coordinator.Context)
        );
        _window = new ShareWindow(new(loaded.Head!, loaded.Pages!), new ShareLog(0, long.MaxValue), _rules, new());
        _window.BoundDueTimes(_now);
    }

    /// <summary>Lets the window store, wake and read until it has nothing more to do.</summary>
    private void Settle()
    {
        while (true)
        {
            _window.Tick(_now);
            if (_window.Changes.WantsStore)
            {
                var (head, pages) = _window.BeginStore();
                Assert.Equal(
                    ErrorCode.None,
                    _coordinator.Answer((shares, effects) => shares.Store(Group, Partition, head, pages, effects))
                );
                _window.Changes.EndStore(isCommitted: true);
            }
            else if (_window.OffsetToInspect is var from && from < End)
            {
                var until = Math.Min(from + 2048, End);
                var facts = _log[(int)(from - _first)..(int)(until - _first)].FindAll(job => job.Offset >= 0);
                _window.Inspect(from, until, [new(from, until - 1)], [.. facts], _now);
            }
            else
            {
                return;
            }
        }
    }

    /// <summary>A worker fetches once, and answers.</summary>
    private List<long> Take(AcknowledgeType type)
    {
        Settle();
        List<AcquiredRun> runs = [];
        if (_window.OffsetToAcquire() is var first && first < _window.NextOffset)
        {
            _window.Acquire(first, [new(first, _window.NextOffset - 1)], new(Holder, 2000, false), _now, runs);
        }

        var answers = runs.ConvertAll(run => new Acknowledgement(run.First, run.Last, [(sbyte)type]));
        Assert.Equal(ErrorCode.None, _window.Acknowledge(Holder, answers, _now));
        return [.. runs.SelectMany(run => Enumerable.Sequence(run.First, run.Last, 1))];
    }

    private List<long> Drain(AcknowledgeType type = Accept)
    {
        List<long> all = [];
        while (Take(type) is [_, ..] some)
        {
            all.AddRange(some);
        }

        return all;
    }
}
