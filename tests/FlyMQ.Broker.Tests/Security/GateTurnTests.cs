using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Security;
using FlyMQ.Security.Sasl;
using FlyMQ.Storage;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Security;

public sealed class GateTurnTests
{
    private const int Requests = 1000;

    // The thread of the sockets is the sending one here.
    [ThreadStatic]
    private static bool s_isSending;

    // 64 KiB have room for 3,000 requests.
    [Fact]
    public async Task A_client_that_has_not_logged_in_gives_up_the_thread_after_its_turn()
    {
        var time = new HurriedTime();
        var memory = new ConnectionMemory(1 << 30, new RequestMemory(1 << 20));
        using var blocks = new BlockPool(memory);
        var sent = new Pipe(new PipeOptions(blocks, readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false));
        var answers = new Pipe(new PipeOptions(blocks, pauseWriterThreshold: 0, useSynchronizationContext: false));
        var handler = new Counter();
        var dispatcher = new RequestDispatcher(new ApiRegistry(time, new LatencyBuckets(TimeSpan.FromSeconds(1))).Add(handler), AccessControl.AllowAll, time);
        var gate = new AuthenticationGate(new Authenticator(new SaslOptions(), () => ClusterImage.Empty, null, length => new byte[length], TimeProvider.System), dispatcher);
        var services = new ConnectionServices(dispatcher, memory, blocks, new SlowRequests(time), new NetworkEvents(NullLogger.Instance), time) { Gate = gate };
        var remote = new IPEndPoint(IPAddress.Loopback, 4242);
        var client = new ClientInfo(1, "guarded", remote) { Protocol = SecurityProtocol.SaslPlaintext, Sasl = gate.NewSession(1, "guarded", remote) };
        var connection = new DefaultConnectionContext("1", new Duplex(sent.Reader, answers.Writer), new Duplex(answers.Reader, sent.Writer));
        var serving = gate.LetInAsync(connection, client, services, CancellationToken.None);

        var frames = new ArrayBufferWriter<byte>();
        for (var id = 1; id <= Requests; id++)
        {
            Frame.WriteRequest(frames, 0, id, "client", new ApiVersionsRequest());
        }

        s_isSending = true;
        var sending = sent.Writer.WriteAsync(frames.WrittenMemory);
        s_isSending = false;
        await sending;
        await sent.Writer.CompleteAsync();
        Assert.False(await serving.WaitAsync(TimeSpan.FromSeconds(10), TestContext.Current.CancellationToken));
        Assert.Equal(Requests, handler.Handled);
        Assert.InRange(handler.HandledBySender, 1, Requests / 10);
    }

    /// <summary>Strangers announced large requests and stalled, or read no answer to them. A client with a large token then waited until their logins timed out.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_stranger_that_stalls_in_a_large_request_keeps_its_place_only_while_nobody_waits(bool stallsAtAnswer)
    {
        var time = new FakeTimeProvider();
        var memory = new ConnectionMemory(1 << 30, new RequestMemory(1 << 20));
        using var blocks = new BlockPool(memory);
        var dispatcher = new RequestDispatcher(new ApiRegistry(time, new LatencyBuckets(TimeSpan.FromSeconds(1))).Add(new Counter()), AccessControl.AllowAll, time);
        var gate = new AuthenticationGate(new Authenticator(new SaslOptions(), () => ClusterImage.Empty, null, length => new byte[length], time), dispatcher);
        var services = new ConnectionServices(dispatcher, memory, blocks, new SlowRequests(time), new NetworkEvents(NullLogger.Instance), time) { Gate = gate };
        var strangers = Enumerable.Range(0, AuthenticationGate.LargePlaces).Select(_ => Stall(hasPlace: true)).ToList();

        time.Advance(AuthenticationGate.ArrivalTime);
        Assert.DoesNotContain(strangers, stranger => stranger.IsAborted);

        var waiting = Stall(hasPlace: false);
        time.Advance(AuthenticationGate.ArrivalTime);
        Assert.Contains(strangers, stranger => stranger.IsAborted);
        Assert.False(waiting.IsAborted);

        AbortableConnection Stall(bool hasPlace)
        {
            var sent = new Pipe(new PipeOptions(readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0, useSynchronizationContext: false));
            var unread = new Pipe(new PipeOptions(pauseWriterThreshold: 1, resumeWriterThreshold: 1));
            var remote = new IPEndPoint(IPAddress.Loopback, 4242);
            var (request, text) = (new ArrayBufferWriter<byte>(), new string('a', 30_000));
            Frame.WriteRequest(request, 3, 1, text, new ApiVersionsRequest { ClientSoftwareName = text, ClientSoftwareVersion = text });
            sent.Writer.Write(request.WrittenSpan[..Frame.SizePrefix]);
            Assert.True(sent.Writer.FlushAsync().AsTask().IsCompletedSuccessfully);
            var connection = new AbortableConnection { Transport = new Duplex(sent.Reader, unread.Writer) };
            _ = gate.LetInAsync(connection, new ClientInfo(1, "guarded", remote) { Sasl = gate.NewSession(1, "guarded", remote) }, services, CancellationToken.None);
            if (stallsAtAnswer)
            {
                Assert.True(sent.Writer.WriteAsync(request.WrittenMemory[Frame.SizePrefix..]).AsTask().IsCompletedSuccessfully);
                Assert.True(!hasPlace || SpinWait.SpinUntil(() => unread.Reader.TryRead(out _), TimeSpan.FromSeconds(30)));
            }

            return connection;
        }
    }

    private sealed class AbortableConnection : DefaultConnectionContext
    {
        public bool IsAborted { get; private set; }

        public override void Abort(ConnectionAbortedException abortReason) => IsAborted = true;
    }

    private sealed class Counter : IApiHandler<ApiVersionsRequest, ApiVersionsResponse>
    {
        public RequiredAccess RequiredAccess { get; } = RequiredAccess.Nothing(because: "This is a test.");

        public int Handled { get; private set; }

        public int HandledBySender { get; private set; }

        public ValueTask<ApiVersionsResponse> HandleAsync(ApiVersionsRequest request, RequestContext context)
        {
            Handled++;
            HandledBySender += s_isSending ? 1 : 0;
            return new(new ApiVersionsResponse());
        }
    }

    /// <summary>Each look at the clock takes a tenth of a millisecond.</summary>
    private sealed class HurriedTime : TimeProvider
    {
        private long _now;

        public override long TimestampFrequency => 10_000;

        public override long GetTimestamp() => Interlocked.Increment(ref _now);
    }
}
