using System.Buffers;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>
/// One transactional id that writes to one partition, together with its coordinator, which never fails. It commits,
/// aborts, or is replaced by a new instance while the old one goes on sending.
/// </summary>
internal sealed class TransactionalProducer : Actor
{
    private const int BrokerTimeoutMs = 800;
    private const int AnswerTimeoutMs = 1100;
    private const int Attempts = 4;

    private readonly SimulatedCluster _cluster;
    private readonly Ledger _ledger;
    private readonly TransactionRules _rules;
    private readonly bool _isVersion2;
    private TransactionState? _state;
    private ProducerIdentity _producer;
    private int _sequence;
    private int _made;
    private int _sending;

    public TransactionalProducer(SimulatedCluster cluster, Ledger ledger, long id, bool isVersion2)
        : base(cluster.World, Network.Clients)
    {
        (_cluster, _ledger, _isVersion2) = (cluster, ledger, isVersion2);
        _rules = new TransactionRules(() => id += 100);
        Start(Produce());
    }

    public bool IsIdle => _sending == 0 && _state is not ({ Status: TransactionStatus.Ongoing } or { IsEnding: true });

    private (string, int)[] Partitions => [(SimulatedCluster.TopicName, _ledger.Partition)];

    private IEnumerable<Wait> Produce()
    {
        Become(Take(Init()));
        while (true)
        {
            yield return Wait.For(World.Random.Next(10, 200));
            if (!_cluster.Producers[0].MakesBatches)
            {
                continue;
            }

            var transaction = new Transaction();
            if (!_isVersion2)
            {
                Take(TransactionRules.Add(_state, _producer, Partitions, World.NowMs));
            }

            var isWhole = true;
            for (var left = World.Any(1, 1, 2, 3); left > 0 && isWhole; left--)
            {
                var (batch, isAcknowledged) = (Make(transaction), false);
                Start(Send(batch, _producer, () => isAcknowledged = true));
                // A zombie is replaced before its batch is answered.
                yield return Wait.Until(
                    () => batch.ClosedAtMs is not null,
                    World.Chance(0.1) ? World.Random.Next(20) : Attempts * 2 * AnswerTimeoutMs
                );
                isWhole = isAcknowledged;
                yield return Wait.For(isWhole ? World.Random.Next(World.Any(5, 150)) : 0);
            }

            transaction.Commits = isWhole && World.Chance(0.7);
            var verdict = Take(
                isWhole ? _rules.End(_state, _producer, transaction.Commits, _isVersion2, World.NowMs) : Init()
            );
            foreach (var wait in WriteMarker())
            {
                yield return wait;
            }

            Assert.True(!isWhole || transaction.MarkerAt is not null, "Lost: an acknowledged marker is not committed.");
            // The id may expire. No later marker then ends a transaction whose own a replica has missed.
            _state = World.Chance(0.4) ? null : _state;
            Become(_state is null || verdict.Error == ErrorCode.ConcurrentTransactions ? Take(Init()) : verdict);
        }
    }

    private Step Init() => _rules.Init(_state, ProducerIdentity.None, timeoutMs: 60_000, World.NowMs);

    private TransactionVerdict Take(Step step)
    {
        _state = step.Next ?? _state;
        return step.Verdict;
    }

    private void Become(TransactionVerdict verdict)
    {
        Assert.Equal(ErrorCode.None, verdict.Error);
        (_sequence, _producer) = (verdict.Producer == _producer ? _sequence : 0, verdict.Producer);
    }

    private Batch Make(Transaction transaction)
    {
        var records = World.Any(1, 1, 2, 3);
        var batch = _ledger.Make(_producer.Id, _producer.Epoch, _sequence, _made++, records, -1, transaction);
        _sequence += records;
        _sending++;
        return batch;
    }

    private IEnumerable<Wait> Send(Batch batch, ProducerIdentity producer, Action onAcknowledged)
    {
        ErrorCode? error = null;
        for (var i = 0; i < Attempts && error?.IsRetriable() != false; i++)
        {
            foreach (var wait in Call(Handle, answer => error = answer))
            {
                yield return wait;
            }

            if (error == ErrorCode.None)
            {
                onAcknowledged();
                break;
            }
        }

        if (error is ErrorCode.InvalidProducerEpoch or ErrorCode.ProducerFenced)
        {
            World.Count(Happening.ZombieRefused);
        }

        batch.ClosedAtMs = World.NowMs;
        _sending--;

        // Stands for TransactionVerifier. A marker may come between any two steps.
        IEnumerable<Wait> Handle(BrokerProcess server, Partition partition, long connection, Action<ErrorCode> answer)
        {
            var guard = partition.BeginVerification(producer.Id, producer.Epoch);
            if (guard is not null)
            {
                var askedAtMs = World.NowMs;
                yield return Wait.For(World.Delay(5));
                var verdict = Verify(producer);
                yield return Wait.For(World.Delay(30));
                var refusal = World.NowMs - askedAtMs > BrokerTimeoutMs ? ErrorCode.NotEnoughReplicas : verdict.Error;
                if (refusal != ErrorCode.None)
                {
                    answer(
                        partition.Refuse(new ReadOnlySequence<byte>(batch.Bytes), refusal, "", null, connection).Error
                    );
                    yield break;
                }

                guard = guard with { Number = verdict.Number, BeginsEpoch = _isVersion2 };
            }

            var request = new ProduceRequest(_ledger, batch, BrokerTimeoutMs)
            {
                Guard = guard ?? TransactionGuard.Continues,
            };
            request.Handle(server, partition, connection, waitsAfterMs: 0, () => answer(request.Error!.Value));
        }
    }

    private TransactionVerdict Verify(ProducerIdentity producer) =>
        _isVersion2 ? Take(TransactionRules.Add(_state, producer, Partitions, World.NowMs))
        : TransactionRules.Verify(_state, producer).Verdict is var verdict && verdict.Error != ErrorCode.None ? verdict
        : _state!.Status == TransactionStatus.Ongoing ? verdict
        : TransactionVerdict.Refused(ErrorCode.InvalidTxnState);

    // Stands for LedShard and LocalMarkers.
    private IEnumerable<Wait> WriteMarker()
    {
        if (_state is not { IsEnding: true } state)
        {
            yield break;
        }

        var marker = new TransactionMarker(state.Producer.Id, state.Producer.Epoch, state.Commits == true, 0)
        {
            RaisesEpoch = state.RaisedEpoch,
            Number = state.Number,
        };
        for (ErrorCode? error = null; error != ErrorCode.None; )
        {
            // Under version 1 only the leader that has verified a transaction can tell it from the one before.
            var epoch = _cluster.Quorum.Topic!.Partitions[_ledger.Partition].LeaderEpoch;
            var call = Call(
                (_, partition, _, answer) => Append(partition, marker, _isVersion2 ? null : epoch, answer),
                answer => error = answer
            );
            foreach (var wait in call)
            {
                yield return wait;
            }
        }

        _state = TransactionRules.Complete(state, World.NowMs);
    }

    private static IEnumerable<Wait> Append(
        Partition partition,
        TransactionMarker marker,
        LeaderEpoch? epoch,
        Action<ErrorCode> answer
    )
    {
        var outcome = partition.AppendMarker(marker, epoch);
        if (outcome.Error != ErrorCode.None)
        {
            answer(outcome.Error);
            yield break;
        }

        var waiting = partition.WaitForAsync(outcome.Required, outcome.LeaderEpoch, BrokerTimeoutMs, default).AsTask();
        yield return Wait.Until(() => waiting.IsCompleted);
        answer(waiting.Done());
    }

    /// <summary>One request to the node that any image names as the leader.</summary>
    private IEnumerable<Wait> Call(
        Func<BrokerProcess, Partition, long, Action<ErrorCode>, IEnumerable<Wait>> handle,
        Action<ErrorCode> onAnswer
    )
    {
        ErrorCode? answer = null;
        var image = World.Any(_cluster.Nodes).Process.Image;
        if (image.PartitionOrNull(SimulatedCluster.IdOf(_ledger.Partition)) is { HasLeader: true } known)
        {
            var leader = _cluster.Nodes[known.Leader - 1];
            var connection = new Connection(_cluster.Network, this, leader, Traffic.Produce, Traffic.Produce);
            var (server, sentAtMs) = (connection.Server, World.NowMs);
            connection.Ask(() =>
            {
                var partition = server.Serves ? server.Local.Open[_ledger.Partition] : null;
                if (partition is null || World.NowMs > sentAtMs + Ledger.RequestLifeMs)
                {
                    connection.Shut();
                    return;
                }

                server.Start(
                    handle(server, partition, connection.Number, error => connection.Answer(() => answer = error))
                );
            });
            yield return Wait.Until(() => answer is not null || connection.IsReset, AnswerTimeoutMs);
            connection.Close();
        }

        onAnswer(answer ?? ErrorCode.NetworkException);
        yield return Wait.For(answer == ErrorCode.None ? 0 : World.Random.Next(200));
    }
}
