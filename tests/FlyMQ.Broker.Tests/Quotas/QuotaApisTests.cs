using FlyMQ.Broker.Apis.Security;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Quotas;
using FlyMQ.TestKit.Wire;
using Entity = FlyMQ.Protocol.Messages.Quotas.AlterClientQuotasRequest.EntityData;
using Entry = FlyMQ.Protocol.Messages.Quotas.AlterClientQuotasRequest.EntryData;
using Op = FlyMQ.Protocol.Messages.Quotas.AlterClientQuotasRequest.OpData;

namespace FlyMQ.Broker.Tests.Quotas;

/// <summary>Quotas as Kafka 4.4 keeps them: the same errors for the same wrong requests.</summary>
public sealed class QuotaApisTests(TestBroker broker) : IClassFixture<TestBroker>
{
    private const double Remove = double.MinValue;

    [Fact]
    public async Task Quotas_are_set_described_and_removed()
    {
        await using var client = await broker.ConnectAsync();
        (string?, string?)[] user = [("user", "ann")], both = [("user", "ann"), ("client-id", null)], address = [("ip", null)];
        Assert.Equal([null, null, null], await AlterAsync(client, Of(user, ("producer_byte_rate", 1000), ("request_percentage", 12.5)), Of(both, ("consumer_byte_rate", 5)), Of(address, ("connection_creation_rate", 7))));

        Assert.Equal(["ip=: connection_creation_rate=7", "user=ann: producer_byte_rate=1000 request_percentage=12.5", "user=ann,client-id=: consumer_byte_rate=5"], await DescribeAsync(client, false));
        Assert.Equal(["user=ann: producer_byte_rate=1000 request_percentage=12.5"], await DescribeAsync(client, true, ("user", 0, "ann")));
        Assert.Equal(2, (await DescribeAsync(client, false, ("user", 2, null))).Length);
        Assert.Equal(["user=ann,client-id=: consumer_byte_rate=5"], await DescribeAsync(client, false, ("client-id", 1, null)));
        Assert.Empty(await DescribeAsync(client, true));
        Assert.Empty(await DescribeAsync(client, false, ("client-id", 0, "other")));

        Assert.Equal([null, null, null], await AlterAsync(client, Of(user, ("producer_byte_rate", Remove), ("request_percentage", Remove)), Of(both, ("consumer_byte_rate", Remove)), Of(address, ("connection_creation_rate", Remove))));
        Assert.Empty(await DescribeAsync(client, false));
    }

    [Fact]
    public async Task A_request_removes_a_quota_that_is_still_pending()
    {
        await using var client = await broker.ConnectAsync();
        (string?, string?)[] user = [("user", "pending")];
        broker.Metadata.Delay(new AlterClientQuotas(Guid.NewGuid(), [new QuotaChange(QuotaRules.EntityOf([("user", "pending")]).Entity!, [("producer_byte_rate", 1)])]));

        Assert.Equal([null], await AlterAsync(client, Of(user, ("producer_byte_rate", Remove))));

        Assert.False(broker.Metadata.HasPendingCommands);
        Assert.Empty(await DescribeAsync(client, true, ("user", 0, "pending")));
    }

    [Fact]
    public async Task Each_wrong_change_has_its_own_error_and_the_others_are_made()
    {
        await using var client = await broker.ConnectAsync();
        (string?, string?)[] ben = [("user", "ben")], ip = [("ip", "10.0.0.1")];
        (Entry Entry, string? Message)[] changes =
        [
            (Of([("user", "good")], ("producer_byte_rate", 1)), null),
            (Of(ben, ("no.such", Remove)), null),
            (Of([("user", "b1")], ("producer_byte_rate", 1000.5)), "producer_byte_rate cannot be a fractional value."),
            (Of([("user", "b2")], ("consumer_byte_rate", 0)), "Quota consumer_byte_rate must be greater than 0"),
            (Of([("user", "b3")], ("request_percentage", double.NaN)), "Quota request_percentage must be a finite number"),
            (Of([("user", "b4")], ("producer_byte_rate", 5), ("no.such", 1)), "Invalid configuration key no.such"),
            (Of([("user", "b5")], ("connection_creation_rate", 1)), "Invalid configuration key connection_creation_rate"),
            (Of([("user", "b6")], ("producer_byte_rate", 1), ("producer_byte_rate", 2)), "A quota cannot be altered twice in the same entry"),
            (Of(ip, ("producer_byte_rate", 1)), "Invalid configuration key producer_byte_rate"),
            (Of([("ip", "localhost")], ("connection_creation_rate", 1)), "localhost is not a valid IP address."),
            (Of([("ip", "10.0.0.2"), ("user", "x")], ("connection_creation_rate", 1)), "Invalid quota entity combination, IP entity should not be combined with User or ClientId"),
            (Of([("planet", "x")], ("producer_byte_rate", 1)), "Unhandled client quota entity type: planet"),
            (Of([("user", "")], ("producer_byte_rate", 1)), "Empty user not supported"),
            (Of([], ("producer_byte_rate", 1)), "Invalid empty client quota entity"),
            (Of([("user", "good")], ("producer_byte_rate", 2)), "Ignoring duplicate entity user=good"),
        ];
        Assert.Equal(changes.Select(c => c.Message), await AlterAsync(client, [.. changes.Select(c => c.Entry)]));
        Assert.Equal(["user=good: producer_byte_rate=1"], await DescribeAsync(client, false));
        await AlterAsync(client, Of([("user", "good")], ("producer_byte_rate", Remove)));
    }

    [Fact]
    public async Task An_address_has_one_quota_however_it_is_written_and_clients_still_get_in()
    {
        await using var client = await broker.ConnectAsync();
        foreach (var (address, rate) in new[] { ("::1", 5), ("0:0:0:0:0:0:0:1", 6), ("10.0.0.1", 7), ("10.0.1", 8), ("::ffff:10.0.0.1", 9) })
        {
            Assert.Equal([null], await AlterAsync(client, Of([("ip", address)], ("connection_creation_rate", rate))));
        }

        await using var other = await broker.ConnectAsync();
        Assert.Equal(["ip=10.0.0.1: connection_creation_rate=9", "ip=::1: connection_creation_rate=6"], await DescribeAsync(other, false));
        Assert.Equal(["ip=::1: connection_creation_rate=6"], await DescribeAsync(other, true, ("ip", 0, "0:0:0:0:0:0:0:1")));
        Assert.Equal([null, null], await AlterAsync(other, Of([("ip", "0::1")], ("connection_creation_rate", Remove)), Of([("ip", "10.1")], ("connection_creation_rate", Remove))));
        Assert.Empty(await DescribeAsync(other, false));
    }

    [Fact]
    public async Task A_change_that_is_only_validated_changes_nothing()
    {
        await using var client = await broker.ConnectAsync();
        var answer = await client.AskAsync(new AlterClientQuotasRequest { ValidateOnly = true, Entries = [Of([("user", "val")], ("producer_byte_rate", 1))] });
        Assert.Equal(ErrorCode.None, answer.Entries[0].ErrorCode);
        Assert.Empty(await DescribeAsync(client, false));
    }

    [Theory]
    [InlineData(ErrorCode.InvalidRequest, "", 2, null)]
    [InlineData(ErrorCode.UnsupportedVersion, "planet", 2, null)]
    [InlineData(ErrorCode.InvalidRequest, "user", 0, null)]
    [InlineData(ErrorCode.InvalidRequest, "user", 1, "ann")]
    [InlineData(ErrorCode.InvalidRequest, "user", 3, null)]
    public async Task A_wrong_question_has_an_error(ErrorCode expected, string type, sbyte matchType, string? match)
    {
        await using var client = await broker.ConnectAsync();
        var answer = await client.AskAsync(new DescribeClientQuotasRequest { Components = [new() { EntityType = type, MatchType = matchType, Match = match }] });
        Assert.Equal((expected, true), (answer.ErrorCode, answer.ErrorMessage is { Length: > 0 }));
    }

    private static Entry Of((string?, string?)[] entity, params (string Key, double Value)[] ops) => new()
    {
        Entity = [.. entity.Select(e => new Entity { EntityType = e.Item1!, EntityName = e.Item2 })],
        Ops = [.. ops.Select(o => new Op { Key = o.Key, Value = o.Value == Remove ? 0 : o.Value, Remove = o.Value == Remove })],
    };

    private static async Task<string?[]> AlterAsync(Client client, params Entry[] entries)
    {
        var answer = await client.AskAsync(new AlterClientQuotasRequest { Entries = [.. entries] });
        Assert.All(answer.Entries, e => Assert.Equal(e.ErrorMessage is null ? ErrorCode.None : ErrorCode.InvalidRequest, e.ErrorCode));
        return [.. answer.Entries.Select(e => e.ErrorMessage)];
    }

    private static async Task<string[]> DescribeAsync(Client client, bool strict, params (string Type, sbyte MatchType, string? Match)[] components)
    {
        var answer = await client.AskAsync(new DescribeClientQuotasRequest { Strict = strict, Components = [.. components.Select(c => new DescribeClientQuotasRequest.ComponentData { EntityType = c.Type, MatchType = c.MatchType, Match = c.Match })] });
        Assert.Equal(ErrorCode.None, answer.ErrorCode);
        return [.. answer.Entries!.Select(e => FormattableString.Invariant($"{string.Join(',', e.Entity.Select(n => $"{n.EntityType}={n.EntityName}"))}: {string.Join(' ', e.Values.Select(v => FormattableString.Invariant($"{v.Key}={v.Value}")))}"))];
    }
}
