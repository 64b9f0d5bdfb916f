using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

public sealed class DeletedUsersTests(SaslBroker broker) : IClassFixture<SaslBroker>
{
    [Fact]
    public async Task A_deleted_user_loses_idle_and_waiting_connections_and_cannot_create_itself_again()
    {
        await using var active = await LogInAsync("anna");
        await using var idle = await LogInAsync("anna");
        await using var waiting = await LogInAsync("anna");
        await using var other = await LogInAsync("carl");
        await other.CreateAsync("quiet");
        var fetch = Words.Fetch("quiet", offset: 0);
        (fetch.MaxWaitMs, fetch.MinBytes) = (600_000, 1);
        await waiting.SendAsync(fetch, 12);

        await AlterAsync("anna", ScramMechanism.Sha256, credential: null);
        await AlterAsync("anna", ScramMechanism.Sha512, credential: null);
        var again = new AlterUserScramCredentialsRequest
        {
            Upsertions =
            [
                new()
                {
                    Name = "anna",
                    Mechanism = 1,
                    Iterations = 4096,
                    Salt = [1],
                    SaltedPassword = new byte[32],
                },
            ],
        };

        await Assert.ThrowsAnyAsync<IOException>(() => active.AskAsync(again));
        await Task.WhenAll(idle.IsClosedAsync(), waiting.IsClosedAsync());
        Assert.Null(broker.Metadata.Image.UserOrNull("anna"));
        Assert.Single((await other.AskAsync(new MetadataRequest())).Brokers);
    }

    [Fact]
    public async Task A_connection_outlives_a_password_but_not_a_user_that_is_deleted_and_created_again()
    {
        var credential = broker.Metadata.Image.UserOrNull("ben")!.CredentialOrNull(ScramMechanism.Sha256)!;
        await using var client = await LogInAsync("ben");
        await AlterAsync("ben", ScramMechanism.Sha512, credential with { Mechanism = ScramMechanism.Sha512 });
        await AlterAsync("ben", ScramMechanism.Sha256, credential: null);
        Assert.Single((await client.AskAsync(new MetadataRequest())).Brokers);

        // No image is without the user, as on a node that gets both changes at once.
        ScramChange[] changes =
        [
            new("ben", ScramMechanism.Sha512, null),
            new("ben", ScramMechanism.Sha256, credential),
        ];
        await broker.Metadata.ProposeAsync(
            new AlterScramCredentials(Guid.NewGuid(), [.. changes]),
            CancellationToken.None
        );

        await Assert.ThrowsAnyAsync<IOException>(() => client.AskAsync(new MetadataRequest()));
        await using var next = await LogInAsync("ben");
        Assert.Single((await next.AskAsync(new MetadataRequest())).Brokers);
    }

    private async Task<Client> LogInAsync(string user)
    {
        var client = await Client.ConnectAsync(broker.Guarded);
        Assert.Equal(ErrorCode.None, (await client.LogInAsync(user, "secret")).ErrorCode);
        return client;
    }

    private async Task AlterAsync(string user, ScramMechanism mechanism, ScramCredential? credential)
    {
        var command = new AlterScramCredentials(Guid.NewGuid(), [new ScramChange(user, mechanism, credential)]);
        Assert.Equal(
            ErrorCode.None,
            (await broker.Metadata.ProposeAsync(command, CancellationToken.None)).Items[0].Error
        );
    }
}
