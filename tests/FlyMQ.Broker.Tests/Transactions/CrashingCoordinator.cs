using FlyMQ.Coordination;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Tests.Transactions;

/// <summary>A real shard over a log of which a crash keeps the committed part and some of the rest.</summary>
/// <param name="decided">Gets each order for markers, with the coordinator's epoch.</param>
internal sealed class CrashingCoordinator(Random random, Action<string, TransactionState, int> decided)
    : ITransactionListener,
        ITopicLookup
{
    private readonly List<(byte[] Key, byte[]? Value)> _log = [];
    private readonly Queue<(int Required, Answer Answer)> _waiting = new();
    private int _committed;
    private long _nowMs,
        _lastProducerId;

    public TransactionShard Shard { get; private set; } = null!;

    public int Epoch { get; private set; }

    public ShardContext Now => new(_nowMs, _nowMs, this, 1 << 20);

    public void Decide(Action<Effects> decide)
    {
        var effects = new Effects();
        decide(effects);
        foreach (var record in effects.Records)
        {
            _log.Add(record.Encode());
            Shard.Apply(record, Now, effects);
        }

        effects.Answers.ForEach(answer => _waiting.Enqueue((_log.Count, answer)));
    }

    /// <summary>Commits some more of the log, and gives the answers that waited for it.</summary>
    public void Commit()
    {
        _committed = random.Next(Math.Min(_committed + 1, _log.Count), _log.Count + 1);
        while (_waiting.TryPeek(out var next) && next.Required <= _committed)
        {
            _waiting.Dequeue().Answer.Give();
        }
    }

    public void Pass(long ms)
    {
        _nowMs += ms;
        foreach (var id in Shard.Due(Now))
        {
            Decide(effects => Shard.Tick(id, effects, Now));
        }
    }

    /// <summary>Starts the first coordinator, or the successor of one that has crashed.</summary>
    public void Start()
    {
        var kept = random.Next(_committed, _log.Count + 1);
        _log.RemoveRange(kept, _log.Count - kept);
        (Shard, Epoch) = (new TransactionShard(new TransactionOptions(), () => ++_lastProducerId, this), Epoch + 1);
        foreach (var (key, value) in _log)
        {
            Shard.Load(Shard.Decode(key, value is null ? (ReadOnlyMemory<byte>?)null : value)!, Now);
        }

        Shard.Loaded(Now);
        while (_waiting.TryDequeue(out var lost))
        {
            lost.Answer.Fail(ErrorCode.NotCoordinator);
        }
    }

    /// <summary>Gives an id a high epoch, so that it soon needs a new producer id.</summary>
    public void Age(string id, short epoch) =>
        Decide(effects =>
            effects.Records.Add(
                new TransactionRecord(
                    id,
                    new TransactionState(new(++_lastProducerId, epoch), 1, TransactionStatus.Empty, 0)
                )
            )
        );

    void ITransactionListener.Decided(string transactionalId, TransactionState state) =>
        decided(transactionalId, state, Epoch);

    void ITransactionListener.Completed(bool isCommitted) { }

    void ITransactionListener.TimedOut(string transactionalId, TransactionState state) { }

    Guid? ITopicLookup.IdOf(string topic) => Guid.AllBitsSet;

    int ITopicLookup.PartitionsOf(string topic) => 1;
}
