using System.Text;
using Confluent.Kafka;
using FlyMQ.Admin.Contracts;

namespace FlyMQ.Server.Tests.Admin.Routes;

[Collection(nameof(SharedBroker))]
public sealed class TransactionRouteTests(SharedBroker shared)
{
    private readonly Api _api = shared.Api;
    private readonly Kafka _kafka = shared.Kafka;

    [Fact]
    public async Task Transactions_are_shown_and_only_one_that_hangs_is_aborted()
    {
        await shared.CreateAsync("ledger", 1);
        using var producer = _kafka.Producer(
            new ProducerConfig { TransactionalId = "pay/1", TransactionTimeoutMs = 600_000 }
        );
        producer.InitTransactions(Kafka.Patience);
        await BeginAsync("aborted");
        producer.AbortTransaction(Kafka.Patience);
        await BeginAsync("committed");
        producer.CommitTransaction(Kafka.Patience);
        var start = await BeginAsync("open");
        await _kafka.ProduceAsync("ledger", [(0, SharedBroker.Epoch, null, "behind")]);

        Assert.Equal(["committed"], await ValuesAsync("order=asc"));
        Assert.Equal(["committed"], await ValuesAsync("order=desc"));
        Assert.Equal(["aborted", "committed", "open", "behind"], await ValuesAsync("isolation=read_uncommitted"));
        Assert.Equal(["committed"], await ValuesAsync("from=-1"));
        Assert.Equal(["committed", "open", "behind"], await ValuesAsync("from=-3&isolation=read_uncommitted"));
        Assert.Equal(3, (await _api.ListAsync<TopicInfo>("topics")).Single(topic => topic.Name == "ledger").Records);
        var listed = Assert.Single(await _api.ListAsync<TransactionInfo>("transactions?state=Ongoing"));
        Assert.Equal(
            ("pay/1", 600_000, "ledger", true),
            (listed.Id, listed.TimeoutMs, listed.Topics[0].Topic, listed.StartedAt is not null)
        );
        Assert.Equal(listed.ProducerId, (await _api.GetAsync<TransactionInfo>("transactions/pay%2F1")).ProducerId);
        await _api.RefusesAsync("GET transactions/none", null, 404, "TRANSACTIONAL_ID_NOT_FOUND");
        await _api.RefusesAsync("GET transactions?state=Busy", null, 400, "Accepted: Empty, Ongoing");
        Assert.Equal((listed.ProducerId, start, false), await ProducerAsync());
        var abort = new AbortTransaction(0, start);
        await _api.RefusesAsync("POST topics/ledger/abort", abort, 409, "does not hang");

        await _api.ChangeAsync("PUT users/eve", new SetPassword(Api.Password));
        AclInfo[] rules =
        [
            new("User:eve", "Cluster", "kafka-cluster", "Alter"),
            new("User:eve", "Topic", "ledger", "Read"),
            new("User:eve", "TransactionalId", "*", "Describe"),
            new("User:eve", "TransactionalId", "pay", "Describe", "Prefixed", "Deny"),
        ];
        await _api.AskAsync<AclChange>("POST acls", new CreateAcls(rules));
        using var eve = new Api(shared.Broker.AdminPort, "eve");
        Assert.False(Assert.Single(await eve.ListAsync<ProducerInfo>("topics/ledger/producers")).Hanging);
        await eve.RefusesAsync("POST topics/ledger/abort", abort, 403, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED");

        // Now no coordinator knows the transaction.
        await _kafka.Admin.DeleteTopicsAsync(["__transaction_state"]);
        await _api.UntilAsync<Page<ProducerInfo>>("topics/ledger/producers", page => page.Items is [{ Hanging: true }]);
        await _api.ChangeAsync("POST topics/ledger/abort?dry_run=true", abort);
        Assert.Equal((listed.ProducerId, start, true), await ProducerAsync());
        await _api.ChangeAsync("POST topics/ledger/abort", abort);

        Assert.Equal(
            ["committed", "behind"],
            _kafka.Read("ledger", 0, 2).Select(r => Encoding.UTF8.GetString(r.Message.Value!))
        );
        Assert.Equal(["behind", "committed"], await ValuesAsync("order=desc"));

        async Task<long> BeginAsync(string value)
        {
            producer.BeginTransaction();
            return (await producer.ProduceAsync("ledger", new() { Value = Encoding.UTF8.GetBytes(value) }))
                .Offset
                .Value;
        }
    }

    private async Task<IEnumerable<string?>> ValuesAsync(string query) =>
        (await _api.GetAsync<RecordPage>($"topics/ledger/records?{query}")).Records.Select(r => r.Value);

    private async Task<(long, long?, bool)> ProducerAsync()
    {
        var producer = Assert.Single(await _api.ListAsync<ProducerInfo>("topics/ledger/producers"));
        return (producer.ProducerId, producer.TransactionStartOffset, producer.Hanging);
    }
}
