using FlyMQ.Protocol;
using FlyMQ.Queues.Sessions;
using FlyMQ.Records;

namespace FlyMQ.Queues.Tests;

public sealed class HeldLocksTests
{
    private static readonly TopicIdPartition One = new(Guid.Empty, 1),
        Other = new(Guid.Empty, 2);

    private readonly HeldLocks _held = new(maxProcessingMs: 100_000) { LockMs = 30_000 };

    [Fact]
    public async Task Answers_that_come_together_go_together_and_complete_with_the_verdict()
    {
        var answers = Array.ConvertAll([Grant(7), Grant(3, Other), Grant(5)], Accept);

        var sent = _held.Take(renewals: false);

        Assert.Equal(
            [
                [3L],
                [5L, 7L],
            ],
            sent.Select(locks => locks.Select(one => one.First).ToArray())
        );
        Assert.DoesNotContain(answers, answer => answer.IsCompleted);
        sent.ForEach(locks => _held.Settle(locks, renewals: false, ErrorCode.None, 0));
        Assert.DoesNotContain(false, await Task.WhenAll(answers));
        Assert.True(_held.IsEmpty);
    }

    [Fact]
    public async Task One_lost_lock_does_not_spoil_the_answers_beside_it()
    {
        var answers = Enumerable.Range(0, 64).Select(offset => Accept(Grant(offset))).ToList();

        var requests = 0;
        for (; _held.Take(renewals: false) is [var sent]; requests++)
        {
            var error = sent.Exists(one => one.First == 41) ? ErrorCode.InvalidRecordState : ErrorCode.None;
            _held.Settle(sent, renewals: false, error, 0);
        }

        Assert.Equal(Enumerable.Range(0, 64).Select(offset => offset != 41), await Task.WhenAll(answers));
        Assert.InRange(requests, 1, 20);
    }

    [Fact]
    public async Task An_answer_is_sent_again_after_a_passing_error_until_its_lock_runs_out()
    {
        var answer = Accept(Grant(0));

        Assert.True(_held.Settle(_held.Take(renewals: false).Single(), renewals: false, ErrorCode.RequestTimedOut, 0));
        Assert.True(_held.Settle(_held.Take(renewals: false).Single(), renewals: false, ErrorCode.NotCoordinator, 0));
        _held.Tick(30_000);

        Assert.False(await answer);
        Assert.Empty(_held.Take(renewals: false));
    }

    [Fact]
    public async Task A_former_leader_loses_the_locks_of_that_partition_alone()
    {
        var (running, elsewhere) = (Grant(1), Grant(1, Other));
        var answer = Accept(Grant(0));

        _held.Settle(_held.Take(renewals: false).Single(), renewals: false, ErrorCode.NotLeaderOrFollower, 0);

        Assert.False(await answer);
        Assert.Equal((true, false), (running.Lost.IsCancellationRequested, elsewhere.Lost.IsCancellationRequested));
    }

    [Fact]
    public void A_lock_is_renewed_until_the_processing_time_since_its_reading_is_over()
    {
        var job = Grant(0);
        List<long> renewed = [];
        long now;
        for (now = 0; !job.HasEnded; now += 1000)
        {
            Assert.True(now != 25_000 || _held.TryHandOut(job, now));
            _held.Tick(now);
            foreach (var sent in _held.Take(renewals: true))
            {
                renewed.Add(now / 1000);
                _held.Settle(sent, renewals: true, ErrorCode.None, now);
            }
        }

        Assert.Equal([10, 20, 30, 40, 50, 60, 70, 80, 90, 100, 110, 120], renewed);
        Assert.Equal(151_000, now);
    }

    [Fact]
    public void A_doubtful_lock_is_renewed_at_once_and_only_once()
    {
        var job = Grant(0);

        foreach (var now in new long[] { 1, 2 })
        {
            _held.RenewNow(now);
            _held.Tick(now);
        }

        Assert.Equal([job], _held.Take(renewals: true).Single());
    }

    [Fact]
    public void A_lock_that_cannot_be_renewed_holds_until_it_runs_out()
    {
        var job = Grant(0);
        _held.Tick(10_000);
        _held.Settle(_held.Take(renewals: true).Single(), renewals: true, ErrorCode.InvalidRecordState, 10_000);
        _held.CanRenew = false;
        Grant(1);

        _held.Tick(29_999);

        Assert.Empty(_held.Take(renewals: true));
        Assert.Equal((true, false), (_held.TryHandOut(job, 29_999), _held.TryHandOut(job, 30_000)));
    }

    [Fact]
    public async Task The_answer_to_an_earlier_delivery_is_not_sent_for_a_later_one()
    {
        var earlier = Accept(Grant(0));

        var later = Grant(0);

        Assert.False(await earlier);
        Assert.Empty(_held.Take(renewals: false));
        Assert.False(later.HasEnded);
    }

    [Fact]
    public void A_fetch_waits_long_only_while_no_answer_can_come()
    {
        Assert.Equal(HeldLocks.IdleWaitMs, _held.FetchWaitMs(0));
        var job = Grant(0);
        Assert.Equal([2, 10, 100], new long[] { 0, 40, 5000 }.Select(_held.FetchWaitMs));
        Accept(job);
        Assert.Equal(0, _held.FetchWaitMs(5000));
    }

    private RecordLock Grant(long offset, TopicIdPartition? partition = null)
    {
        var granted = new RecordLock(partition ?? One, offset, offset);
        _held.Add(granted, nowMs: 0);
        return granted;
    }

    private Task<bool> Accept(RecordLock held) => _held.Answer(held, AcknowledgeType.Accept, nowMs: 0);
}
