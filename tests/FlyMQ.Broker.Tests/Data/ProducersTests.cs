using FlyMQ.Broker.Apis.Data;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Transactions;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Data;

/// <summary>The ids of idempotent producers, and what a partition remembers of them (KIP-98, KIP-360, KIP-664).</summary>
public sealed class ProducersTests(TestBroker broker) : IClassFixture<TestBroker>
{
    [Fact]
    public async Task Every_producer_gets_an_id_of_its_own_with_epoch_0()
    {
        await using var first = await broker.ConnectAsync();
        await using var second = await broker.ConnectAsync();
        var ids = new HashSet<long>();
        for (var i = 0; i < 20; i++)
        {
            foreach (var client in new[] { first, second })
            {
                var response = await client.AskAsync(new InitProducerIdRequest());
                Assert.Equal((ErrorCode.None, (short)0), (response.ErrorCode, response.ProducerEpoch));
                Assert.True(ids.Add(response.ProducerId), $"Producer id {response.ProducerId} was given twice.");
            }
        }
    }

    [Fact]
    public async Task Batches_under_guessed_ids_do_not_make_the_next_producers_batches_duplicates()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("planted");
        var (first, second) = ((await client.AskAsync(new InitProducerIdRequest())).ProducerId, (await client.AskAsync(new InitProducerIdRequest())).ProducerId);
        await client.AppendAsync("planted", Batches.OfProducer(second + (second - first), 0, ["planted"]));

        await client.AppendAsync("planted", Batches.OfProducer((await client.AskAsync(new InitProducerIdRequest())).ProducerId, 0, ["real"]));
        Assert.Equal(["planted", "real"], (await client.FetchAsync(Words.Fetch("planted", 0))).Values());
    }

    [Fact]
    public async Task A_client_may_change_the_expiration_of_producers()
    {
        const sbyte Brokers = 4, Set = 0, Delete = 1;
        await using var client = await broker.ConnectAsync();

        Assert.Equal(ErrorCode.None, await Configs.AlterConfigsTests.AlterAsync(client, Brokers, "", ("producer.id.expiration.ms", Set, "1")));
        Assert.Equal(ErrorCode.None, await Configs.AlterConfigsTests.AlterAsync(client, Brokers, "", ("producer.id.expiration.ms", Delete, null)));
    }

    [Fact]
    public async Task Producer_that_names_an_id_gets_a_new_one_because_only_transactions_own_ids()
    {
        await using var client = await broker.ConnectAsync();
        var first = await client.AskAsync(new InitProducerIdRequest());
        var second = await client.AskAsync(new InitProducerIdRequest { ProducerId = first.ProducerId, ProducerEpoch = 0 }, 4);
        Assert.Equal((ErrorCode.None, (short)0), (second.ErrorCode, second.ProducerEpoch));
        Assert.NotEqual(first.ProducerId, second.ProducerId);
    }

    [Theory]
    [InlineData(5, -1)]
    [InlineData(-1, 3)]
    public async Task An_id_without_an_epoch_or_an_epoch_without_an_id_is_refused(long producerId, short epoch)
    {
        await using var client = await broker.ConnectAsync();
        Assert.Equal(ErrorCode.InvalidRequest, (await client.AskAsync(new InitProducerIdRequest { ProducerId = producerId, ProducerEpoch = epoch }, 4)).ErrorCode);
    }

    [Fact]
    public async Task DescribeProducers_returns_the_active_producers_of_a_partition()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("remembers", partitions: 2);
        Assert.Empty((await DescribeAsync(client, "remembers", 0)).ActiveProducers);
        var before = Batches.NowMs();
        await client.AppendAsync("remembers", Batches.OfProducer(900, 2, 0, records: 3));
        await client.AppendAsync("remembers", Batches.OfProducer(900, 2, 3, records: 2));

        var producer = Assert.Single((await DescribeAsync(client, "remembers", 0)).ActiveProducers);

        Assert.Equal((900L, 2, 4), (producer.ProducerId, producer.ProducerEpoch, producer.LastSequence));
        Assert.InRange(producer.LastTimestamp, before, Batches.NowMs());
        // There is no transaction.
        Assert.Equal((-1L, -1), (producer.CurrentTxnStartOffset, producer.CoordinatorEpoch));
        Assert.Empty((await DescribeAsync(client, "remembers", 1)).ActiveProducers);
    }

    [Fact]
    [Trait("long", "sizes")]
    public async Task An_answer_that_is_full_of_producers_leaves_further_partitions_to_another_request()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("crowded", 3);
        var batches = Enumerable.Range(0, DescribeProducersHandler.MaxProducers + 1)
            .Select(id => new ProduceRequest.PartitionProduceData { Index = id == 0 ? 1 : 0, Records = new(Batches.OfProducer(id, 0, 0)) });
        await client.AskAsync(new ProduceRequest { Acks = 1, TimeoutMs = 30_000, TopicData = [new() { Name = "crowded", PartitionData = [.. batches] }] }, 9);

        var response = await client.AskAsync(new DescribeProducersRequest { Topics = [new() { Name = "crowded", PartitionIndexes = [0, 1, 2] }] });

        Assert.Equal(
            [(ErrorCode.None, DescribeProducersHandler.MaxProducers), (ErrorCode.RequestTimedOut, 0), (ErrorCode.None, 0)],
            response.Topics[0].Partitions.Select(p => (p.ErrorCode, p.ActiveProducers.Count)));
        Assert.Equal(0, Assert.Single((await DescribeAsync(client, "crowded", 1)).ActiveProducers).ProducerId);
    }

    [Fact]
    public async Task Producers_of_a_partition_that_does_not_exist_are_not_described()
    {
        await using var client = await broker.ConnectAsync();
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, (await DescribeAsync(client, "remembers-nothing", 0)).ErrorCode);
    }

    private static async Task<DescribeProducersResponse.PartitionResponse> DescribeAsync(Client client, string topic, int partition)
    {
        var response = await client.AskAsync(new DescribeProducersRequest { Topics = [new() { Name = topic, PartitionIndexes = [partition] }] });
        return Assert.Single(Assert.Single(response.Topics).Partitions);
    }
}
