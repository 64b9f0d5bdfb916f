using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Requests;
using FlyMQ.Observability.Health;
using Microsoft.Extensions.Logging.Abstractions;
using static FlyMQ.Server.Tests.Health.Facts;

namespace FlyMQ.Server.Tests.Health;

/// <summary>Over real sockets.</summary>
public sealed class HealthServerTests : IDisposable
{
    private const int TimeoutMs = 700;

    private readonly HealthServer _server;
    private HealthFacts _facts = Well;
    private IReadOnlyList<SlowRequest>? _slowest = [];

    public HealthServerTests() => _server = Start(new ListenAddress("localhost", 0));

    private IPEndPoint Address => _server.Bound[0];

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("/live")]
    [InlineData("/ready")]
    public void Probes_are_answered_OK_as_plain_text(string path)
    {
        var answer = Ask.Get(Address, path);
        Assert.Equal((200, "OK"), (answer.Status, answer.Body));
        Assert.Equal("text/plain; charset=utf-8", answer.Headers["Content-Type"]);
        Assert.Equal("no-store", answer.Headers["Cache-Control"]);
        Assert.Equal("close", answer.Headers["Connection"]);
    }

    [Fact]
    public void Slow_requests_are_told_with_their_stages_without_those_that_took_no_time()
    {
        var times = default(RequestTimes);
        times.Add(RequestStage.FlushWait, TimeSpan.FromMicroseconds(1234.4));
        times.Add(RequestStage.Append, TimeSpan.FromMilliseconds(1));
        _slowest =
        [
            new SlowRequest
            {
                At = DateTimeOffset.UnixEpoch, Api = "Produce", Version = 11, Bytes = 99, Took = TimeSpan.FromMilliseconds(2.2344), Times = times, ClientId = "a \"client\"",
                ClientAddress = "127.0.0.1:4711", ClientSoftware = "some 1.0", Connection = 5, Topic = "orders", Error = null, TraceId = "0af7651916cd43dd8448eb211c80319c",
            },
        ];
        var answer = Ask.Get(Address, "/debug/slow");
        Assert.Equal((200, "application/json", "no-store"), (answer.Status, answer.Headers["Content-Type"], answer.Headers["Cache-Control"]));
        var expected = JsonNode.Parse("""
            { "minutes": 15, "per_minute": 20, "requests": [ {
              "at": "1970-01-01T00:00:00+00:00", "api": "Produce", "version": 11, "took_ms": 2.234, "stages_ms": { "append": 1, "flush_wait": 1.234 }, "topic": "orders", "bytes": 99,
              "error": null, "trace_id": "0af7651916cd43dd8448eb211c80319c",
              "client": { "id": "a \"client\"", "address": "127.0.0.1:4711", "software": "some 1.0", "connection": 5 } } ] }
            """);
        Assert.True(JsonNode.DeepEquals(expected, JsonNode.Parse(answer.Body)), answer.Body);
        Assert.Equal(("", answer.Headers["Content-Length"]), (Ask.Get(Address, "/debug/slow", "HEAD").Body, Ask.Get(Address, "/debug/slow", "HEAD").Headers["Content-Length"]));
    }

    [Theory]
    [InlineData("localhost", 200)]
    [InlineData("localhost:9095", 200)]
    [InlineData("127.0.0.1:9095", 200)]
    [InlineData("[::1]:9095", 200)]
    [InlineData("rebound.example:9095", 403)]
    [InlineData("192.0.2.1", 403)]
    [InlineData("localhost.example", 403)]
    [InlineData("", 403)]
    public void Slow_requests_are_shown_only_when_the_host_header_names_the_local_machine(string host, int status)
    {
        var answer = Ask.Send(Address, $"GET /debug/slow HTTP/1.1\r\nHost: {host}\r\n\r\n");
        Assert.Equal(status, answer.Status);
        Assert.Equal(status == 200, answer.Body.Contains("per_minute", StringComparison.Ordinal));
        // Probes come by any name.
        Assert.Equal(200, Ask.Send(Address, $"GET /live HTTP/1.1\r\nHost: {host}\r\n\r\n").Status);
    }

    [Fact]
    public void Slow_requests_are_shown_to_this_machine_alone()
    {
        var request = new HttpHead("GET", "/debug/slow") { Host = "localhost" };
        Assert.Equal(403, HealthRoutes.Answer(request, new HealthSources(() => Verdict(_facts), () => []), fromHere: false).Status);
        Assert.Equal(200, HealthRoutes.Answer(request, new HealthSources(() => Verdict(_facts), () => []), fromHere: true).Status);
    }

    [Fact]
    public void Before_there_is_a_broker_there_are_no_slow_requests()
    {
        _slowest = null;
        Assert.Equal((503, "the broker does not serve"), (Ask.Get(Address, "/debug/slow").Status, Ask.Get(Address, "/debug/slow").Body));
    }

    // The thread of a connection has nobody above it: what it throws would end the process.
    [Fact]
    public void Request_that_cannot_be_answered_closes_the_connection_and_is_logged()
    {
        var log = new LogLines();
        var sources = new HealthSources(() => Verdict(_facts), () => throw new InvalidOperationException("a ring that fails"));
        using var server = new HealthServer(new ListenAddress("127.0.0.1", 0), sources, new HealthEvents(log), TimeProvider.System, TimeoutMs);
        using (var asking = Ask.Connect(server.Bound[0]))
        {
            asking.Send("GET /debug/slow HTTP/1.1\r\nHost: localhost\r\n\r\n"u8);
            Assert.Equal(0, asking.Receive(new byte[1]));
        }

        Assert.True(SpinWait.SpinUntil(() => log.All.Any(line => line.EndsWith("a ring that fails", StringComparison.Ordinal)), TimeSpan.FromSeconds(20)));
        Assert.Equal(200, Ask.Get(server.Bound[0], "/live").Status);
    }

    [Theory]
    [InlineData("/live", "text/plain")]
    [InlineData("/ready", "text/plain")]
    [InlineData("/health", "application/json")]
    public void A_fixed_path_answers_200_when_all_is_well_and_503_after_a_failure(string path, string contentType)
    {
        _facts = Well;
        var well = Ask.Get(Address, path);
        _facts = Well with { Phase = HealthPhase.Failed, FailureReason = "the log failed" };
        var failed = Ask.Get(Address, path);

        Assert.Equal((200, 503), (well.Status, failed.Status));
        Assert.All([well, failed], answer => Assert.StartsWith(contentType, answer.Headers["Content-Type"], StringComparison.Ordinal));
        Assert.Equal((true, false), (SaysWell(well.Body), SaysWell(failed.Body)));

        bool SaysWell(string body) => path == "/health" ? (string?)JsonNode.Parse(body)!["status"] == "healthy" : body == "OK";
    }

    [Fact]
    public void A_probe_that_fails_is_503_with_one_line()
    {
        _facts = Well with { Phase = HealthPhase.Draining };
        var answer = Ask.Get(Address, "/ready");
        Assert.Equal((503, "draining: The broker was told to stop: it answers what is in flight and takes nothing new."), (answer.Status, answer.Body));
        Assert.Equal("no-store", answer.Headers["Cache-Control"]);
        Assert.Equal(200, Ask.Get(Address, "/live").Status);
    }

    [Fact]
    public void Health_is_json_and_503_when_unhealthy()
    {
        var healthy = Ask.Get(Address, "/health");
        Assert.Equal((200, "application/json"), (healthy.Status, healthy.Headers["Content-Type"]));
        Assert.Contains("\"uptime\": \"7d12h30m\"", healthy.Body, StringComparison.Ordinal);

        _facts = Well with { Serving = Serving with { LeaderId = null } };
        var unhealthy = Ask.Get(Address, "/health");
        Assert.Equal((503, "application/json"), (unhealthy.Status, unhealthy.Headers["Content-Type"]));
        Assert.Contains("\"reason\": \"no_leader\"", unhealthy.Body, StringComparison.Ordinal);

        _facts = Well with { UsedMb = 2000 };
        Assert.Equal(200, Ask.Get(Address, "/health").Status);
    }

    [Theory]
    [InlineData("/live")]
    [InlineData("/ready")]
    [InlineData("/health")]
    public void Head_has_the_headers_of_get_and_no_body(string path)
    {
        var get = Ask.Get(Address, path);
        var head = Ask.Get(Address, path, "HEAD");
        Assert.Equal("", head.Body);
        Assert.Equal(get.Status, head.Status);
        Assert.Equal(Encoding.UTF8.GetByteCount(get.Body).ToString(CultureInfo.InvariantCulture), head.Headers["Content-Length"]);
        Assert.Equal(get.Headers.Keys, head.Headers.Keys);
    }

    [Theory]
    [InlineData("GET", "/", 404)]
    [InlineData("GET", "/live/", 404)]
    [InlineData("GET", "/Live", 404)]
    [InlineData("POST", "/nothing", 404)]
    [InlineData("POST", "/live", 405)]
    [InlineData("DELETE", "/health", 405)]
    [InlineData("OPTIONS", "*", 404)]
    [InlineData("GET", "/ready?full=1", 200)]
    public void Anything_else_is_404_or_405(string method, string path, int status)
    {
        var answer = Ask.Get(Address, path, method);
        Assert.Equal(status, answer.Status);
        Assert.Equal(status == 405 ? "GET, HEAD" : null, answer.Headers.GetValueOrDefault("Allow"));
    }

    [Theory]
    [InlineData("nonsense\r\n\r\n")]
    [InlineData("GET /live HTTP/1.1\r\n\r\n")]
    [InlineData("\x16\x03\x01\x02\x00\x01\x00\r\n\r\n")]
    public void Malformed_request_is_answered_with_400_and_closes_the_connection(string bytes) => Assert.Equal(400, Ask.Send(Address, bytes).Status);

    [Fact]
    public void A_request_that_ends_early_is_400() => Assert.Equal(400, Ask.Send(Address, "GET /live HT", end: true).Status);

    [Theory]
    [InlineData(HealthConnection.MaxBytes)]
    [InlineData(60_000)]
    public void A_request_that_is_too_large_is_400(int bytes) =>
        Assert.Equal(400, Ask.Send(Address, $"GET /live HTTP/1.1\r\nHost: x\r\nX: {new string('x', bytes)}\r\n\r\n").Status);

    [Fact]
    public void A_body_is_not_read_and_the_answer_still_comes() =>
        Assert.Equal(405, Ask.Send(Address, $"POST /live HTTP/1.1\r\nHost: x\r\nContent-Length: 20000\r\n\r\n{new string('x', 20_000)}").Status);

    [Fact]
    public void A_request_in_pieces_is_one_request()
    {
        using var socket = Ask.Connect(Address);
        foreach (var letter in "GET /live HTTP/1.1\r\nHost: x\r\n\r\n")
        {
            socket.Send([(byte)letter]);
        }

        Assert.Equal(200, Answer.Parse(Ask.ReadToEnd(socket)).Status);
    }

    [Fact]
    public void Silent_client_is_answered_in_bounded_time_and_closed()
    {
        using var silent = Ask.Connect(Address);
        Assert.Equal(408, Answer.Parse(Ask.ReadToEnd(silent)).Status);
    }

    [Fact]
    public void Client_that_sends_a_letter_now_and_then_gains_no_time()
    {
        using var slow = Ask.Connect(Address);
        var began = DateTime.UtcNow;
        try
        {
            while (true)
            {
                slow.Send("G"u8);
                Thread.Sleep(50);
                Assert.True(DateTime.UtcNow - began < TimeSpan.FromSeconds(15), "the connection is kept open");
            }
        }
        catch (SocketException)
        {
            // Closed, as it should be.
        }
    }

    [Fact]
    public void Silent_connections_are_bounded_and_keep_nobody_out()
    {
        // Silent ones are not closed before this test is over.
        using var server = Start(new ListenAddress("127.0.0.1", 0), timeoutMs: 60_000);
        var address = server.Bound[0];
        var idle = Enumerable.Range(0, HealthServer.EffectiveMaxConnections).Select(_ => Ask.Connect(address)).ToList();
        for (var i = 0; i < 3; i++)
        {
            Assert.Equal(200, Ask.Get(address, "/live").Status);
        }

        // The one that has waited longest has gone for those that asked.
        Assert.Equal(0, idle[0].Receive(new byte[1]));
        idle.ForEach(i => i.Dispose());
    }

    // Each client stays for a minute if it may. A probe that had to wait for one of them would not be answered in this test.
    [Theory]
    [MemberData(nameof(Nuisances))]
    [Trait("long", "hostile")]
    public void Probes_are_answered_whatever_other_clients_do(string nuisance)
    {
        _slowest = [.. Enumerable.Repeat(Slow, 10_000)];
        using var server = Start(new ListenAddress("127.0.0.1", 0), timeoutMs: 60_000);
        var address = server.Bound[0];
        var others = new List<Socket>();
        try
        {
            for (var i = 0; i < 3 * HealthServer.EffectiveMaxConnections; i++)
            {
                others.Add(Annoy(nuisance, address));
                Assert.Equal((200, "OK"), Ask.Get(address, "/live") is var live ? (live.Status, live.Body) : default);
                Assert.Equal(200, Ask.Get(address, "/health").Status);
            }
        }
        finally
        {
            others.ForEach(o => o.Dispose());
        }
    }

    // A pause of the machine between a probe's connect and its request cost the probe its answer.
    [Fact]
    public async Task A_probe_that_was_silent_in_the_backlog_is_answered_if_nobody_waits_behind_it()
    {
        var cancel = TestContext.Current.CancellationToken;
        SemaphoreSlim asked = new(0), mayAnswer = new(0);
        var sources = new HealthSources(() => Verdict(_facts), () =>
        {
            asked.Release();
            mayAnswer.Wait();
            return [];
        });
        using var server = new HealthServer(new ListenAddress("127.0.0.1", 0), sources, new HealthEvents(NullLogger.Instance), TimeProvider.System, timeoutMs: 60_000);
        var busy = new List<Socket>();
        try
        {
            while (busy.Count < HealthServer.EffectiveMaxConnections)
            {
                busy.Add(Annoy("reads nothing", server.Bound[0]));
                Assert.True(await asked.WaitAsync(TimeSpan.FromSeconds(30), cancel));
            }

            // The server waits for a place for the first. Meanwhile the kernel counts the probe's silence.
            using Socket silent = Ask.Connect(server.Bound[0]), probe = Ask.Connect(server.Bound[0]);
            await Task.Delay(100, cancel);
            mayAnswer.Release();
            Socket.Select(new List<Socket> { silent, probe }, null, null, TimeSpan.FromSeconds(30));

            probe.Send("GET /live HTTP/1.1\r\nHost: localhost\r\n\r\n"u8);
            Assert.Equal("OK", Answer.Parse(Ask.ReadToEnd(probe)).Body);
        }
        finally
        {
            mayAnswer.Release(HealthServer.EffectiveMaxConnections);
            busy.ForEach(socket => socket.Dispose());
        }
    }

    [Theory, InlineData("", true), InlineData("GET /li", true), InlineData("GET /live HTTP/1.1\r\n\r\n", false)]
    public async Task A_client_has_missed_its_time_if_it_lay_in_the_backlog_without_a_whole_request(string sent, bool hasMissed)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var listener = new Socket(SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndPoint!, cancel);
        await client.SendAsync(System.Text.Encoding.ASCII.GetBytes(sent), cancel);
        await Task.Delay(100, cancel);

        using var accepted = await listener.AcceptAsync(cancel);
        Assert.Equal(hasMissed, new HealthConnection(accepted, null!, 1000, TimeProvider.System).HasMissedItsTime());
        Assert.Equal(sent.Length, accepted.Available);
    }

    /// <summary>Linux calls a socket readable if it has only an urgent byte and its buffer is full. The read then waited for ever, and sixteen such clients closed the port.</summary>
    [Fact]
    public async Task A_socket_that_only_seems_readable_is_answered_in_bounded_time()
    {
        using var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using var client = Ask.Connect((IPEndPoint)listener.LocalEndPoint!);
        using var accepted = listener.Accept();
        client.Send(Encoding.ASCII.GetBytes(new string('x', 4000)), SocketFlags.OutOfBand);
        Assert.True(accepted.Poll(TimeSpan.FromSeconds(20), SelectMode.SelectRead));
        // An attacker fills the buffer with packets that are out of order.
        accepted.ReceiveBufferSize = 1;

        await Task.Run(new HealthConnection(accepted, null!, TimeoutMs, TimeProvider.System).Serve).WaitAsync(TimeSpan.FromSeconds(30));

        Assert.Equal(408, Answer.Parse(Ask.ReadToEnd(client)).Status);
    }

    [Fact]
    public void An_answer_that_is_longer_than_the_sockets_buffers_arrives_whole()
    {
        _slowest = [.. Enumerable.Repeat(Slow, 20_000)];
        using var server = Start(new ListenAddress("127.0.0.1", 0), timeoutMs: 60_000);

        Assert.Equal(_slowest.Count, JsonNode.Parse(Ask.Get(server.Bound[0], "/debug/slow").Body)!["requests"]!.AsArray().Count);
    }

    public static TheoryData<string> Nuisances =>
        ["says nothing", "sends half a request", "sends a byte too many", "sends a body without an end", "reads nothing", "reads nothing and sends on", "ends its side", "does not end its side"];

    [Fact]
    public void Localhost_is_both_addresses_on_one_port()
    {
        Assert.Equal(IPAddress.Loopback, _server.Bound[0].Address);
        Assert.All(_server.Bound, bound => Assert.Equal(200, Ask.Get(bound, "/live").Status));
        Assert.Single(_server.Bound.Select(b => b.Port).Distinct());
        Assert.SkipUnless(Socket.OSSupportsIPv6 && HasIPv6Loopback(), "This machine has no ::1.");
        Assert.Contains(_server.Bound, b => b.Address.Equals(IPAddress.IPv6Loopback));
    }

    [Fact]
    public void Every_address_is_reached_over_ipv4_too()
    {
        using var server = Start(new ListenAddress("*", 0));
        Assert.Equal(200, Ask.Get(new IPEndPoint(IPAddress.Loopback, server.Bound[0].Port), "/live").Status);
    }

    [Fact]
    public void A_port_in_use_is_an_error_at_once()
    {
        var error = Assert.Throws<SocketException>(() => Start(new ListenAddress("localhost", Address.Port)));
        Assert.Equal(SocketError.AddressAlreadyInUse, error.SocketErrorCode);
    }

    [Fact]
    public void After_the_end_nobody_is_answered()
    {
        _server.Dispose();
        Assert.Throws<SocketException>(() => Ask.Get(Address, "/live"));
    }

    private static SlowRequest Slow { get; } = new()
    {
        At = DateTimeOffset.UnixEpoch, Api = "Produce", Version = 11, Bytes = 99, Took = TimeSpan.FromMilliseconds(2), Times = default, ClientId = "client",
        ClientAddress = "127.0.0.1:4711", ClientSoftware = "some 1.0", Connection = 5, Topic = "orders", Error = null, TraceId = null,
    };

    /// <summary>Connects, does what the name says, and stays.</summary>
    private static Socket Annoy(string nuisance, IPEndPoint address)
    {
        const string live = "GET /live HTTP/1.1\r\nHost: x\r\n\r\n";
        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 1024 };
        socket.Connect(address);
        socket.Send(Encoding.ASCII.GetBytes(nuisance switch
        {
            "says nothing" => "",
            "sends half a request" or "ends its side" => live[..20],
            "sends a byte too many" => live + "X",
            "sends a body without an end" => live.Replace("\r\n\r\n", "\r\nContent-Length: 1000000\r\n\r\nbody", StringComparison.Ordinal),
            "reads nothing" => "GET /debug/slow HTTP/1.1\r\nHost: localhost\r\n\r\n",
            "reads nothing and sends on" => "GET /debug/slow HTTP/1.1\r\nHost: localhost\r\n\r\n" + new string('x', HealthConnection.MaxBytes),
            _ => live,
        }));
        if (nuisance == "ends its side")
        {
            socket.Shutdown(SocketShutdown.Send);
        }

        return socket;
    }

    private HealthServer Start(ListenAddress address, int timeoutMs = TimeoutMs) =>
        new(address, new HealthSources(() => Verdict(_facts), () => _slowest), new HealthEvents(NullLogger.Instance), TimeProvider.System, timeoutMs);

    private static bool HasIPv6Loopback()
    {
        try
        {
            using var socket = new Socket(AddressFamily.InterNetworkV6, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(IPAddress.IPv6Loopback, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
