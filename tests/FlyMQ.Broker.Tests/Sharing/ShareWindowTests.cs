using FlyMQ.Broker.Tests.Sharing.Simulation;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Protocol;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;
using static FlyMQ.Broker.Tests.Sharing.Simulation.SimulatedCoordinator;
using static FlyMQ.ShareGroups.Windows.AcknowledgeType;
using static FlyMQ.ShareGroups.Windows.RedriveOutcome;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>A window and a shard in histories that are hard to bring about over the wire.</summary>
public sealed class ShareWindowTests
{
    private const int Holder = 1;

    /// <summary>Only letters tell of dead jobs, as in 0.2.0.</summary>
    private static readonly ShareRules Unlisted = new() { KeepsDead = false, MaxDelayMs = 0 },
        Listing = Unlisted with { KeepsDead = true };

    private readonly SimulatedCoordinator _coordinator = new(new Random(1));
    private ShareWindow _window;

    public ShareWindowTests()
    {
        Reset(0);
        _window = Load();
    }

    [Fact]
    public void Records_that_compaction_removes_are_finished_and_can_still_be_acknowledged()
    {
        Acquire(0, 3);
        Acknowledge(Release, 0, 0);
        Acknowledge(Release, 2, 3);
        Store();

        Assert.Equal([new AcquiredRun(2, 3, 2)], Acquire(2, 3));
        Acknowledge(Accept, 1, 1);
        Store();

        var progress = _coordinator.Committed!.ProgressAt(0)!.Value;
        Assert.Equal((2, 2), (progress.StartOffset, progress.Unfinished));
    }

    [Fact]
    public void A_store_is_refused_by_a_coordinator_that_has_lost_the_one_before()
    {
        Acquire(0, 299);
        Acknowledge(Accept, 256, 256);
        _window.BeginStore();
        _window.Changes.EndStore(isCommitted: true);

        Acknowledge(Accept, 257, 257);

        Assert.Equal(ErrorCode.FencedStateEpoch, Store());
        Assert.Equal(0, Load().OffsetToAcquire());
    }

    [Fact]
    public void A_session_that_begins_during_a_load_gets_nothing_from_before_a_reset()
    {
        var led = new LedWindow(nowMs: 0);
        Decide((shares, effects) => shares.Reset(Group, [(Partition, 7)], "/host", effects, _coordinator.Context));

        led.Confirm();
        led.Open(_window, coordinatorLacksMemory: false);

        Assert.Null(led.NextStep(from: 0, highWatermark: 9, lastStableOffset: 9));
        led.EndStore(new ShareAnswer(Store()));
        Assert.Equal(ErrorCode.None, led.Ending);
    }

    [Fact]
    public void A_redrive_goes_on_where_a_full_window_has_stopped_it()
    {
        Acquire(0, 2);
        Acknowledge(Reject, 0, 2);
        Store();
        _window.Follow(Unlisted with { MaxWaiting = 2 }, default);
        var letters = new LetterList(Partition, 10, 13, [(10, 0), (11, 1), (12, 2)]);
        Assert.Equal([Redriven, Redriven, Later], _window.Redrive(letters));
        Store();
        Acquire(0, 1);
        Acknowledge(Accept, 0, 1);
        Store();

        Assert.Equal([Earlier, Earlier, Redriven], Load().Redrive(letters));
    }

    [Fact]
    public void A_redrive_whose_head_is_lost_brings_nothing_back_and_uses_no_letter()
    {
        Acquire(0, 0);
        Acknowledge(Reject, 0, 0);
        Store();
        var letters = new LetterList(Partition, 0, 1, [(0, 0)]);
        _window.Redrive(letters);

        Store(losesHead: true);
        _window = Load();

        Assert.Equal(1, _window.OffsetToAcquire());
        Assert.Equal([Redriven], _window.Redrive(letters));
    }

    [Fact]
    public void No_number_of_redrives_makes_a_used_letter_count_again()
    {
        static LetterList LetterAt(long offset) => new(Partition, 2 * offset, (2 * offset) + 1, [(2 * offset, offset)]);
        Acquire(0, WindowRedrives.MaxRanges);
        Acknowledge(Reject, 0, WindowRedrives.MaxRanges);
        Store();
        for (var offset = 0; offset <= WindowRedrives.MaxRanges; offset++)
        {
            Assert.Equal([Redriven], _window.Redrive(LetterAt(offset)));
            Store();
            Acquire(offset, offset);
            Acknowledge(Accept, offset, offset);
            Store();
        }

        _window = Load();

        Assert.Equal([Earlier, Earlier], [.. _window.Redrive(LetterAt(1)), .. _window.Redrive(LetterAt(0))]);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void A_letter_brings_back_a_finished_job_only_from_a_time_without_a_list(bool isOfEarlierRelease)
    {
        _window.Follow(Unlisted with { HasColdPages = !isOfEarlierRelease }, default);
        Acquire(0, 0);
        Acknowledge(Reject, 0, 0);
        Store();
        _window = isOfEarlierRelease ? Load(Listing) : _window;
        _window.Follow(Listing, default);
        Acquire(1, 2);
        Acknowledge(Accept, 1, 1);
        Acknowledge(Reject, 2, 2);
        Store();

        var outcomes = Load(Listing).Redrive(new LetterList(Partition, 0, 3, [(0, 0), (1, 1), (2, 2)]));

        Assert.Equal([Redriven, Earlier, Redriven], outcomes);
    }

    [Fact]
    public void A_letter_brings_back_no_record_that_a_reset_has_passed_over()
    {
        Reset(5);

        var outcomes = Load(Listing).Redrive(new LetterList(Partition, 0, 1, [(0, 3)]));

        Assert.Equal([Earlier], outcomes);
    }

    [Fact]
    public void A_letter_brings_back_no_job_that_was_accepted_after_a_reset_into_a_time_without_a_list()
    {
        Acquire(0, 3);
        Acknowledge(Reject, 0, 3);
        Store();
        Reset(1);
        _window = Load(Listing);
        Acquire(1, 1);
        Acknowledge(Accept, 1, 1);
        Store();

        Assert.Equal([Redriven, Earlier], _window.Redrive(new LetterList(Partition, 0, 2, [(0, 0), (1, 1)])));
    }

    private void Reset(long offset) =>
        Decide((shares, effects) => shares.Reset(Group, [(Partition, offset)], "/host", effects, _coordinator.Context));

    private T Decide<T>(Func<ShardShares, Effects, T> decide) => _coordinator.Answer(decide);

    private ShareWindow Load(ShareRules? rules = null)
    {
        var loaded = Decide((shares, effects) => shares.Load(Group, Partition, 1, effects, _coordinator.Context));
        return new ShareWindow(
            new ShareState(loaded.Head!, loaded.Pages!),
            new ShareLog(0, 1000),
            rules ?? Unlisted,
            new()
        );
    }

    private ErrorCode Store(bool losesHead = false)
    {
        var (head, pages) = _window.BeginStore();
        var error = Decide(
            (shares, effects) =>
            {
                var outcome = shares.Store(Group, Partition, head, pages, effects);
                effects.Records.RemoveAll(record => losesHead && record is ShareHeadRecord);
                return outcome;
            }
        );
        _window.Changes.EndStore(isCommitted: error == ErrorCode.None && !losesHead);
        return error;
    }

    /// <summary>A fetch finds the batch with these offsets next in the log.</summary>
    private List<AcquiredRun> Acquire(long first, long last)
    {
        List<AcquiredRun> runs = [];
        _window.Acquire(_window.OffsetToAcquire(), [new(first, last)], new(Holder, 1000, false), default, runs);
        return runs;
    }

    private void Acknowledge(AcknowledgeType type, long first, long last) =>
        Assert.Equal(ErrorCode.None, _window.Acknowledge(Holder, [new(first, last, [(sbyte)type])], default));
}
