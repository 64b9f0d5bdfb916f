using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Transactions;

/// <summary>The transactional part of the load: a topic of its own, its writers and its readers.</summary>
/// <param name="abandon">Ends all of them with an exception.</param>
internal sealed class TransactionLoad(Load load, Random random, CancellationToken abandon) : IDisposable
{
    private const int Writers = 4;
    private const short CreateVersion = 7;

    private readonly TransactionLedger _ledger = new(load.Context);
    private readonly RoutedClient _client = new(load, "committed-reader", new Random(random.Next()), abandon);
    private CommittedReader? _follower;

    /// <summary>Returns after <paramref name="stop"/>, when no transaction is open.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        await CreateTopicAsync();
        List<Task> writers =
        [
            .. Enumerable.Range(0, Writers).Select(number => WriteAsync(number, new Random(random.Next()), stop)),
        ];
        _follower = new CommittedReader(_ledger, _client, random);
        await Task.WhenAll([.. writers, _follower.FollowAsync(stop)]);
    }

    /// <summary>The reader that has followed the writers reads the rest. A new one reads everything, and must agree.</summary>
    public async Task VerifyAsync()
    {
        await _follower!.FinishAsync();
        load.Tally.TransactionsVerified = await new CommittedReader(_ledger, _client, random).FinishAsync();
    }

    public void Dispose() => _client.Dispose();

    private async Task WriteAsync(int number, Random choices, CancellationToken stop)
    {
        using var client = new RoutedClient(load, $"writer-{number}", choices, abandon);
        await new TransactionWriter(load, _ledger, client, number, choices).RunAsync(stop);
    }

    private async Task CreateTopicAsync()
    {
        CreateTopicsRequest request = new()
        {
            Topics =
            [
                new()
                {
                    Name = TransactionLedger.Topic,
                    NumPartitions = TransactionLedger.Partitions,
                    ReplicationFactor = -1,
                    // Some transactions begin in one segment and end in the next.
                    Configs =
                    [
                        new() { Name = "segment.ms", Value = "5000" },
                        new() { Name = "retention.ms", Value = "-1" },
                    ],
                },
            ],
        };
        var error = await _client.AskAnyAsync(async connection =>
            (await connection.AskAsync(request, CreateVersion)).Topics[0].ErrorCode
        );
        if (error is not (ErrorCode.None or ErrorCode.TopicAlreadyExists))
        {
            _ledger.Report(Wrong.Refused, -1, -1, "the topic to be created", $"{error}");
        }
    }
}
