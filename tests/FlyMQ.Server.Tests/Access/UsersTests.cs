using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Running;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Observability.Health;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Server.Tests.Options;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Access;

/// <summary>The end of passwords and users, on whole brokers.</summary>
public sealed class UsersTests : IDisposable
{
    private const string First = "first-secret";

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData(ScramMechanism.Sha512, ScramMechanism.Sha256)]
    [InlineData(ScramMechanism.Sha256, ScramMechanism.Sha512)]
    public async Task The_first_password_ends_with_the_first_change(ScramMechanism changed, ScramMechanism other)
    {
        await using var broker = await StartAsync(node: 1);
        using var admin = (await LogInAsync(broker, "admin", First))!;

        await admin.SetPasswordAsync("admin", "second", changed);
        Assert.Equal([changed], await admin.MechanismsOfAsync("admin"));
        Assert.Null(await LogInAsync(broker, "admin", First));

        await admin.SetPasswordAsync("admin", "second", other);
        Assert.Equal([ScramMechanism.Sha256, ScramMechanism.Sha512], await admin.MechanismsOfAsync("admin"));
    }

    [Fact]
    public async Task An_upgrade_finds_the_credentials_that_still_have_the_first_password()
    {
        var first = AdminUser.Create(_folder.Path, configured: null).User.Credentials[0];
        var changed = AdminUser.Create(_folder.Path, "second").User.Credentials[1];
        var metadata = new InMemoryMetadataQuorum();
        var changes = new[] { first, changed }.Select(c => new ScramChange(
            "admin",
            c.Mechanism,
            c with
            {
                IsInitial = false,
            }
        ));
        await metadata.ProposeAsync(new AlterScramCredentials(Guid.NewGuid(), [.. changes]), CancellationToken.None);

        await InitialCredentials.MarkAsync(metadata, _folder.Path, configured: null, CancellationToken.None);

        Assert.Equal([true, false], metadata.Image.UserOrNull("admin")!.Credentials.Select(c => c.IsInitial));

        var log = new LogLines();
        var password = new AdminPassword(_folder.Path, configured: null, metadata, log.CreateLogger("test"));
        await password.ReviewAsync(isNew: false, Security.Audit.NoAuditTrail.Instance, CancellationToken.None);
        Assert.Contains("its first password still logs in", Assert.Single(log.All), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_change_on_one_node_of_a_cluster_ends_the_first_password_and_a_users_connections_on_all()
    {
        (string, string)[] cluster =
        [
            ("cluster.nodes", $"1=127.0.0.1:{FreePort()},2=127.0.0.1:{FreePort()},3=127.0.0.1:{FreePort()}"),
            ("cluster.secret", ClusterSecret.New()),
        ];
        var brokers = await Task.WhenAll(StartAsync(1, cluster), StartAsync(2, cluster), StartAsync(3, cluster));
        var annas = new List<UserConnection>();
        try
        {
            using var admin = (await LogInAsync(brokers[1], "admin", First))!;
            await admin.SetPasswordAsync("admin", "second", ScramMechanism.Sha256);
            await admin.SetPasswordAsync("anna", "secret", ScramMechanism.Sha512);
            foreach (var broker in brokers)
            {
                annas.Add(await LogInOnceKnownAsync(broker, "anna", "secret"));
                Assert.Null(await LogInAsync(broker, "admin", First));
            }

            await admin.DeleteAsync("anna", ScramMechanism.Sha512);

            await Assert.ThrowsAnyAsync<IOException>(() =>
                annas[2].SetPasswordAsync("anna", "again", ScramMechanism.Sha512)
            );
            await Task.WhenAll(annas[0].IsClosedAsync(), annas[1].IsClosedAsync());
            Assert.Empty(await admin.MechanismsOfAsync("anna"));
        }
        finally
        {
            annas.ForEach(connection => connection.Dispose());
            await Task.WhenAll(brokers.Select(broker => broker.DisposeAsync().AsTask()));
        }
    }

    private static Task<UserConnection?> LogInAsync(IRunningBroker broker, string user, string password) =>
        UserConnection.LogInAsync(broker.Listeners[0].Bound[0], user, password);

    // A node may apply a change a little after another one has acknowledged it. Each refusal takes 100 ms.
    private static async Task<UserConnection> LogInOnceKnownAsync(IRunningBroker broker, string user, string password)
    {
        for (var attempt = 0; attempt < 300; attempt++)
        {
            if (await LogInAsync(broker, user, password) is { } connection)
            {
                return connection;
            }
        }

        throw new TimeoutException($"The node has not learned of {user}.");
    }

    private static int FreePort() => FlyMQ.TestKit.Processes.FreePorts.Take(1);

    private Task<IRunningBroker> StartAsync(int node, params (string, string)[] more) =>
        BrokerHost
            .StartAsync(
                Loading.Accepted(
                    null,
                    [
                        ("node.id", $"{node}"),
                        ("data_dir", Directory.CreateDirectory(Path.Combine(_folder.Path, $"{node}")).FullName),
                        ("listeners", "clients=127.0.0.1:0"),
                        ("security.protocols", "clients=SASL_PLAINTEXT"),
                        ("security.admin_password", First),
                        ("storage.journal_file_bytes", $"{4 << 20}"),
                        ("observability.metrics.enabled", "false"),
                        ("admin.enabled", "false"),
                        .. more,
                    ]
                ),
                NullLoggerFactory.Instance,
                new LogLevels(LogLevel.None),
                new BrokerWatch(TimeProvider.System),
                Assert.Fail,
                CancellationToken.None
            )
            .WaitAsync(TimeSpan.FromMinutes(3));
}
