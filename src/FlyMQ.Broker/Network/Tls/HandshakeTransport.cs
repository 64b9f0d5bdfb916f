using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using FlyMQ.Broker.Limits;

namespace FlyMQ.Broker.Network.Tls;

/// <summary>
/// The bytes of a connection below TLS. A reader goes on where its read completes, which is a socket's thread. But a stranger's certificates can take a second to check. So reads of the handshake
/// complete on the thread pool, a few at a time, and networks take turns. Later reads pass straight through.
/// </summary>
/// <param name="first">The places for a handshake's first step, shared by all connections. A handshake has one while it computes, and never while it waits for its client.</param>
/// <param name="later">The places for its other steps. Behind a crowd of new clients, handshakes that are nearly done would time out and begin again.</param>
/// <param name="large">The places for the steps of a client that has sent unusually much. Checking its certificates can take a second, and ordinary clients must not wait for that.</param>
/// <param name="refused">Is told why the handshake has to end.</param>
internal sealed class HandshakeTransport(IDuplexPipe transport, FairPlaces first, FairPlaces later, FairPlaces large, IPAddress network, Action<string> refused) : ForwardingTransport(transport)
{
    /// <summary>Java's limit for a message of the handshake. The work grows with the number of certificates, and OpenSSL would take three times as many.</summary>
    private const int MaxBytes = 32 << 10;

    /// <summary>Room for a hello and a chain of four large certificates.</summary>
    internal const int OrdinaryBytes = 8 << 10;

    [ThreadStatic]
    private static HandshakeTransport? _inPlace;

    private ReadOnlySequence<byte> _lastRead;
    private long _taken;
    private FairPlaces? _places;
    private MemoryGuard.Claim? _claim;

    /// <summary>Grants the memory for the client's certificates. <see cref="MemoryGuard.None"/> on a listener that asks for none.</summary>
    public MemoryGuard Guard { get; init; } = MemoryGuard.None;

    /// <summary>Cancelled when the connection is closed. That ends the wait for the first step only, because a client may send its last step together with its records, and go.</summary>
    public CancellationToken Closed { get; init; }

    public BrokerThreads Threads { get; init; } = BrokerThreads.OfProcess;

    public bool IsOver { get; private set; }

    /// <summary>The memory of the client's hello and certificates that the connection counts with until it ends.</summary>
    public long KeptBytes { get; set; }

    private long Received => _taken + _lastRead.Length;

    private bool IsLarge => Received > OrdinaryBytes;

    // OpenSSL copies a certificate's issuer for each of its CRL distribution points, before it checks any signature. The densest certificate takes 1.2 times the square of its bytes.
    private long BytesToClaim => Received * Received / 2 * 3;

    // OpenSSL cannot be interrupted, so a stranger must not get all that is free. A listener that asks for no certificates has no such limit.
    private long AcceptedBytes => Math.Min(MaxBytes, (long)Math.Sqrt(Guard.Limit / 4 / 1.5));

    public void EndHandshake()
    {
        (IsOver, _lastRead) = (true, default);
        _claim?.Dispose();
    }

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (IsOver)
        {
            return Below.ReadAsync(cancellationToken);
        }

        // The last step is done. What it has left is measured from now on.
        _claim?.Dispose();
        var reading = Below.ReadAsync(cancellationToken);
        if (_inPlace == this && reading.IsCompletedSuccessfully)
        {
            reading = ValueTask.FromResult(Remember(reading.Result));
            if ((!IsLarge || _places == large) && Received <= AcceptedBytes && (_claim = Guard.TryClaim(BytesToClaim)) is not null)
            {
                return reading;
            }
        }

        var read = new TaskCompletionSource<ReadResult>();
        _ = CompleteInPlaceAsync(reading, read, cancellationToken);
        return new ValueTask<ReadResult>(read.Task);
    }

    public override bool TryRead(out ReadResult result)
    {
        // Reads of the handshake have to wait for a place.
        result = default;
        return IsOver && Below.TryRead(out result);
    }

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        if (!IsOver)
        {
            _taken += _lastRead.Slice(_lastRead.Start, consumed).Length;
        }

        Below.AdvanceTo(consumed, examined);
    }

    private ReadResult Remember(ReadResult result)
    {
        _lastRead = result.Buffer;
        return result;
    }

    private async Task CompleteInPlaceAsync(ValueTask<ReadResult> reading, TaskCompletionSource<ReadResult> read, CancellationToken cancellation)
    {
        ReadResult result;
        FairPlaces places;
        try
        {
            result = Remember(await reading.ConfigureAwait(false));
            if (Received > AcceptedBytes)
            {
                throw Refuse($"the client has sent more than {AcceptedBytes} bytes in its TLS handshake.{(AcceptedBytes < MaxBytes ? " A broker with more memory accepts more." : "")}");
            }

            using var waiting = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _places is null ? Closed : default);
            _places = places = IsLarge ? large : _places is null ? first : later;
            await places.WaitAsync(network, waiting.Token).AsTask().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
        catch (Exception e)
        {
            read.SetException(e);
            return;
        }

        try
        {
            // Only in its place, because a crowd of waiting handshakes would claim all memory. It waits only a moment, because other handshakes need the place.
            _claim = await Guard.ClaimSoonAsync(BytesToClaim, cancellation).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            places.Release();
            read.SetException(e is NoMemoryException ? Refuse($"its TLS handshake has {Received} bytes. {e.Message}") : e);
            return;
        }

        if (places == large)
        {
            await Threads.LargeHandshakes.EnterAsync();
        }

        Compute(read, result, places);
    }

    private IOException Refuse(string reason)
    {
        refused(reason);
        return new IOException(reason);
    }

    private void Compute(TaskCompletionSource<ReadResult> read, ReadResult result, FairPlaces places)
    {
        _inPlace = this;
        try
        {
            // The handshake runs inside this call, until it has to wait again.
            read.SetResult(result);
        }
        finally
        {
            _inPlace = null;
            places.Release();
        }
    }
}
