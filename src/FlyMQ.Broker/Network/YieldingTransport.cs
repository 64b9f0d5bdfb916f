using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using FlyMQ.Broker.Network.Tls;

namespace FlyMQ.Broker.Network;

/// <summary>
/// The bytes of a connection as they come from its socket. Their reader runs on the thread that polls many sockets. That thread receives again until this socket is empty. A client that sends
/// without a pause would keep it, even with bytes that are never a request, such as new keys of TLS. So after a <see cref="ClientConnection.Turn"/> the reader moves to the end of the thread pool's queue.
/// </summary>
internal sealed class YieldingTransport(IDuplexPipe transport, TimeProvider time) : ForwardingTransport(transport)
{
    /// <summary>A read that waits this long has released the thread, so a new turn begins.</summary>
    internal static readonly TimeSpan MinPause = TimeSpan.FromMicroseconds(200);

    private long _turnBegan = time.GetTimestamp();

    /// <summary>True during a TLS handshake, which takes turns of its own (<see cref="HandshakeTransport"/>). With each yield it would lose its place, and wait in line again.</summary>
    public bool IsSuspended { get; set; }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var askedAt = time.GetTimestamp();
        var result = await Below.ReadAsync(cancellationToken).ConfigureAwait(false);
        var now = time.GetTimestamp();
        if (IsSuspended || time.GetElapsedTime(askedAt, now) >= MinPause)
        {
            _turnBegan = now;
        }
        else if (time.GetElapsedTime(_turnBegan, now) > ClientConnection.Turn)
        {
            // The transport receives no more until the reader has looked at these bytes.
            await Task.Yield();
            _turnBegan = time.GetTimestamp();
        }

        return result;
    }
}
