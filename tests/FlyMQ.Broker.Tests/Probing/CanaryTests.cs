using System.Net;
using System.Net.Sockets;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Broker.Probing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Tests.Auditing;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.Security;
using FlyMQ.Security.Acls;
using FlyMQ.Security.Audit;
using FlyMQ.Storage;
using FlyMQ.TestKit.Certificates;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Broker.Tests.Probing;

public sealed class CanaryTests
{
    [Fact]
    public async Task Clients_see_nothing_of_the_canary_and_it_counts_in_none_of_their_numbers()
    {
        await using var broker = await Watched.StartAsync();
        await broker.RoundsAsync(3);
        Assert.NotNull(broker.Facts.Last);
        Assert.Equal((0, 0L), (broker.Broker.ActiveConnections, broker.Broker.TotalConnections));
        Assert.Empty(broker.Broker.Partitions.All);
        Assert.Empty(broker.Broker.SlowRequests.Slowest());
        Assert.Equal([AuditType.ClusterJoin], broker.Trail.Events.Select(e => e.Type));

        await using var client = await broker.ConnectAsync();
        Assert.Empty((await client.AskAsync(new MetadataRequest { Topics = null })).Topics);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, (await client.ProduceAsync(TopicNames.Canary, Batches.Of("a"))).ErrorCode);
        var byId = Words.Fetch("", 0);
        byId.Topics[0].TopicId = broker.Log!.Id.TopicId;
        Assert.Equal(ErrorCode.UnknownTopicId, (await client.FetchAsync(byId, 13)).ErrorCode);
    }

    [Theory]
    [InlineData(SecurityProtocol.SaslPlaintext)]
    [InlineData(SecurityProtocol.SaslSsl)]
    [InlineData(SecurityProtocol.Ssl)]
    public async Task The_canary_needs_no_password_certificate_or_right(SecurityProtocol protocol)
    {
        using var certificates = new TestCertificates();
        var file = certificates.Issue("broker.pem", "CN=broker", TimeSpan.FromDays(30));
        await using var broker = await Watched.StartAsync(parts => parts with
        {
            Listeners = [parts.Listeners[0] with { Protocol = protocol }],
            Tls = new TlsOptions { CertificateFile = file, KeyFile = TestCertificates.KeyOf(file), ClientAuthoritiesFile = certificates.AuthorityFile, ClientCertificates = ClientCertificates.Required },
        }, hasRules: true);
        await broker.RoundsAsync(2);
        Assert.Equal((0L, 0L), broker.Broker.Authentications);
        Assert.Equal([AuditType.ClusterJoin], broker.Trail.Events.Select(e => e.Type));
    }

    [Fact]
    public async Task The_canary_takes_no_place_of_a_client_and_needs_none()
    {
        await using var broker = await Watched.StartAsync(parts => parts with { Network = new NetworkLimits { MaxConnections = 1 } });
        await using var client = await broker.ConnectAsync();
        await client.AskAsync(new MetadataRequest());
        await broker.RoundsAsync(3);
        Assert.Equal(0, broker.Load.RefusedByLimit);
    }

    /// <summary>It waited behind 2,400 busy connections from 127.0.0.1. The broker said that it was not ready, although it served all other addresses.</summary>
    [Fact]
    public async Task The_canary_shares_its_turns_with_no_client()
    {
        var (time, cancel, handler) = (TimeProvider.System, TestContext.Current.CancellationToken, new NetworkRecorder());
        var dispatcher = new RequestDispatcher(new ApiRegistry(time, new LatencyBuckets(TimeSpan.FromSeconds(1))).Add(handler), AccessControl.AllowAll, time);
        await using var listeners = new ClientListeners(dispatcher, new SlowRequests(time), () => new NetworkLimits(), new ConnectionMemory(new NetworkLimits()), time, NullLoggerFactory.Instance);
        var address = (await listeners.StartAsync([new ListenerBinding("clients", IPAddress.Loopback, [], 0)], cancel))[0][0];
        using var own = new OwnConnection(address, dispatcher);
        listeners.Expect(own);

        await new CanaryClient(await own.OpenAsync(cancel), cancel).FetchAsync(new TopicIdPartition(Guid.NewGuid(), 0), Offset.Zero);

        Assert.Equal(IPAddress.None, handler.Network);
    }

    [Fact]
    public async Task Another_connection_is_not_taken_for_the_brokers_own()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var address = (IPEndPoint)listener.LocalEndpoint;
        var own = new OwnConnection(address, dispatcher: null!);
        await own.OpenAsync(TestContext.Current.CancellationToken);
        using var accepted = await listener.AcceptSocketAsync(TestContext.Current.CancellationToken);
        var from = (IPEndPoint)accepted.RemoteEndPoint!;
        Assert.True(own.HasEnds(from, address) && await own.IsConnected);
        Assert.False(own.HasEnds(new IPEndPoint(IPAddress.Parse("127.0.0.2"), from.Port), address));
        Assert.False(own.HasEnds(new IPEndPoint(from.Address, from.Port ^ 1), address));
        Assert.False(own.HasEnds(from, new IPEndPoint(address.Address, address.Port ^ 1)));
        own.Dispose();
        Assert.False(own.HasEnds(from, address));
    }

    [Fact]
    public async Task A_round_lasts_while_produces_hang_and_ends_when_they_go_on()
    {
        await using var broker = await Watched.StartAsync();
        await broker.RoundsAsync(1);
        var room = broker.Logs.Room = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await UntilAsync(() => broker.Facts.Failure == "Produce got no answer." && broker.Facts.Pending.TotalMilliseconds > Watched.TimeoutMs, "an attempt that is given up");
        Assert.InRange(broker.Facts.Duration.TotalMilliseconds, Watched.TimeoutMs, double.MaxValue);
        room.SetResult();
        await UntilAsync(() => broker.Facts.Failure is null, "the end of the round");
    }

    [Fact]
    public async Task A_produce_that_waits_for_a_full_disk_is_no_failure()
    {
        await using var broker = await Watched.StartAsync();
        await broker.RoundsAsync(1);
        broker.Logs.Room = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await UntilAsync(() => broker.Facts.Failure is not null, "a produce that hangs");
        broker.Logs.DiskLacksRoom = true;

        // Each round that succeeds has a duration of its own.
        var (end, durations) = (broker.Log!.EndOffset, new HashSet<TimeSpan?>());
        await UntilAsync(() => durations.Add(broker.Facts.Last) && durations.Count > 3, "rounds that only fetch");
        Assert.Equal(end, broker.Log.EndOffset);

        broker.Logs.Room.SetResult();
        broker.Logs.DiskLacksRoom = false;
        await broker.RoundsAsync(2);
    }

    [Fact]
    public async Task Retention_keeps_only_the_last_segment_of_the_canarys_log()
    {
        await using var broker = await Watched.StartAsync(parts => parts with { Canary = parts.Canary with { SegmentBytes = 500 } });
        await UntilAsync(
            () =>
            {
                broker.Logs.SettleSoon();
                return broker.Log?.StartOffset.Value >= 20;
            },
            "the deletion of four segments");
        await broker.RoundsAsync(2);
    }

    private static Task UntilAsync(Func<bool> holds, string what) => Until.TrueAsync(() => Task.FromResult(holds()), what);

    private sealed class NetworkRecorder : IApiHandler<FetchRequest, FetchResponse>
    {
        public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "This is a test.");

        public IPAddress? Network { get; private set; }

        public ValueTask<FetchResponse> HandleAsync(FetchRequest request, RequestContext context)
        {
            Network = context.Client.Network;
            return new(new FetchResponse());
        }
    }

    private sealed class Watched(Func<BrokerSettings, BrokerSettings>? change, bool hasRules) : TestBroker
    {
        public const int TimeoutMs = 1000;

        public HeldTrail Trail { get; } = new();

        public HeldLogs Logs { get; private set; } = null!;

        public CanaryFacts Facts => Broker.Canary!;

        public IPartitionLog? Log => Logs.Logs.SingleOrDefault(l => l.Topic == TopicNames.Canary);

        public static async Task<Watched> StartAsync(Func<BrokerSettings, BrokerSettings>? change = null, bool hasRules = false)
        {
            var broker = new Watched(change, hasRules);
            await broker.InitializeAsync();
            return broker;
        }

        /// <summary>Returns when so many more rounds have written their record and read it back.</summary>
        public async Task RoundsAsync(int count)
        {
            var end = (Log?.EndOffset.Value ?? 0) + count;
            await UntilAsync(() => Log?.EndOffset.Value > end && Facts is { Last: not null, Failure: null }, $"{count} rounds");
        }

        protected override LogStoreOptions Change(LogStoreOptions options) => options with { RetentionCheckIntervalMs = 100 };

        private protected override NodeContext Change(NodeContext node) => node with
        {
            Logs = Logs = new HeldLogs((LogStore)node.Logs),
            Audit = Trail,
            Authorizer = hasRules ? new Authorizer(new AuthorizerOptions([]), () => node.Metadata.Image) : null,
        };

        private protected override BrokerSettings Change(BrokerSettings settings)
        {
            var watched = settings with { Canary = new CanaryOptions { IntervalMs = 10, TimeoutMs = TimeoutMs } };
            return change?.Invoke(watched) ?? watched;
        }
    }
}
