using System.Buffers;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Broker.Tests.Transactions;

/// <summary>
/// One seeded history of producers, a coordinator and three partitions, on one thread. Each message is a step, and
/// the steps run in random order. Between any two the coordinator may crash, or a partition restart.
/// </summary>
internal sealed class TransactionRun
{
    private const int TimeoutMs = 3000;

    private readonly Random _random;
    private readonly bool _version2;
    private readonly CrashingCoordinator _coordinator;
    private readonly Partition[] _partitions;
    private readonly List<Action> _steps = [];

    /// <summary>Copies of messages that the network holds back for long.</summary>
    private readonly List<Action> _delayed = [];
    private readonly List<Task> _tasks = [];
    private readonly List<Sent> _sent = [];
    private bool _hasFaults = true;

    public TransactionRun(int seed)
    {
        (_random, _version2) = (new Random(seed), seed % 2 == 0);
        _coordinator = new CrashingCoordinator(_random, (id, state, epoch) => _tasks.Add(MarkAsync(id, state, epoch)));
        _partitions = [.. Enumerable.Range(0, 3).Select(_ => Lead(new MemoryLog(), epoch: 1))];
        _coordinator.Start();
        _coordinator.Age("a", short.MaxValue - 6);
    }

    private enum Outcome
    {
        NotCommitted,
        Unknown,
        Committed,
    }

    /// <returns>The numbers of transactions that readers see, and of those with records that they do not.</returns>
    public (int Seen, int Hidden) Run()
    {
        for (var step = 0; step < 1500; step++)
        {
            Step();
            if (step % 100 == 0)
            {
                _tasks.Add(ProduceAsync(step % 200 == 0 ? "a" : "b"));
                Check(isOver: false);
            }
        }

        _hasFaults = false;
        for (
            var step = 0;
            _tasks.Exists(task => !task.IsCompleted) || _steps.Count + _delayed.Count > 0 || IsAnyOpen();
            step++
        )
        {
            Assert.True(step < 100_000, "The transactions do not come to an end.");
            Step();
        }

        _tasks.ForEach(task => task.GetAwaiter().GetResult());
        return Check(isOver: true);
    }

    private static Partition Lead(MemoryLog log, int epoch)
    {
        var partition = new Partition(
            log,
            new PartitionRules(),
            new ProducerOptions(),
            TimeProvider.System,
            NullLogger.Instance
        );
        partition.Lead(new LeaderEpoch(epoch));
        return partition;
    }

    private static MemoryLog LogOf(Partition partition) => (MemoryLog)partition.Log;

    private bool IsAnyOpen() =>
        _coordinator.Shard.All.Any(id => id.State.Status == TransactionStatus.Ongoing || id.State.IsEnding);

    private bool Happens(int percent) => _hasFaults && _random.Next(100) < percent;

    private void Step()
    {
        var (choice, index) = (_random.Next(100), _random.Next(_partitions.Length));
        switch (choice)
        {
            case < 2 when _hasFaults:
                _coordinator.Start();
                break;
            case < 3 when _hasFaults:
                Restart(index);
                break;
            case < 6:
                _coordinator.Pass(_random.Next(600));
                break;
            case < 9:
                RunOne(_delayed);
                break;
            case < 30:
                _coordinator.Commit();
                break;
            default:
                RunOne(_steps);
                break;
        }
    }

    private void RunOne(List<Action> steps)
    {
        if (steps.Count > 0)
        {
            var index = _random.Next(steps.Count);
            var step = steps[index];
            steps.RemoveAt(index);
            step();
        }
    }

    private void Restart(int index)
    {
        var old = _partitions[index];
        var crashed = LogOf(old).Reopen();
        old.Close();
        _partitions[index] = Lead(Happens(50) ? crashed : LogOf(old).Reopen(), old.View.LeaderEpoch.Value + 1);
    }

    /// <summary>Continues as a step of its own.</summary>
    private Task LaterAsync()
    {
        var step = new TaskCompletionSource();
        _steps.Add(step.SetResult);
        return step.Task;
    }

    private async Task<TransactionVerdict> AskAsync(
        Func<TransactionShard, Effects, ShardContext, TransactionVerdict> decide
    )
    {
        await LaterAsync();
        var answer = new TaskCompletionSource<TransactionVerdict>();
        _coordinator.Decide(effects =>
        {
            var verdict = decide(_coordinator.Shard, effects, _coordinator.Now);
            effects.Answer(
                () => answer.SetResult(verdict),
                error => answer.SetResult(TransactionVerdict.Refused(error))
            );
        });
        var answered = await answer.Task;
        await LaterAsync();
        return answered;
    }

    /// <summary>Repeats a request as a client does. Its answer may be lost.</summary>
    /// <param name="mayBeDelayed">Version 1 cannot tell a delayed request from one of the next transaction.</param>
    private async Task<TransactionVerdict> CallAsync(Func<Task<TransactionVerdict>> request, bool mayBeDelayed)
    {
        while (true)
        {
            if (mayBeDelayed && Happens(20))
            {
                _delayed.Add(() => _tasks.Add(request()));
            }

            var verdict = await request();
            var isRetriable =
                verdict.Error
                is ErrorCode.NotCoordinator
                    or ErrorCode.ConcurrentTransactions
                    or ErrorCode.NotLeaderOrFollower;
            if (!isRetriable && !Happens(10))
            {
                return verdict;
            }
        }
    }

    /// <summary>One producer, until it is fenced or goes away.</summary>
    private async Task ProduceAsync(string id)
    {
        var (error, producer, _) = await CallAsync(
            () => AskAsync((shard, effects, now) => shard.Init(id, TimeoutMs, ProducerIdentity.None, effects, now)),
            mayBeDelayed: false
        );
        var sequences = new int[_partitions.Length];
        while (error == ErrorCode.None && _hasFaults)
        {
            var (sent, writer) = (new Sent(), producer);
            _sent.Add(sent);
            for (var left = _random.Next(1, 4); left > 0 && error == ErrorCode.None; left--)
            {
                var (index, value) = (_random.Next(_partitions.Length), $"{_sent.IndexOf(sent)}.{left}");
                sent.Values.Add((index, value));
                error = await SendAsync(id, writer, index, WireProducer.Batch(writer, sequences[index]++, value));
            }

            if (error != ErrorCode.None || Happens(10))
            {
                return;
            }

            var commits = _random.Next(3) > 0;
            sent.Outcome = commits ? Outcome.Unknown : Outcome.NotCommitted;
            (error, producer, _) = await CallAsync(
                () => AskAsync((shard, effects, now) => shard.End(id, writer, commits, _version2, effects, now)),
                _version2
            );
            sent.Outcome = commits && error == ErrorCode.None ? Outcome.Committed : sent.Outcome;
            sequences = _version2 ? new int[_partitions.Length] : sequences;
        }
    }

    private async Task<ErrorCode> SendAsync(string id, ProducerIdentity producer, int index, byte[] batch)
    {
        Task<TransactionVerdict> AddAsync() =>
            AskAsync((shard, effects, now) => shard.Add(id, producer, [("t", index)], effects, now));
        if (!_version2 && (await CallAsync(AddAsync, mayBeDelayed: false)).Error is var refusal and not ErrorCode.None)
        {
            return refusal;
        }

        return (await CallAsync(AppendAsync, _version2)).Error;

        async Task<TransactionVerdict> AppendAsync()
        {
            await LaterAsync();
            var (partition, guard) = (_partitions[index], TransactionGuard.Continues);
            if (partition.BeginVerification(producer.Id, producer.Epoch) is { } taken)
            {
                var verdict = await (
                    _version2 ? AddAsync() : AskAsync((shard, _, _) => shard.Verify(id, producer, [("t", index)]))
                );
                if (verdict.Error != ErrorCode.None)
                {
                    return verdict;
                }

                guard = taken with { Number = verdict.Number };
            }

            var outcome = partition.Append(
                new ReadOnlySequence<byte>(batch),
                new AppendOptions(-1) { Transaction = guard }
            );
            return TransactionVerdict.Refused(await FlushAsync(partition, outcome));
        }
    }

    private async Task<ErrorCode> FlushAsync(Partition partition, AppendOutcome outcome)
    {
        await LaterAsync();
        if (!partition.View.IsLeader)
        {
            return ErrorCode.NotLeaderOrFollower;
        }

        LogOf(partition).Flush();
        return outcome.Error;
    }

    private async Task MarkAsync(string id, TransactionState state, int coordinatorEpoch)
    {
        var marker = new TransactionMarker(
            state.Producer.Id,
            state.Producer.Epoch,
            state.Commits == true,
            coordinatorEpoch
        )
        {
            RaisesEpoch = state.RaisedEpoch,
            Number = state.Number,
        };
        foreach (var (_, index) in state.Partitions)
        {
            for (
                var error = ErrorCode.NotLeaderOrFollower;
                error is not (ErrorCode.None or ErrorCode.InvalidProducerEpoch);

            )
            {
                if (_coordinator.Epoch != coordinatorEpoch || !IsStillEnding())
                {
                    return;
                }

                // A message ends with the process that it was sent to.
                var partition = _partitions[index];
                if (Happens(30))
                {
                    _delayed.Add(() => partition.AppendMarker(marker));
                }

                await LaterAsync();
                error = await FlushAsync(partition, partition.AppendMarker(marker));
            }
        }

        if (_coordinator.Epoch == coordinatorEpoch)
        {
            _coordinator.Decide(effects => _coordinator.Shard.Complete(id, state, effects, _coordinator.Now));
        }

        bool IsStillEnding() => ReferenceEquals(_coordinator.Shard.Find(id), state);
    }

    private (int Seen, int Hidden) Check(bool isOver)
    {
        var seen = _partitions.Select(partition => Read(partition, isOver)).ToArray();
        var (whole, hidden) = (0, 0);
        foreach (var sent in _sent)
        {
            var found = sent.Values.Count(one => seen[one.Partition].Contains(one.Value));
            Assert.False(sent.Outcome == Outcome.NotCommitted && found > 0, $"{sent} was not committed, and is seen.");
            var mustBeWhole = isOver && (found > 0 || sent.Outcome == Outcome.Committed);
            Assert.False(mustBeWhole && found < sent.Values.Count, $"{sent} is not whole.");
            (whole, hidden) = found > 0 ? (whole + 1, hidden) : (whole, hidden + 1);
        }

        return (whole, hidden);
    }

    /// <summary>Reads in fetches of random size, so that each needs its own list of aborted transactions.</summary>
    private List<string> Read(Partition partition, bool isOver)
    {
        LogOf(partition).Flush();
        List<string> values = [];
        for (var next = Offset.Zero; next < partition.View.LastStableOffset; )
        {
            var request = new PartitionReadRequest(
                next,
                _random.Next(400),
                true,
                true,
                LeaderEpoch.None,
                LeaderEpoch.None
            );
            var read = partition.Read(request);
            using var records = read.Records!;
            var bytes = new ArrayBufferWriter<byte>();
            records.CopyTo(bytes);
            var aborted = read.Aborted.Select(one => (one.ProducerId, one.FirstOffset.Value));
            values.AddRange(CommittedReader.Values(bytes.WrittenSpan.ToArray(), aborted));
            next = read.NextOffset;
        }

        Assert.Distinct(values);
        if (isOver)
        {
            var end = partition.View.EndOffset;
            Assert.Equal(end, partition.View.LastStableOffset);
            Assert.Equal(values.Count, end.Value - partition.SkippedBetween(Offset.Zero, end));
        }

        return values;
    }

    private sealed class Sent
    {
        public List<(int Partition, string Value)> Values { get; } = [];

        public Outcome Outcome { get; set; }

        public override string ToString() => $"The transaction of {string.Join(", ", Values)} ({Outcome})";
    }
}
