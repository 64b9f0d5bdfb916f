using System.IO.Pipelines;
using System.Net;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Broker.Tests.Guarding;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Broker.Tests.Security;

public sealed class HandshakeTransportTests
{
    private readonly Pipe _received = new(new PipeOptions(readerScheduler: PipeScheduler.Inline, useSynchronizationContext: false));
    private readonly FairPlaces _places = new(1), _large = new(1);
    private readonly HandshakeTransport _transport;

    public HandshakeTransportTests() => _transport = new HandshakeTransport(new Duplex(_received.Reader, new Pipe().Writer), _places, _places, _large, IPAddress.Loopback, Assert.Fail);

    [Fact]
    public async Task A_handshake_that_has_begun_does_not_wait_behind_new_ones()
    {
        var cancel = TestContext.Current.CancellationToken;
        var transport = new HandshakeTransport(new Duplex(_received.Reader, new Pipe().Writer), _places, new FairPlaces(1), _large, IPAddress.Loopback, Assert.Fail);
        await _received.Writer.WriteAsync("hello"u8.ToArray(), cancel);
        transport.AdvanceTo((await transport.ReadAsync(cancel)).Buffer.End);
        // A new client takes the only place for first steps, and keeps it.
        await Task.Run(() => _places.WaitAsync(IPAddress.Loopback, cancel).AsTask(), cancel);
        await Task.Yield();
        var reading = transport.ReadAsync(cancel).AsTask();
        await _received.Writer.WriteAsync("finished"u8.ToArray(), cancel);
        Assert.Equal(8, (await reading.WaitAsync(TimeSpan.FromSeconds(30), cancel)).Buffer.Length);
    }

    /// <summary>The admin API closed the connections of a flood, but their handshakes stayed in line. They were counted until no Kafka client could connect.</summary>
    [Fact]
    public async Task A_handshake_whose_connection_is_closed_leaves_the_line()
    {
        using var closed = new CancellationTokenSource();
        var transport = new HandshakeTransport(new Duplex(_received.Reader, new Pipe().Writer), _places, _places, _large, IPAddress.Loopback, Assert.Fail) { Closed = closed.Token };
        Assert.True(_places.TryTake());
        await _received.Writer.WriteAsync("hello"u8.ToArray());
        var reading = transport.ReadAsync().AsTask();

        await closed.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading.WaitAsync(TimeSpan.FromSeconds(15)));
    }

    /// <summary>Strangers with huge certificates from 16 addresses kept all other clients of TLS out.</summary>
    [Fact]
    public async Task A_client_that_sends_unusually_much_computes_in_another_place_than_ordinary_ones()
    {
        var cancel = TestContext.Current.CancellationToken;
        Assert.Equal((true, false, true), await ReadAsync(HandshakeTransport.OrdinaryBytes));
        Assert.Equal((false, true, false), await ReadAsync(1));

        async Task<(bool HasOrdinary, bool HasLarge, bool IsOnPool)> ReadAsync(int bytes)
        {
            Assert.True(SpinWait.SpinUntil(() => !IsTaken(_places), TimeSpan.FromSeconds(30)));
            var computing = ComputeAsync();
            await _received.Writer.WriteAsync(new byte[bytes], cancel);
            var seen = await computing;
            // The test may have gone on within the place.
            await Task.Yield();
            return seen;
        }

        async Task<(bool, bool, bool)> ComputeAsync()
        {
            _transport.AdvanceTo((await _transport.ReadAsync(cancel).ConfigureAwait(false)).Buffer.End);
            return (IsTaken(_places), IsTaken(_large), Thread.CurrentThread.IsThreadPoolThread);
        }

        static bool IsTaken(FairPlaces places)
        {
            var isFree = places.TryTake();
            if (isFree)
            {
                places.Release();
            }

            return !isFree;
        }
    }

    [Fact]
    public async Task The_handshake_computes_in_a_place_on_the_pool_and_later_reads_stay_on_the_socket_s_thread()
    {
        async Task<(bool OnPool, Task Other)> ReadAsync()
        {
            var result = await _transport.ReadAsync(CancellationToken.None).ConfigureAwait(false);
            _transport.AdvanceTo(result.Buffer.End);
            var other = _places.WaitAsync(IPAddress.Any, CancellationToken.None).AsTask();
            return (Thread.CurrentThread.IsThreadPoolThread, other.IsCompleted ? Task.CompletedTask : other);
        }

        var reading = ReadAsync();
        Receive();
        var (onPool, other) = await reading;
        Assert.True(onPool);
        Assert.NotSame(Task.CompletedTask, other);
        await other;

        // The other handshake keeps the only place.
        _transport.EndHandshake();
        reading = ReadAsync();
        Receive();
        Assert.True(reading.IsCompleted);
        Assert.False((await reading).OnPool);
    }

    [Fact]
    public async Task A_handshake_that_waits_for_its_client_has_no_place_and_one_that_waits_for_a_place_can_end()
    {
        using var limit = new CancellationTokenSource();
        var reading = _transport.ReadAsync(limit.Token).AsTask();
        Assert.True(_places.WaitAsync(IPAddress.Any, CancellationToken.None).AsTask().IsCompleted);
        Receive();
        await limit.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => reading);
    }

    [Fact]
    public async Task A_handshake_has_32_KiB_at_most_however_much_memory_there_is()
    {
        var reasons = new List<string>();
        var transport = new HandshakeTransport(new Duplex(_received.Reader, new Pipe().Writer), _places, _places, _large, IPAddress.Loopback, reasons.Add);
        await _received.Writer.WriteAsync(new byte[33_000]);

        await Assert.ThrowsAsync<IOException>(() => transport.ReadAsync().AsTask());

        Assert.Equal(["the client has sent more than 32768 bytes in its TLS handshake."], reasons);
    }

    /// <summary>OpenSSL took 520 MiB for a stranger's certificate of 30 KB, and the system killed the broker.</summary>
    [Theory]
    [InlineData(10_000, null)]
    [InlineData(16_000, "its TLS handshake has 16000 bytes. No memory for a request that may take 366 MiB")]
    [InlineData(17_000, "the client has sent more than 16721 bytes in its TLS handshake. A broker with more memory accepts more.")]
    public async Task Tls_gets_no_bytes_of_certificates_that_could_take_more_memory_than_there_is(int bytes, string? refusal)
    {
        var (time, reasons) = (new FakeTimeProvider(), new List<string>());
        using var guard = new MemoryGuard(FakeMemory.Limit, new FakeMemory { NeededMb = 1000 }, time, NullLogger.Instance);
        var transport = new HandshakeTransport(new Duplex(_received.Reader, new Pipe().Writer), _places, _places, _large, IPAddress.Loopback, reasons.Add) { Guard = guard };
        await _received.Writer.WriteAsync(new byte[bytes], TestContext.Current.CancellationToken);

        var reading = transport.ReadAsync(CancellationToken.None).AsTask();
        await Until.TrueAsync(
            () =>
            {
                time.Advance(TimeSpan.FromSeconds(1));
                return Task.FromResult(reading.IsCompleted);
            },
            "the read");

        if (refusal is null)
        {
            Assert.Equal(bytes, (await reading).Buffer.Length);
            Assert.Null(guard.TryClaim(300 * FakeMemory.Mebi));
        }
        else
        {
            await Assert.ThrowsAsync<IOException>(() => reading);
            Assert.StartsWith(refusal, Assert.Single(reasons), StringComparison.Ordinal);
            Assert.True(_large.TryTake());
        }

        transport.EndHandshake();
        Assert.NotNull(guard.TryClaim(300 * FakeMemory.Mebi));
    }

    private void Receive()
    {
        var socketThread = new Thread(() => _received.Writer.WriteAsync(new byte[1]).AsTask().Wait());
        socketThread.Start();
        socketThread.Join();
    }
}
