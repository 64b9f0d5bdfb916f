using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Quotas;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Sasl;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Auditing;

public sealed class AuditedUsersTests
{
    private const string Client = "ANONYMOUS@127.0.0.1 AlterUserScramCredentials: Success";

    [Fact]
    public async Task A_user_has_events_from_the_first_password_to_the_last()
    {
        var broker = new AuditedBroker();
        await broker.InitializeAsync();
        await using (var client = await broker.ConnectAsync())
        {
            foreach (sbyte mechanism in new sbyte[] { 1, 2, 1 })
            {
                await AlterAsync(client, new() { Upsertions = [new() { Name = "anna", Mechanism = mechanism, Iterations = 4096, Salt = new byte[8], SaltedPassword = new byte[mechanism * 32] }] });
            }

            await AlterAsync(client, new() { Deletions = [new() { Name = "anna", Mechanism = 2 }] });
            await AlterAsync(client, new() { Deletions = [new() { Name = "anna", Mechanism = 1 }] });
        }

        Assert.Equal(
            [
                $"user.create Create by {Client} SCRAM-Sha256 ->a new password",
                $"user.modify Alter by {Client} SCRAM-Sha512 ->a new password",
                $"user.modify Alter by {Client} SCRAM-Sha256 a password>a new password",
                $"user.modify Alter by {Client} SCRAM-Sha512 a password>-",
                $"user.delete Delete by {Client} SCRAM-Sha256 a password>-",
            ],
            broker.Trail.About("User:anna"));
        await broker.DisposeAsync();
    }

    [Fact]
    public async Task One_request_creates_or_deletes_a_user_with_both_mechanisms()
    {
        var broker = new AuditedBroker();
        await broker.InitializeAsync();
        await using (var client = await broker.ConnectAsync())
        {
            sbyte[] both = [1, 2];
            await AlterAsync(client, new() { Upsertions = [.. both.Select(m => new AlterUserScramCredentialsRequest.ScramCredentialUpsertion { Name = "anna", Mechanism = m, Iterations = 4096, Salt = new byte[8], SaltedPassword = new byte[m * 32] })] });
            await AlterAsync(client, new() { Deletions = [new() { Name = "anna", Mechanism = 1 }, new() { Name = "anna", Mechanism = 2 }] });
        }

        Assert.Equal(
            [
                $"user.create Create by {Client} SCRAM-Sha256 ->a new password",
                $"user.modify Alter by {Client} SCRAM-Sha512 ->a new password",
                $"user.modify Alter by {Client} SCRAM-Sha256 a password>-",
                $"user.delete Delete by {Client} SCRAM-Sha512 a password>-",
            ],
            broker.Trail.About("User:anna"));
        await broker.DisposeAsync();
    }

    [Fact]
    public async Task A_changed_quota_has_an_event_with_its_values()
    {
        var broker = new AuditedBroker();
        await broker.InitializeAsync();
        await using (var client = await broker.ConnectAsync())
        {
            foreach (var value in new double[] { 1000, 1000, 2500 })
            {
                // The removal of an unknown key is no part of the event.
                AlterClientQuotasRequest.OpData[] ops = [new() { Key = "producer_byte_rate", Value = value }, new() { Key = "no.such", Remove = true }];
                var answer = await client.AskAsync(new AlterClientQuotasRequest
                {
                    Entries = [new() { Entity = [new() { EntityType = "user", EntityName = "anna" }, new() { EntityType = "client-id" }], Ops = [.. ops] }],
                });
                Assert.Equal(ErrorCode.None, Assert.Single(answer.Entries).ErrorCode);
            }
        }

        const string altered = "AlterClientQuotas by ANONYMOUS@127.0.0.1 AlterClientQuotas: Success producer_byte_rate";
        Assert.Equal([$"user.modify {altered} ->1000", $"request.unchanged {altered} 1000>1000", $"user.modify {altered} 1000>2500"], broker.Trail.About("Quota:user=anna,client-id=<default>"));
        await broker.DisposeAsync();
    }

    [Fact]
    public void Logins_have_events()
    {
        var trail = new HeldTrail();
        var logins = new AuditedLogins(trail);
        var login = new Login(1, "clients", new System.Net.IPEndPoint(System.Net.IPAddress.Parse("::ffff:10.0.0.7"), 1), "PLAIN", "anna", "producer");
        logins.Succeeded(login, isRenewal: false);
        logins.Succeeded(login, isRenewal: true);
        logins.Failed(login, "wrong");
        logins.LoggedOut(login);
        Assert.Equal(
            ["auth.success Authenticate by anna@10.0.0.7 : Success", "auth.success Renew by anna@10.0.0.7 : Success", "auth.failure Authenticate by anna@10.0.0.7 : Failure wrong", "auth.logout Disconnect by anna@10.0.0.7 : Success"],
            trail.About("User:anna"));
    }

    private static async Task AlterAsync(Client client, AlterUserScramCredentialsRequest request) =>
        Assert.Equal(ErrorCode.None, Assert.Single((await client.AskAsync(request)).Results).ErrorCode);

    private sealed class AuditedBroker : TestBroker
    {
        public HeldTrail Trail { get; } = new();

        private protected override NodeContext Change(NodeContext node) => node with { Audit = Trail };
    }
}
