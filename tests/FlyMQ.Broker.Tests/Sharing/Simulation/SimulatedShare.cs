using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;
using static FlyMQ.Broker.Tests.Sharing.Simulation.SimulatedCoordinator;

namespace FlyMQ.Broker.Tests.Sharing.Simulation;

/// <summary>Stands in for <see cref="LedShare"/> and <see cref="ShareJobs"/>: does what a real <see cref="LedWindow"/> decides.</summary>
internal sealed class SimulatedShare
{
    private readonly QueueSimulation _world;
    private readonly List<(long Version, Action Give)> _answers = [];

    public SimulatedShare(QueueSimulation world, int epoch)
    {
        (_world, Epoch) = (world, epoch);
        Led = new LedWindow(world.Now.NowMs, upkeepMs: world.Random.Next(400, 4000));
        Load();
    }

    public int Epoch { get; }

    public LedWindow Led { get; }

    /// <summary>Null before the load.</summary>
    public ShareHeadValue? Loaded { get; private set; }

    public QueueModel Model => _world.Models[Loaded!.StateEpoch];

    /// <summary>What members believe they hold.</summary>
    public Dictionary<long, (int Holder, long EndsMs, int Deliveries)> Locks { get; } = [];

    /// <param name="answered">Is called if the change is answered without an error.</param>
    public ErrorCode Commit(Func<ShareWindow, ErrorCode> change, Action answered)
    {
        var (error, version) = Led.Commit(change);
        if (error == ErrorCode.None)
        {
            _answers.Add((_world.Mistake == Mistake.AnswerBeforeCommit ? 0 : version, answered));
        }

        return error;
    }

    public void AfterChange()
    {
        if (Led.TryStartStoring())
        {
            Store();
        }

        if (Led.TryStartBurying())
        {
            Bury();
        }

        _answers.FindAll(answer => Led.OutcomeOf(answer.Version) == ErrorCode.None).ForEach(answer => answer.Give());
        _answers.RemoveAll(answer => Led.OutcomeOf(answer.Version) is not null);
    }

    private void Load() =>
        AskCoordinator(
            (shares, effects) =>
            {
                var (error, head, pages) = shares.Load(Group, Partition, Epoch, effects, _world.Coordinator.Context);
                return new ShareAnswer(error, State: head is null ? null : new ShareState(head, pages!));
            },
            loaded =>
            {
                if (LedWindow.EndingOf(loaded) is { } error)
                {
                    Led.End(error);
                }
                else if (loaded.State is { } state)
                {
                    Loaded = state.Head;
                    var log = new ShareLog(0, _world.Log.EndOffset);
                    var window = new ShareWindow(state, log, _world.Rules, _world.Counters);
                    window.BoundDueTimes(_world.Now);
                    Led.Open(window, false);
                }
                else if (Led.Ending is null)
                {
                    Load();
                }
            }
        );

    private void Store()
    {
        if (Led.BeginStore() is not var (head, pages))
        {
            return;
        }

        pages = _world.Mistake == Mistake.HotPagesFirst ? [.. pages.Reverse()] : pages;
        AskCoordinator(
            (shares, effects) => new ShareAnswer(shares.Store(Group, Partition, Sent(head), pages, effects)),
            answer =>
            {
                Led.EndStore(answer);
                Store();
            }
        );
    }

    private ShareHeadValue Sent(ShareHeadValue head) =>
        _world.Mistake == Mistake.StoreWithoutFencing && _world.Coordinator.Position?.Head is { } stored
            ? new ShareHeadValue
            {
                StateEpoch = stored.StateEpoch,
                LeaderEpoch = stored.LeaderEpoch,
                LoadEpoch = stored.LoadEpoch,
                Sequence = stored.Sequence + 1,
                NextOffset = head.NextOffset,
                Redrives = head.Redrives,
                UsedLetters = head.UsedLetters,
                CompactedBelow = head.CompactedBelow,
            }
            : head;

    private void Bury()
    {
        if (Led.BeginLetters(max: 3, _world.Now) is not var (dying, rules))
        {
            return;
        }

        var isEarly = _world.Mistake == Mistake.FinishedBeforeLetter;
        Led.EndLetters(dying, isEarly ? dying.Count : 0, rules, _world.Now);
        _world.Network.Ask(
            answer =>
            {
                var written = _world.Random.Next(_world.Network.HasFaults ? 0 : 1, dying.Count + 1);
                foreach (var dead in dying.Take(written))
                {
                    _world.Log.Letters.Add(dead.Offset);
                    Model.JobAt(dead.Offset).HasLetter = true;
                }

                answer(written);
            },
            silence: 0,
            written =>
            {
                Led.EndLetters(dying, isEarly ? 0 : written, rules, _world.Now);
                Bury();
                AfterChange();
            }
        );
    }

    private void AskCoordinator(Func<ShardShares, Effects, ShareAnswer> decide, Action<ShareAnswer> hear) =>
        _world.Network.Ask(
            answer => _world.Coordinator.Decide(decide, answer),
            new ShareAnswer(ErrorCode.CoordinatorNotAvailable),
            answer =>
            {
                hear(answer);
                AfterChange();
            }
        );
}
