using FlyMQ.Partitions.Sharing;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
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
}

/// <summary>
/// Real windows and a real shard, with messages that are lost, late and repeated. Former leaders go on until they are
/// fenced, coordinators lose power, and the time of day jumps. The same seed gives the same history.
/// </summary>
internal sealed class QueueSimulation
{
    private readonly Random _random;
    private readonly Mistake _mistake;
    private readonly ShareRules _rules;
    private readonly QueueModel _model;
    private readonly SimulatedCoordinator _coordinator;
    private readonly List<Action> _network = [];
    private readonly List<Leader> _leaders = [new(epoch: 1)];
    private long _nowMs,
        _unixMs = 1_000_000,
        _latestUnixMs;
    private bool _hasFaults = true;

    public QueueSimulation(int seed, Mistake mistake)
    {
        _random = new Random(seed);
        _mistake = mistake;
        _rules = new ShareRules
        {
            LockMs = 1000,
            DeliveryLimit = _random.Next(2, 6),
            MaxLocks = _random.Next(3, 30),
            MaxWaiting = _random.Next(5, 60),
            BackoffMs = OneIn(2) ? 200 : 0,
            MaxDelayMs = OneIn(2) ? 2000 : 0,
            TtlMs = OneIn(3) ? 6000 : 0,
            OrdersByKey = OneIn(2),
            DeadLetterTopic = OneIn(4) ? "" : "dlq.jobs",
        };
        _model = new QueueModel(_rules);
        _coordinator = new SimulatedCoordinator(_random) { MayFail = true };
    }

    public ShareCounters Counters { get; } = new();

    private ShareTime Now => new(_nowMs, _unixMs);

    /// <exception cref="InvalidDataException">An invariant is broken.</exception>
    public void Run()
    {
        for (var step = 0; step < 1200; step++)
        {
            if (OneIn(25))
            {
                _model.Append(_random, _unixMs);
            }

            Disturb();
            Step();
        }

        _hasFaults = _coordinator.MayFail = false;
        _leaders.RemoveRange(0, _leaders.Count - 1);
        for (var step = 0; step < 100_000 && !IsDrained(); step++)
        {
            Step();
        }

        Commit();
        _model.RequireFinished();
        Require(IsDrained(), "the queue never drains", _model.EndOffset);
        Require(_coordinator.IsLoadable(), "a load gives another state", 0);
    }

    private bool IsDrained() =>
        _network.Count == 0
        && _leaders[0].Window is { Bytes: 0, Changes.WantsStore: false }
        && _coordinator.Committed?.Head?.LoadEpoch == _leaders[0].LoadEpoch
        && _coordinator.Committed.ProgressAt(0)?.LagIn(_model.StartOffset, _model.EndOffset) == 0;

    private bool OneIn(int cases) => _random.Next(cases) == 0;

    private void Disturb()
    {
        switch (_random.Next(400))
        {
            case < 3:
                _leaders.Add(new Leader(_leaders[^1].Epoch + 1));
                _leaders.RemoveAll(leader => leader != _leaders[^1] && OneIn(3));
                break;
            case < 6:
                Require(_coordinator.IsLoadable(), "a load gives another state", 0);
                _coordinator.CutPower();
                _model.Stored(_coordinator.Committed, _latestUnixMs);
                break;
            case < 8:
                Commit();
                _coordinator.Compact();
                break;
            case < 10:
                _unixMs += _random.Next(-1500, 1500);
                break;
            case < 11 when OneIn(2):
                _model.StartOffset = _random.NextInt64(_model.StartOffset, _model.EndOffset + 1);
                break;
            case < 14:
                Redrive(_leaders[^1]);
                break;
            case < 18:
                _leaders[^1].Window?.LacksMemory = OneIn(2);
                break;
            default:
                break;
        }
    }

    private void Step()
    {
        var passedMs = _random.Next(25);
        (_nowMs, _unixMs) = (_nowMs + passedMs, _unixMs + passedMs);
        _latestUnixMs = Math.Max(_latestUnixMs, _unixMs);
        var leader = OneIn(3) ? _leaders[_random.Next(_leaders.Count)] : _leaders[^1];
        leader.Window?.SkipDeleted(_model.StartOffset);
        leader.Window?.Tick(Now);
        Call(leader);
        switch (_random.Next(10))
        {
            case < 4 when _network.Count > 0:
                var index = OneIn(4) ? _random.Next(_network.Count) : _network.Count - 1;
                var message = _network[index];
                _network.RemoveAt(index);
                message();
                break;
            case 4 or 5:
                Commit();
                break;
            case 6 when leader.Window is { } window && window.Changes.StoredVersion >= leader.UsableVersion:
                Fetch(leader, window, holder: _random.Next(3));
                break;
            case 7 or 8 when leader.Window is { } window:
                Acknowledge(leader, window, holder: _random.Next(3));
                break;
            case 9 when leader.Window is { HasDying: true } window && !leader.IsBurying:
                Bury(leader, window);
                break;
            default:
                break;
        }
    }

    private void Commit()
    {
        _coordinator.Commit();
        _model.Stored(_coordinator.Committed, _latestUnixMs);
    }

    private void Send(Action message)
    {
        for (
            var copies =
                !_hasFaults ? 1
                : OneIn(20) ? 0
                : OneIn(20) ? 2
                : 1;
            copies > 0;
            copies--
        )
        {
            _network.Add(message);
        }
    }

    /// <summary>Begins a load or a store, or gives up one that takes too long.</summary>
    private void Call(Leader leader)
    {
        if (leader.Call is not null && _nowMs < leader.CallEndsMs)
        {
            return;
        }

        if (leader.Call is not null)
        {
            leader.Call = null;
            leader.Window?.Changes.EndStore(isCommitted: false);
        }

        // A leader asks from time to time whether it has been fenced.
        if (OneIn(200))
        {
            leader.Window?.Changes.RequestStore();
        }

        if (leader.Window is null or { Changes.WantsStore: true })
        {
            (leader.Call, leader.CallEndsMs) = (new object(), _nowMs + 500);
            (leader.Window is null ? Load : (Action<Leader, object>)Store)(leader, leader.Call);
        }
    }

    private void Answer(Leader leader, object call, Action answer) =>
        Send(() =>
        {
            if (leader.Call == call)
            {
                leader.Call = null;
                answer();
            }
        });

    private void Load(Leader leader, object call) =>
        Send(() =>
            _coordinator.Decide(
                (shares, effects) => shares.Load(Group, Partition, leader.Epoch, effects, _coordinator.Context),
                loaded => Answer(leader, call, () =>
                    {
                        if (loaded.Head is { } head)
                        {
                            leader.Window = new ShareWindow(
                                new ShareState(head, loaded.Pages!),
                                0,
                                _model.EndOffset,
                                _rules,
                                Counters
                            );
                            (leader.UsableVersion, leader.LoadEpoch) = (leader.Window.Changes.Version, head.LoadEpoch);
                        }
                    })
            )
        );

    private void Store(Leader leader, object call)
    {
        var window = leader.Window!;
        var (head, pages) = window.Changes.BeginStore(window.NextOffset);
        Send(() =>
            _coordinator.Decide(
                (shares, effects) =>
                    shares.Store(
                        Group,
                        Partition,
                        _mistake == Mistake.StoreWithoutFencing ? Unfenced(head) : head,
                        pages,
                        effects
                    ),
                error => Answer(leader, call, () =>
                    {
                        if (error != ErrorCode.None)
                        {
                            leader.Forget();
                            return;
                        }

                        window.Changes.EndStore(isCommitted: true);
                        leader.GiveAnswers();
                    })
            )
        );
    }

    private ShareHeadValue Unfenced(ShareHeadValue head)
    {
        var stored = _coordinator.Position!.Head!;
        return new ShareHeadValue
        {
            StateEpoch = stored.StateEpoch,
            LeaderEpoch = stored.LeaderEpoch,
            LoadEpoch = stored.LoadEpoch,
            Sequence = stored.Sequence + 1,
            NextOffset = head.NextOffset,
        };
    }

    private void Fetch(Leader leader, ShareWindow window, int holder)
    {
        var waiting = window.Totals.Records - window.Totals.Acquired;
        if (window.OffsetToInspect is var unread && unread < _model.EndOffset)
        {
            var until = _model.Read(unread, _random.Next(1, 4))[^1].Last + 1;
            window.Inspect(unread, until, _model.FactsOf(unread, until), Now);
            Require(
                window.Totals.Records - window.Totals.Acquired <= Math.Max(waiting, _rules.MaxWaiting),
                "a window reads too far",
                unread
            );
        }

        if (window.OffsetToAcquire() is var from && from >= _model.EndOffset)
        {
            return;
        }

        List<AcquiredRun> runs = [];
        window.Acquire(
            from,
            _model.Read(from, _random.Next(1, 4)),
            new ShareDemand(holder, _random.Next(1, 12), OneIn(2)),
            Now,
            runs
        );
        Require(window.Totals.Acquired <= _rules.MaxLocks, "a window has too many locks", from);
        if (_hasFaults && OneIn(15))
        {
            window.Unacquire(holder, runs);
            return;
        }

        foreach (var run in runs)
        {
            Require(
                run.Deliveries < _rules.DeliveryLimit || (runs.Count, run.First) == (1, run.Last),
                "a last delivery has company",
                run.First
            );
            for (var offset = run.First; offset <= run.Last; offset++)
            {
                Require(
                    !leader.Locks.TryGetValue(offset, out var held) || held.EndsMs <= _nowMs,
                    "a record has two holders",
                    offset
                );
                leader.Locks[offset] = (holder, _nowMs + _rules.LockMs, run.Deliveries);
                _model.Delivered(offset, run.Deliveries, leader.Epoch, _unixMs, _latestUnixMs);
            }
        }
    }

    private void Acknowledge(Leader leader, ShareWindow window, int holder)
    {
        var own = leader.Locks.Where(held => held.Value.Holder == holder).ToList();
        if (_hasFaults && OneIn(25))
        {
            window.ReleaseAll(holder);
            own.ForEach(held => leader.Locks.Remove(held.Key));
            return;
        }

        foreach (var (offset, (_, endsMs, deliveries)) in own.Where(_ => !OneIn(4)))
        {
            var (job, type) = (_model.Jobs[offset], (AcknowledgeType)(OneIn(2) ? 1 : _random.Next(1, 5)));
            Acknowledgement[] verdict = [new(offset, offset, [(sbyte)type])];
            Require(
                window.Acknowledge(holder + 1, verdict, Now) == ErrorCode.InvalidRecordState,
                "a stranger acknowledges a record",
                offset
            );
            var isTaken = window.Acknowledge(holder, verdict, Now) == ErrorCode.None;
            Require(isTaken == endsMs > _nowMs, "a lock ends at the wrong time", offset);
            leader.Locks.Remove(offset);
            if (isTaken && type == AcknowledgeType.Renew)
            {
                leader.Locks[offset] = (holder, _nowMs + _rules.LockMs, deliveries);
            }
            else if (isTaken)
            {
                job.IsAccepted |= type == AcknowledgeType.Accept;
                job.IsRejected |= type == AcknowledgeType.Reject;
                var backoff = (
                    leader.Epoch,
                    _rules.BackoffMs == 0 ? 0 : _unixMs + (_rules.BackoffMs << (deliveries - 1))
                );
                Action answered =
                    type == AcknowledgeType.Release
                        ? () => job.Backoff = backoff
                        : () => job.SettledInEpoch = Math.Min(job.SettledInEpoch, leader.Epoch);
                leader.Answers.Add((_mistake == Mistake.AnswerBeforeCommit ? 0 : window.Changes.Version, answered));
            }
        }

        leader.GiveAnswers();
    }

    private void Bury(Leader leader, ShareWindow window)
    {
        var dying = window.Dying(max: 3);
        if (_mistake == Mistake.FinishedBeforeLetter)
        {
            window.Bury(dying);
        }

        leader.IsBurying = true;
        _network.Add(() =>
        {
            leader.IsBurying = false;
            if (!_hasFaults || !OneIn(3))
            {
                dying.ForEach(dead => _model.Jobs[dead.Offset].HasLetter = true);
                window.Bury(_mistake == Mistake.FinishedBeforeLetter ? [] : dying);
            }
        });
    }

    private void Redrive(Leader leader)
    {
        var job = _model.Jobs.Values.FirstOrDefault(job => job is { HasLetter: true, IsRedriven: false });
        if (
            job is not null
            && leader.Window is { } window
            && window.Redrive([job.Facts.Offset], _model.StartOffset) is [RedriveOutcome.Redriven]
        )
        {
            job.IsRedriven = true;
            leader.Answers.Add((window.Changes.Version, () => job.IsRedriveAnswered = true));
        }
    }

    private sealed class Leader(int epoch)
    {
        public int Epoch => epoch;

        public ShareWindow? Window { get; set; }

        public int LoadEpoch { get; set; }

        public long UsableVersion { get; set; }

        /// <summary>Stands for the load or store that is under way.</summary>
        public object? Call { get; set; }

        public long CallEndsMs { get; set; }

        public bool IsBurying { get; set; }

        /// <summary>What members believe they hold.</summary>
        public Dictionary<long, (int Holder, long EndsMs, int Deliveries)> Locks { get; } = [];

        public List<(long Version, Action Give)> Answers { get; } = [];

        public void GiveAnswers()
        {
            var stored = Window!.Changes.StoredVersion;
            Answers.FindAll(answer => answer.Version <= stored).ForEach(answer => answer.Give());
            Answers.RemoveAll(answer => answer.Version <= stored);
        }

        public void Forget()
        {
            Window = null;
            Locks.Clear();
            Answers.Clear();
        }
    }
}
