using Confluent.Kafka;
using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Results;
using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.Confluent;

[Client(ClientColumns.Confluent)]
public sealed class ConfluentTransactions : TransactionScenarios
{
    [Fact]
    [Covers(Feature.Transactions)]
    [Trait("long", "clients")]
    public async Task A_new_producer_of_the_id_fences_the_old_one_and_aborts_its_records()
    {
        var (topic, id) = (await NewTopicAsync(), Unique("payer"));
        var cancel = TestContext.Current.CancellationToken;
        using var zombie = ConfluentTransformer.StartProducer(Broker.Address, id);
        zombie.BeginTransaction();
        await zombie.ProduceAsync(topic, new() { Value = "of the zombie" }, cancel);

        using var successor = ConfluentTransformer.StartProducer(Broker.Address, id);
        var refused = Assert.ThrowsAny<KafkaException>(() => zombie.CommitTransaction(ConfluentTransformer.Limit));
        successor.BeginTransaction();
        await successor.ProduceAsync(topic, new() { Value = "of the successor" }, cancel);
        successor.CommitTransaction(ConfluentTransformer.Limit);

        Assert.Equal((ErrorCode.Local_Fenced, true), (refused.Error.Code, refused.Error.IsFatal));
        var read = Assert.Single(await Client.ReadCommittedAsync(topic, 1, ReadLimit));
        Assert.Equal(("of the successor", 2), (read.ValueText, read.Offset));
    }
}
