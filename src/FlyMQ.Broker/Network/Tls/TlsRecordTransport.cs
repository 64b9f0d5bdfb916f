using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Broker.Network.Tls;

/// <summary>
/// Hands TLS one record at a time, and ends a connection whose records are not data once its handshake is over. Such records are cheap to send and costly to read: OpenSSL queues an uncounted alert
/// for each new hello of TLS 1.2, and computes keys for each KeyUpdate of TLS 1.3. Used by one reader at a time.
/// </summary>
/// <param name="transport">The bytes below TLS.</param>
/// <param name="refused">Is told why the connection has to end.</param>
internal sealed class TlsRecordTransport(IDuplexPipe transport, Action<string> refused) : ForwardingTransport(transport)
{
    /// <summary>TLS 1.3 hides the type of a record, so those that bring no data are counted. A client may send so many, and one more after each <see cref="BytesForNewKeys"/>.</summary>
    internal const int MaxEmptyRecords = 16;

    /// <summary>Clients change their keys after gigabytes, if ever. Receiving so many bytes takes longer than computing new keys.</summary>
    internal const int BytesForNewKeys = 256 << 10;

    /// <summary>The limit of TLS (RFC 5246). .NET would reserve as much as a header announces, up to 64 KiB.</summary>
    internal const int MaxBodySize = 18 << 10;

    private const int HeaderSize = 5;
    private const byte Alert = 21, Handshake = 22, Data = 23, OldHello = 0x80;

    private readonly byte[] _header = new byte[HeaderSize];
    private ReadOnlySequence<byte> _lastRead;
    // The position in the current record: the bytes of its header that TLS has taken, and the bytes of its body that are left.
    private int _takenOfHeader;
    private int _leftOfBody;
    private long _bytes;
    private long _emptyRecords;
    private bool _isEstablished;
    private bool _gaveData;
    private HelloMeter _hello;

    /// <summary>Grants the memory that OpenSSL keeps of the client's hello. It is asked before OpenSSL reads those bytes.</summary>
    public Func<long, bool> TryKeep { get; init; } = static _ => true;

    /// <summary>Called when the handshake is over.</summary>
    /// <param name="decrypted">The bytes above TLS.</param>
    /// <returns>The transport to use in their place.</returns>
    public IDuplexPipe Establish(IDuplexPipe decrypted)
    {
        (_isEstablished, _gaveData) = (true, true);
        return new Decrypted(decrypted, this);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var result = await Below.ReadAsync(cancellationToken).ConfigureAwait(false);
        _lastRead = result.Buffer.Slice(0, Math.Min(result.Buffer.Length, LeftOfRecord(result.Buffer)));
        if (_bytes == 0 && !_lastRead.IsEmpty && _header[0] >= OldHello)
        {
            // OpenSSL accepts it, and would then find the borders of records elsewhere than this class does.
            Below.AdvanceTo(result.Buffer.Start);
            throw Refuse("the client begins in the format of SSL 2, and not with a record of TLS.");
        }

        if (_bytes == 0 && !_lastRead.IsEmpty && OtherProtocols.ExplainOnTls(_header[0]) is { } mistake)
        {
            Below.AdvanceTo(result.Buffer.Start);
            throw Refuse(mistake);
        }

        if (_isEstablished && _leftOfBody == 0 && !_lastRead.IsEmpty && (_header[0] is not (Data or Alert) || _emptyRecords > MaxEmptyRecords + (_bytes / BytesForNewKeys)))
        {
            Below.AdvanceTo(result.Buffer.Start);
            throw Refuse("the client sends records of TLS that are no data after its handshake.");
        }

        return new ReadResult(_lastRead, result.IsCanceled, result.IsCompleted && _lastRead.Length == result.Buffer.Length);
    }

    // TLS never asks this way.
    public override bool TryRead(out ReadResult result)
    {
        result = default;
        return false;
    }

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        var taken = (int)_lastRead.Slice(_lastRead.Start, consumed).Length;
        var ofHeader = _leftOfBody > 0 ? 0 : Math.Min(taken, HeaderSize - _takenOfHeader);
        var ofHello = !_isEstablished && _header[0] == Handshake ? _hello.Add(_lastRead.Slice(ofHeader, taken - ofHeader)) : 0;
        (_lastRead, _bytes) = (default, _bytes + taken);
        Below.AdvanceTo(consumed, examined);
        if (_leftOfBody > 0)
        {
            _leftOfBody -= taken;
        }
        else if ((_takenOfHeader += taken) >= HeaderSize)
        {
            (_leftOfBody, _takenOfHeader) = (BodySize - (_takenOfHeader - HeaderSize), 0);
            // TLS asks for a record only when it has given all data of the one before.
            _emptyRecords += _isEstablished && !_gaveData ? 1 : 0;
            _gaveData = false;
        }

        if (_isEstablished && _leftOfBody > 0 && BodySize > MaxBodySize)
        {
            throw Refuse($"the client announces a TLS record of {BodySize} bytes; accepted: at most {MaxBodySize}.");
        }

        if (ofHello > 0 && !TryKeep(ofHello))
        {
            throw Refuse("the client's TLS hello is unusually large, and the broker has no memory to keep it.");
        }
    }

    private int BodySize => BinaryPrimitives.ReadUInt16BigEndian(_header.AsSpan(3));

    // At least the bytes that are here, if they end within a header.
    private int LeftOfRecord(in ReadOnlySequence<byte> received)
    {
        if (_leftOfBody > 0)
        {
            return _leftOfBody;
        }

        var leftOfHeader = HeaderSize - _takenOfHeader;
        received.Slice(0, Math.Min(received.Length, leftOfHeader)).CopyTo(_header.AsSpan(_takenOfHeader));
        return leftOfHeader + BodySize;
    }

    private ConnectionAbortedException Refuse(string reason)
    {
        refused(reason);
        return new ConnectionAbortedException(reason);
    }

    private sealed class Decrypted(IDuplexPipe transport, TlsRecordTransport records) : ForwardingTransport(transport)
    {
        [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
        public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
        {
            try
            {
                var result = await Below.ReadAsync(cancellationToken).ConfigureAwait(false);
                records._gaveData = true;
                return result;
            }
            catch (IOException e) when (e.InnerException is not (null or SocketException))
            {
                // TLS wraps the end of a connection that is refused already. Anything else is the client's fault too, and no error of the broker.
                var cause = e.GetBaseException();
                throw cause is ConnectionAbortedException ? new ConnectionAbortedException(cause.Message, e) : records.Refuse($"a record of TLS cannot be decrypted. {cause.Message}");
            }
        }
    }
}
