using System.Text;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Transactions;

/// <summary>Reads the topic from its start with <c>read_committed</c>, and drops aborted records as clients do. Not thread-safe.</summary>
internal sealed class CommittedReader(TransactionLedger ledger, RoutedClient client, Random random)
{
    private const short FetchVersion = 12;
    private const short ListOffsetsVersion = 7;
    private const sbyte ReadCommitted = 1;
    private const int MaxBatchBytes = 1 << 20;

    private readonly CommittedReading _reading = new(ledger);
    private readonly long[] _next = new long[TransactionLedger.Partitions];

    /// <summary>Follows the writers.</summary>
    public async Task FollowAsync(CancellationToken stop)
    {
        for (; !stop.IsCancellationRequested; await Task.Delay(random.Next(50), CancellationToken.None))
        {
            await FetchAsync(random.Next(_next.Length), random.Next(1, 20_000));
        }
    }

    /// <summary>Reads up to the ends, when the writers have ended. A transaction that is still open is a finding.</summary>
    /// <returns>The number of transactions that were seen whole.</returns>
    public async Task<int> FinishAsync()
    {
        for (var partition = 0; partition < _next.Length; partition++)
        {
            for (var end = await EndOfAsync(partition); _next[partition] < end; )
            {
                var before = _next[partition];
                await FetchAsync(partition, MaxBatchBytes);
                if (_next[partition] == before)
                {
                    ledger.Report(Wrong.Hanging, partition, before, $"records up to {end}", "none");
                    return 0;
                }
            }
        }

        return _reading.End();
    }

    private async Task<long> EndOfAsync(int partition)
    {
        ListOffsetsRequest request = new()
        {
            ReplicaId = -1,
            Topics =
            [
                new()
                {
                    Name = TransactionLedger.Topic,
                    Partitions = [new() { PartitionIndex = partition, Timestamp = -1 }],
                },
            ],
        };
        var end = 0L;
        await AskAsync(partition, async connection =>
        {
            var answer = (await connection.AskAsync(request, ListOffsetsVersion)).Topics[0].Partitions[0];
            end = answer.Offset;
            return answer.ErrorCode;
        });
        return end;
    }

    private Task FetchAsync(int partition, int maxBytes)
    {
        FetchRequest.FetchPartition from = new()
        {
            Partition = partition,
            FetchOffset = _next[partition],
            PartitionMaxBytes = maxBytes,
        };
        FetchRequest request = new()
        {
            IsolationLevel = ReadCommitted,
            MinBytes = 1,
            MaxWaitMs = maxBytes == MaxBatchBytes ? 30_000 : 50,
            Topics = [new() { Topic = TransactionLedger.Topic, Partitions = [from] }],
        };
        return AskAsync(partition, async connection =>
        {
            var answer = (await connection.AskAsync(request, FetchVersion)).Responses[0].Partitions[0];
            Take(partition, answer);
            return answer.ErrorCode;
        });
    }

    private async Task AskAsync(int partition, RoutedClient.Request request)
    {
        if (await client.AskLeaderAsync(partition, request) is not ErrorCode.None and var error)
        {
            ledger.Report(Wrong.Refused, partition, _next[partition], "records", $"{error}");
        }
    }

    private void Take(int partition, FetchResponse.PartitionData answer)
    {
        if (answer.Records is not SequenceRecordsSource { Length: > 0 } source)
        {
            return;
        }

        var aborted = new Queue<FetchResponse.AbortedTransaction>(
            (answer.AbortedTransactions ?? []).OrderBy(a => a.FirstOffset)
        );
        HashSet<long> aborting = [];
        for (var batches = new RecordBatchReader(source.Records.First); batches.MoveNext(); )
        {
            var header = batches.Header;
            if (header.BaseOffset.Value != _next[partition] || header.NextOffset.Value > answer.LastStableOffset)
            {
                var expected = $"a batch from here, below the last stable offset {answer.LastStableOffset}";
                ledger.Report(
                    Wrong.Hole,
                    partition,
                    _next[partition],
                    expected,
                    $"{header.BaseOffset} to {header.LastOffset}"
                );
            }

            _next[partition] = header.NextOffset.Value;
            while (aborted.TryPeek(out var first) && first.FirstOffset <= header.LastOffset.Value)
            {
                aborting.Add(aborted.Dequeue().ProducerId);
            }

            using var opened = OpenedBatch.Open(batches.Current, header, MaxBatchBytes);
            foreach (var record in opened.Records)
            {
                if (!header.IsControl && !aborting.Contains(header.ProducerId))
                {
                    _reading.See(partition, record.Offset.Value, Encoding.UTF8.GetString(record.Value));
                }
                else if (
                    header.IsControl
                    && ControlRecord.TryReadType(record.Key, out var type)
                    && type == ControlRecordType.Abort
                )
                {
                    aborting.Remove(header.ProducerId);
                }
            }
        }
    }
}
