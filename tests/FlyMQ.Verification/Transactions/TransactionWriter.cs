using System.Diagnostics;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Transactions;

/// <summary>
/// The instances of one transactional id, one after another. Each commits and aborts some transactions, and may leave
/// the last one open. When its successor has started, it tries to go on as a zombie.
/// </summary>
internal sealed class TransactionWriter(
    Load load,
    TransactionLedger ledger,
    RoutedClient client,
    int number,
    Random random
)
{
    private const short OffsetFetchVersion = 8;
    private const int ShortTimeoutMs = 500;
    private const int LongTimeoutMs = 600_000;

    private readonly string _id = $"writer-{number}";

    /// <summary>The group's offset, by the acknowledged commits.</summary>
    private long _offset = -1;

    /// <summary>A transaction with an offset, whose commit has no clear answer.</summary>
    private Transaction? _inDoubt;

    private bool _hasCommitted;

    /// <summary>Returns with no transaction open.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        for (TransactionalProducer? zombie = null; ; )
        {
            var timeoutMs = random.Next(6) == 0 ? ShortTimeoutMs : LongTimeoutMs;
            var producer = new TransactionalProducer(client, _id, random.Next(1, 3), timeoutMs);
            if (await producer.InitAsync() is not ErrorCode.None and var refused)
            {
                ledger.Report(Wrong.Refused, -1, -1, $"a producer id for {_id}", $"{refused}");
                return;
            }

            await (zombie is null ? Task.CompletedTask : HauntAsync(zombie));
            await CheckOffsetAsync();
            if (stop.IsCancellationRequested && _hasCommitted)
            {
                return;
            }

            for (var left = random.Next(1, 12); left > 0 && await TransactAsync(producer); left--)
            {
                // Most transactions begin while the markers of the last one are under way.
                if (random.Next(3) == 0)
                {
                    await Task.Delay(random.Next(200), CancellationToken.None);
                    await load.RestAsync(random, times: 2, stop);
                }
            }

            zombie = producer;
        }
    }

    private static bool IsFenced(ErrorCode error) =>
        error
            is ErrorCode.ProducerFenced
                or ErrorCode.InvalidProducerEpoch
                or ErrorCode.InvalidTxnState
                or ErrorCode.TransactionAbortable;

    /// <returns>False if the instance ends.</returns>
    private async Task<bool> TransactAsync(TransactionalProducer producer)
    {
        var age = Stopwatch.StartNew();
        var records = new int[TransactionLedger.Partitions];
        for (var i = random.Next(1, 5); i > 0; i--)
        {
            records[random.Next(records.Length)] += random.Next(1, 6);
        }

        var (transaction, hasOffset) = (ledger.Begin(number, records), random.Next(2) == 0);
        var error = await WriteAsync(producer, transaction, hasOffset);
        if (error == ErrorCode.None)
        {
            if (random.Next(10) == 0)
            {
                return false;
            }

            // The end races with the time-out.
            await Task.Delay(producer.TimeoutMs == ShortTimeoutMs ? random.Next(2 * ShortTimeoutMs) : 0);
            error =
                random.Next(4) == 0 ? await AbortAsync(producer) : await CommitAsync(producer, transaction, hasOffset);
        }

        // Some slack, because the broker measures with another clock.
        if (IsFenced(error) && age.ElapsedMilliseconds > producer.TimeoutMs - 50)
        {
            Interlocked.Increment(ref load.Tally.TransactionsTimedOut);
        }
        else if (error != ErrorCode.None)
        {
            ledger.Report(
                Wrong.Refused,
                -1,
                -1,
                $"{producer} to go on with {transaction}",
                $"{error} after {age.ElapsedMilliseconds} ms"
            );
        }

        return error == ErrorCode.None;
    }

    private async Task<ErrorCode> WriteAsync(TransactionalProducer producer, Transaction transaction, bool hasOffset)
    {
        List<Func<Task<ErrorCode>>> steps = [];
        foreach (var (partition, count) in transaction.Records.Index().Where(records => records.Item > 0))
        {
            steps.Add(() => producer.AddPartitionAsync(partition));
            foreach (var batch in Enumerable.Range(0, count).Select(i => transaction.ValueOf(partition, i)).Chunk(3))
            {
                steps.Add(() => producer.ProduceAsync(partition, batch));
            }
        }

        if (hasOffset)
        {
            steps.AddRange(producer.AddOffsetsAsync, () => producer.CommitOffsetAsync(transaction.Number));
        }

        foreach (var step in steps)
        {
            if (await step() is not ErrorCode.None and var error)
            {
                return error;
            }
        }

        return ErrorCode.None;
    }

    private async Task<ErrorCode> AbortAsync(TransactionalProducer producer)
    {
        var error = await producer.EndAsync(commit: false);
        Interlocked.Add(ref load.Tally.TransactionsAborted, error == ErrorCode.None ? 1 : 0);
        return error;
    }

    private async Task<ErrorCode> CommitAsync(TransactionalProducer producer, Transaction transaction, bool hasOffset)
    {
        ledger.SendCommit(transaction);
        _inDoubt = hasOffset ? transaction : null;
        var error = await producer.EndAsync(commit: true);
        if (error == ErrorCode.None || producer.EndAttempts == 1)
        {
            Decide(transaction, error == ErrorCode.None, $"the answer {error} to {producer}");
        }

        return error;
    }

    private void Decide(Transaction transaction, bool isCommitted, string witness)
    {
        ledger.Witness(transaction, isCommitted, witness);
        _hasCommitted |= isCommitted;
        _offset = isCommitted && _inDoubt is not null ? transaction.Number : _offset;
        _inDoubt = null;
    }

    /// <summary>The broker must refuse whatever the zombie sends. Its records are in the ledger as uncommitted.</summary>
    private async Task HauntAsync(TransactionalProducer zombie)
    {
        var partition = random.Next(TransactionLedger.Partitions);
        var transaction = ledger.Begin(
            number,
            [.. Enumerable.Range(0, TransactionLedger.Partitions).Select(p => p == partition ? 1 : 0)]
        );
        Require("Produce", await zombie.ProduceAsync(partition, [transaction.ValueOf(partition, 0)]));
        Require("TxnOffsetCommit", await zombie.CommitOffsetAsync(transaction.Number));
        Require("EndTxn", await zombie.EndAsync(commit: true));
        Interlocked.Increment(ref load.Tally.ZombiesFenced);

        void Require(string api, ErrorCode error)
        {
            if (!IsFenced(error))
            {
                ledger.Report(Wrong.Unfenced, partition, -1, $"{api} of the zombie {zombie} to be fenced", $"{error}");
            }
        }
    }

    /// <summary>The group has the offset of the last committed transaction. That also decides one that is in doubt.</summary>
    private async Task CheckOffsetAsync()
    {
        OffsetFetchRequest request = new()
        {
            RequireStable = true,
            Groups =
            [
                new() { GroupId = _id, Topics = [new() { Name = TransactionLedger.Topic, PartitionIndexes = [0] }] },
            ],
        };
        var offset = -1L;
        var error = await client.AskGroupAsync(_id, async connection =>
        {
            var group = (await connection.AskAsync(request, OffsetFetchVersion)).Groups[0];
            if (group.ErrorCode != ErrorCode.None)
            {
                return group.ErrorCode;
            }

            offset = group.Topics[0].Partitions[0].CommittedOffset;
            return group.Topics[0].Partitions[0].ErrorCode;
        });
        if (_inDoubt is { } transaction)
        {
            Decide(transaction, offset == transaction.Number, $"the group's offset {offset}");
        }

        if (error != ErrorCode.None || offset != _offset)
        {
            ledger.Report(Wrong.Commit, 0, offset, $"the offset {_offset} for {_id}", $"{offset} ({error})");
        }
    }
}
