using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>Users as Kafka 4.4 keeps them: the same errors for the same wrong requests, and nothing secret in an answer.</summary>
public sealed class ScramCredentialsTests(TestBroker broker) : IClassFixture<TestBroker>
{
    private static AlterUserScramCredentialsRequest.ScramCredentialUpsertion Upsertion(string name, sbyte mechanism = 1, int iterations = 4096, int salted = 32, int salt = 8) =>
        new() { Name = name, Mechanism = mechanism, Iterations = iterations, Salt = new byte[salt], SaltedPassword = new byte[salted] };

    [Fact]
    public async Task Credentials_are_added_described_and_removed()
    {
        await using var client = await broker.ConnectAsync();
        await AlterAsync(client, new() { Upsertions = [Upsertion("ann"), Upsertion("ben", 2, 8192, 64)] }, ("ann", ErrorCode.None), ("ben", ErrorCode.None));
        await AlterAsync(client, new() { Upsertions = [Upsertion("ann", 2, 4097, 64)] }, ("ann", ErrorCode.None));

        var all = await client.AskAsync(new DescribeUserScramCredentialsRequest());
        Assert.Equal(["ann 1:4096 2:4097", "ben 2:8192"], all.Results.Select(r => $"{r.User} {string.Join(' ', r.CredentialInfos.Select(c => $"{c.Mechanism}:{c.Iterations}"))}"));

        await AlterAsync(client, new() { Deletions = [new() { Name = "ann", Mechanism = 1 }, new() { Name = "ben", Mechanism = 2 }] }, ("ann", ErrorCode.None), ("ben", ErrorCode.None));
        var named = await client.AskAsync(new DescribeUserScramCredentialsRequest { Users = [new() { Name = "ann" }, new() { Name = "ben" }] });
        Assert.Equal([(ErrorCode.None, 1), (ErrorCode.ResourceNotFound, 0)], named.Results.Select(r => (r.ErrorCode, r.CredentialInfos.Count)));
        await AlterAsync(client, new() { Deletions = [new() { Name = "ann", Mechanism = 2 }] }, ("ann", ErrorCode.None));
    }

    [Fact]
    public async Task Each_wrong_change_has_its_own_error_and_the_others_are_made()
    {
        await using var client = await broker.ConnectAsync();
        await AlterAsync(
            client,
            new()
            {
                Deletions = [new() { Name = "nobody", Mechanism = 1 }, new() { Name = "twice", Mechanism = 1 }, new() { Name = "unknown", Mechanism = 3 }],
                Upsertions =
                [
                    Upsertion("good"), Upsertion("twice"), Upsertion("again"), Upsertion("again", iterations: 1), Upsertion(""),
                    Upsertion("none", 0), Upsertion("few", iterations: 4095), Upsertion("many", iterations: 16385),
                    Upsertion("short", salted: 31), Upsertion("salty", salt: 2000),
                ],
            },
            ("good", ErrorCode.None), ("nobody", ErrorCode.ResourceNotFound), ("twice", ErrorCode.ResourceNotFound), ("unknown", ErrorCode.UnsupportedSaslMechanism), ("again", ErrorCode.DuplicateResource),
            ("", ErrorCode.UnacceptableCredential), ("none", ErrorCode.UnsupportedSaslMechanism), ("few", ErrorCode.UnacceptableCredential), ("many", ErrorCode.UnacceptableCredential),
            ("short", ErrorCode.UnacceptableCredential), ("salty", ErrorCode.UnacceptableCredential));
        await AlterAsync(client, new() { Deletions = [new() { Name = "good", Mechanism = 1 }] }, ("good", ErrorCode.None));
    }

    [Fact]
    public async Task A_user_that_is_named_twice_is_not_described()
    {
        await using var client = await broker.ConnectAsync();
        var answer = await client.AskAsync(new DescribeUserScramCredentialsRequest { Users = [new() { Name = "x" }, new() { Name = "x" }] });
        Assert.Equal(("x", ErrorCode.DuplicateResource), (Assert.Single(answer.Results).User, answer.Results[0].ErrorCode));
    }

    private static async Task AlterAsync(Client client, AlterUserScramCredentialsRequest request, params (string, ErrorCode)[] expected) =>
        Assert.Equal(expected, (await client.AskAsync(request)).Results.Select(r => (r.User, r.ErrorCode)));
}
