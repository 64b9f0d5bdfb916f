using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Protocol;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;
using static FlyMQ.Broker.Tests.Sharing.Simulation.QueueModel;
using static FlyMQ.Broker.Tests.Sharing.Simulation.SimulatedCoordinator;

namespace FlyMQ.Broker.Tests.Sharing.Simulation;

/// <summary>A mistake in a leader or a coordinator, which the simulation has to find.</summary>
public enum Mistake
{
    None,
    AnswerBeforeCommit,
    StoreWithoutFencing,
    FinishedBeforeLetter,
    HotPagesFirst,
}

/// <summary>
/// Real leaders' decisions and a real shard. Former leaders go on until they are fenced, coordinators lose power, the time
/// of day jumps, and the log loses records, and operators reset, redrive and discard. The same seed gives the same history.
/// </summary>
internal sealed class QueueSimulation
{
    private readonly List<Leader> _leaders = [];
    private readonly bool _hasResets;
    private long _nowMs,
        _unixMs = 1_000_000,
        _latestUnixMs;

    public QueueSimulation(int seed, Mistake mistake)
    {
        Random = new Random(seed);
        Mistake = mistake;
        Rules = new ShareRules
        {
            LockMs = 1000,
            DeliveryLimit = Random.Next(2, 6),
            MaxLocks = Random.Next(3, 30),
            MaxWaiting = Random.Next(5, 60),
            MaxWithoutMemory = Random.Next(1, 10),
            BackoffMs = OneIn(2) ? 200 : 0,
            MaxDelayMs = OneIn(2) ? -1 : 2000 * Random.Next(2),
            KeepsDead = !OneIn(5),
            TtlMs = OneIn(3) ? 3000 : 0,
            OrdersByKey = OneIn(2),
            DeadLetterTopic = OneIn(2) ? "" : "dlq.jobs",
        };

        // A third of the histories have no setting that bears on what becomes of a job.
        Rules =
            seed % 3 == 0
                ? new ShareRules
                {
                    LockMs = Rules.LockMs,
                    MaxLocks = Rules.MaxLocks,
                    MaxWaiting = Rules.MaxWaiting,
                }
                : Rules;
        Rules = Rules.BackoffMs > 0 && Rules.DeliveryLimit < 4 && OneIn(2) ? Rules with { BackoffMs = 1100 } : Rules;
        _hasResets = OneIn(2);
        Network = new SimulatedNetwork(Random);
        Coordinator = new SimulatedCoordinator(Random);
        Reset(offset: -1);
        Commit();
        Coordinator.MayFail = true;
        _leaders.Add(new Leader(new SimulatedShare(this, epoch: 1)));
    }

    public Random Random { get; }

    public Mistake Mistake { get; }

    public ShareRules Rules { get; }

    public ShareCounters Counters { get; } = new();

    public SimulatedLog Log { get; } = new();

    public SimulatedNetwork Network { get; }

    public SimulatedCoordinator Coordinator { get; }

    /// <summary>One for each state epoch.</summary>
    public Dictionary<long, QueueModel> Models { get; } = [];

    /// <summary>The outcomes of the redrives that were answered.</summary>
    public HashSet<RedriveOutcome> Outcomes { get; } = [];

    public ShareTime Now => new(_nowMs, _unixMs);

    private QueueModel CommittedModel => Models[Coordinator.Committed!.Head!.StateEpoch];

    /// <exception cref="InvalidDataException">An invariant is broken.</exception>
    public void Run()
    {
        for (var step = 0; step < 1500; step++)
        {
            if (OneIn(30))
            {
                Log.Append(Random, _unixMs);
            }

            Disturb();
            Step();
        }

        Network.HasFaults = Coordinator.MayFail = false;
        _leaders[..^1].ForEach(Depose);
        Commit();
        for (var step = 0; step < 100_000 && !IsDrained(); step++)
        {
            Step();
        }

        Commit();
        CommittedModel.RequireFinished(Coordinator.Committed!);
        Require(IsDrained(), "the queue never drains", Log.EndOffset);
        Require(Coordinator.IsLoadable(), "a load gives another state", 0);
    }

    private bool IsDrained() =>
        Network.IsIdle
        && _leaders[0].Share is { Led.Window: { Bytes: 0, Changes.WantsStore: false }, Loaded: { } loaded }
        && Coordinator.Committed is { Head: { } head } position
        && (head.StateEpoch, head.LoadEpoch) == (loaded.StateEpoch, loaded.LoadEpoch)
        && position.ProgressAt(0)?.LagIn(Log.StartOffset, Log.EndOffset) == 0;

    private bool OneIn(int cases) => Random.Next(cases) == 0;

    private void Disturb()
    {
        switch (Random.Next(500))
        {
            case < 3:
                _leaders.Add(new Leader(new SimulatedShare(this, _leaders[^1].Share.Epoch + 1)));
                _leaders[..^1].FindAll(_ => OneIn(3)).ForEach(Depose);
                break;
            case < 6:
                Require(Coordinator.IsLoadable(), "a load gives another state", 0);
                Coordinator.CutPower();
                CommittedModel.Stored(Coordinator.Committed, _latestUnixMs);
                break;
            case < 8:
                Commit();
                Coordinator.Compact();
                break;
            case < 10:
                _unixMs += Random.Next(-1500, 1500);
                break;
            case < 11 when OneIn(2):
                Log.StartOffset = Random.NextInt64(Log.StartOffset, Log.EndOffset + 1);
                break;
            case < 19:
                Redrive(Wake(_leaders[^1]));
                break;
            case < 23:
                _leaders[^1].LacksMemory = OneIn(2);
                break;
            case < 24 when _hasResets:
                Commit();
                Reset(Random.NextInt64(-1, Log.EndOffset + 1));
                break;
            case >= 24 and < 29:
                ChangeDead(Wake(_leaders[^1]));
                break;
            case >= 29 and < 31:
                Log.Compact(Random);
                break;
            default:
                break;
        }
    }

    private void Step()
    {
        var passedMs = Random.Next(25);
        (_nowMs, _unixMs) = (_nowMs + passedMs, _unixMs + passedMs);
        _latestUnixMs = Math.Max(_latestUnixMs, _unixMs);
        Network.PassTo(_nowMs);
        _leaders[..^1].FindAll(former => former.Share.Led.Ending == ErrorCode.NotLeaderOrFollower).ForEach(Depose);
        var leader = OneIn(3) ? _leaders[Random.Next(_leaders.Count)] : _leaders[^1];
        var share = Wake(leader);
        switch (Random.Next(11))
        {
            case < 6:
                Network.DeliverOne();
                break;
            case 6 or 7:
                Commit();
                break;
            case 8:
                Fetch(leader, holder: Random.Next(3));
                break;
            default:
                Acknowledge(share, holder: Random.Next(3));
                break;
        }

        share.AfterChange();
    }

    /// <summary>Lets a leader notice its surroundings and the time. It replaces a share that has ended.</summary>
    private SimulatedShare Wake(Leader leader)
    {
        if (leader.Share.Led is { Ending: not null })
        {
            leader.Share = new SimulatedShare(this, leader.Share.Epoch);
        }

        var led = leader.Share.Led;
        led.Follow(Log.StartOffset, leader.LacksMemory, Now);
        if (led.MsUntilTick(Now) <= 0)
        {
            led.Tick(Now, isAwaited: OneIn(2));
            led.Follow(Log.StartOffset, leader.LacksMemory, Now);
        }

        return leader.Share;
    }

    private void Depose(Leader leader)
    {
        leader.Share.Led.End(ErrorCode.None);
        _leaders.Remove(leader);
    }

    private void Commit()
    {
        Coordinator.Commit();
        CommittedModel.Stored(Coordinator.Committed, _latestUnixMs);
    }

    private void Reset(long offset)
    {
        List<QueueModel> earlier = [.. Models.Values];
        Coordinator.Decide(
            (shares, effects) =>
            {
                var before = Coordinator.Position is { Head: { } old } position
                    ? new ListedJobs([.. position.Pages], old.NextOffset)
                    : null;
                var error = shares.Reset(Group, [(Partition, offset)], "/host", effects, Coordinator.Context);
                var head = effects.Records.OfType<ShareHeadRecord>().Single().Value!;
                Models.Add(head.StateEpoch, new QueueModel(Rules, Log, firstOffset: offset));
                Models[head.StateEpoch].Inherit(before ?? new([], 0));
                return error;
            },
            _ =>
            {
                // The members come back with new sessions.
                earlier.ForEach(model => model.IsReplaced = true);
                _leaders.ForEach(leader => leader.Sessions.Clear());
            }
        );
    }

    private void Fetch(Leader leader, int holder)
    {
        var (share, led) = (leader.Share, leader.Share.Led);
        led.NoteUse();
        if (leader.Sessions.Add(holder))
        {
            led.Confirm();
        }

        var demand = new ShareDemand(holder, Random.Next(1, 12), OneIn(2));
        List<AcquiredRun> runs = [];
        var (from, goesOn) = (0L, true);
        for (var steps = 0; steps < 3 && goesOn && demand.Left > 0; steps++)
        {
            if (led.NextStep(from, Log.EndOffset, Log.EndOffset, mayReadAhead: steps == 0) is not { } step)
            {
                break;
            }

            var (window, batches) = (led.Usable!, Log.Read(step.Offset, Random.Next(1, 4)));
            var (before, until) = (window.Totals, batches[^1].Last + 1);
            if (step.IsInspection)
            {
                Inspect(window, step, batches, Log.FactsOf(step.Offset, until));
            }
            else
            {
                goesOn = window.Acquire(step.Offset, batches, demand, Now, runs);
            }

            RequireBounds(window, before, step);
            from = runs is [.., var last] ? Log.Read(last.Last, batches: 1)[0].Last + 1 : 0;
        }

        if (Network.HasFaults && OneIn(15))
        {
            led.Window?.Unacquire(holder, runs);
            return;
        }

        Deliver(share, holder, runs);
    }

    private void Inspect(ShareWindow window, ShareStep step, ShareBatch[] batches, RecordFacts[] facts)
    {
        var until = batches[^1].Last + 1;
        var delayed = facts.Where(one => one.DeliverAtMs < 0 || one.DeliverAtMs > _unixMs).Select(one => one.Offset);
        if (step.MaySkim && OneIn(2))
        {
            window.NoteUndelayed(step.Offset, delayed.FirstOrDefault(until));
        }
        else
        {
            window.Inspect(step.Offset, until, batches, facts, Now);
        }
    }

    private void RequireBounds(ShareWindow window, WindowTotals before, ShareStep step)
    {
        var after = window.Totals;
        Require(after.Acquired <= Rules.MaxLocks, "a window has too many locks", step.Offset);
        Require(
            after.Records - after.Acquired <= Math.Max(before.Records - before.Acquired, Rules.MaxWaiting)
                && (!window.LacksMemory || after.Records <= Math.Max(before.Records, Rules.MaxWithoutMemory)),
            "a window reads too far",
            step.Offset
        );
    }

    private void Deliver(SimulatedShare share, int holder, List<AcquiredRun> runs)
    {
        foreach (var run in runs)
        {
            Require(
                run.Deliveries < Rules.DeliveryLimit || (runs.Count, run.First) == (1, run.Last),
                "a last delivery has company",
                run.First
            );
            for (var offset = run.First; offset <= run.Last; offset++)
            {
                Require(
                    !share.Locks.TryGetValue(offset, out var held) || held.EndsMs <= _nowMs,
                    "a record has two holders",
                    offset
                );
                share.Locks[offset] = (holder, _nowMs + Rules.LockMs, run.Deliveries);
                share.Model.Delivered(offset, run.Deliveries, share.Epoch, _unixMs, _latestUnixMs);
            }
        }
    }

    private void Acknowledge(SimulatedShare share, int holder)
    {
        var own = share.Locks.Where(held => held.Value.Holder == holder).ToList();
        if (Network.HasFaults && OneIn(25))
        {
            share.Led.Window?.ReleaseAll(holder, Now);
            own.ForEach(held => share.Locks.Remove(held.Key));
            return;
        }

        foreach (var (offset, (_, endsMs, deliveries)) in own.Where(_ => !OneIn(4)))
        {
            var (job, type) = (share.Model.JobAt(offset), (AcknowledgeType)(OneIn(2) ? 1 : Random.Next(1, 5)));
            type = Log.Compacted.Contains(offset) ? AcknowledgeType.Gap : type;
            var (isLate, backoffMs) = (share.Model.IsReplaced, Rules.BackoffMs << (deliveries - 1));
            var backoff = (share.Epoch, backoffMs == 0 ? 0 : _unixMs + backoffMs);
            void Answered()
            {
                Require(!isLate || type == AcknowledgeType.Renew, "a reset is overwritten", offset);
                job.Backoff = type == AcknowledgeType.Release ? backoff : job.Backoff;
                job.AcceptedInEpoch = Math.Min(
                    job.AcceptedInEpoch,
                    type == AcknowledgeType.Accept ? share.Epoch : int.MaxValue
                );
                if (type is AcknowledgeType.Accept or AcknowledgeType.Reject)
                {
                    job.SettledInEpoch = Math.Min(job.SettledInEpoch, share.Epoch);
                }
            }

            ErrorCode Send(int by) =>
                share.Commit(window => window.Acknowledge(by, [new(offset, offset, [(sbyte)type])], Now), Answered);

            Require(Send(holder + 1) == ErrorCode.InvalidRecordState, "a stranger acknowledges a record", offset);
            var isTaken = Send(holder) == ErrorCode.None;
            Require(isTaken == endsMs > _nowMs, "a lock ends at the wrong time", offset);
            job.IsAccepted |= isTaken && type == AcknowledgeType.Accept;
            job.IsRejected |= isTaken && type == AcknowledgeType.Reject;
            share.Locks.Remove(offset);
            if (isTaken && type == AcknowledgeType.Renew)
            {
                share.Locks[offset] = (holder, _nowMs + Rules.LockMs, deliveries);
            }
        }
    }

    /// <summary>An operator redrives the letters since some time, whatever earlier redrives have done.</summary>
    private void Redrive(SimulatedShare share)
    {
        if (share.Led.OutcomeOfLoad() != ErrorCode.None)
        {
            return;
        }

        var start = OneIn(2) ? 0 : Random.Next(Log.Letters.Count + 1);
        List<(long Letter, long Record)> letters = [.. Log.Letters.Select((o, i) => ((long)i, o)).Skip(start)];

        // A client has written a letter for every record.
        var isForged = Rules.KeepsDead && OneIn(4);
        letters = isForged ? [.. Log.Records.Keys.Select((o, i) => ((long)Log.Letters.Count + i, o))] : letters;
        RedriveOutcome[] outcomes = [];
        share.Commit(
            window =>
            {
                List<long> listed = Rules.KeepsDead && !isForged ? letters.ConvertAll(one => one.Letter) : [];
                outcomes = window.Redrive(
                    new LetterList(default, start, Log.Letters.Count + (isForged ? letters.Count : 0), letters)
                    {
                        Listed = listed,
                    }
                );
                share.Model.Redriven(letters.Zip(outcomes), isAnswered: false);
                return ErrorCode.None;
            },
            answered: () =>
            {
                share.Model.Redriven(letters.Zip(outcomes), isAnswered: true);
                Outcomes.UnionWith(outcomes);
            }
        );
        share.AfterChange();
    }

    /// <summary>An operator redrives or discards all dead jobs, or some.</summary>
    private void ChangeDead(SimulatedShare share)
    {
        static ListedJobs ListOf(ShareWindow window) =>
            new([.. window.ColdPages, new() { Gone = [.. window.Gone] }], long.MaxValue);

        if (share.Led.OutcomeOfLoad() != ErrorCode.None)
        {
            return;
        }

        var choice = new DeadChoice(
            Discards: OneIn(3),
            Offsets: OneIn(2) ? null : [.. Log.Records.Keys.Where(_ => OneIn(3))]
        );
        share.Commit(
            window =>
            {
                var before = ListOf(window);
                window.ChangeDead(choice);
                share.Model.Chosen(before, ListOf(window), choice.Discards);
                return ErrorCode.None;
            },
            answered: () => { }
        );
        share.AfterChange();
    }

    private sealed class Leader(SimulatedShare share)
    {
        public SimulatedShare Share { get; set; } = share;

        /// <summary>The holders whose sessions have fetched.</summary>
        public HashSet<int> Sessions { get; } = [];

        public bool LacksMemory { get; set; }
    }
}
