using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Transactions;

public sealed class TransactionMemoryTests(TransactionMemoryTests.SmallBroker broker)
    : IClassFixture<TransactionMemoryTests.SmallBroker>
{
    private const int Limit = 64 << 10;

    [Fact]
    public async Task Ids_that_fill_their_memory_keep_out_neither_a_new_group_nor_a_known_producer()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("orders");
        var known = await new WireProducer(client, "known", version2: true).InitAsync();
        var (ids, error) = (0, ErrorCode.None);
        while (error == ErrorCode.None && ids < 100)
        {
            var id = $"{ids++}".PadRight(1000, 'x');
            var request = new InitProducerIdRequest { TransactionalId = id, TransactionTimeoutMs = 1000 };
            error = (await client.AskAsync(request)).ErrorCode;
        }

        Assert.Equal(ErrorCode.CoordinatorNotAvailable, error);
        await client.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = ["new"] });
        var commit = new OffsetCommitRequest
        {
            GroupId = "new",
            GenerationIdOrMemberEpoch = -1,
            Topics = [new() { Name = "orders", Partitions = [new() { CommittedOffset = 1 }] }],
        };
        await Until.TrueAsync(
            async () => (await client.AskAsync(commit, 8)).Topics[0].Partitions[0].ErrorCode == ErrorCode.None,
            "the commit of a new group"
        );
        await known.SendAsync("orders", "paid");
        await known.FinishAsync(commits: true);
        Assert.Equal(["paid"], await WireProducer.ReadCommittedAsync(client, "orders"));
        Assert.InRange(broker.Broker.TransactionMemory.Ids.Used, 0.95 * Limit, Limit);
    }

    public sealed class SmallBroker : TestBroker
    {
        private protected override BrokerSettings Change(BrokerSettings settings) =>
            settings with
            {
                Groups = settings.Groups with
                {
                    OffsetMemoryBytes = Limit,
                    Transactions = new() { MemoryBytes = Limit },
                },
            };
    }
}
