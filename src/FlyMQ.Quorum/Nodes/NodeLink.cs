#pragma warning disable RS0030 // The connections between nodes are the one use of sockets below the broker.
using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using FlyMQ.Base.Buffers;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// A socket between two nodes, which carries frames in both directions. A frame is the size of its body (4 bytes,
/// big-endian), an API (2 bytes) and the body. One read and one write may run at a time.
/// </summary>
internal sealed class NodeLink : IDisposable
{
    public const int HeadBytes = 6;

    /// <summary>An answer with this API says that nobody serves the request's.</summary>
    public const NodeApi NotServed = (NodeApi)(-1);

    /// <summary>A request up to this size is copied behind its head, so that one packet carries both.</summary>
    private const int CopiedBytes = 8 << 10;

    private readonly Socket _socket;
    private readonly byte[] _head = new byte[HeadBytes];
    private Stream _stream;
    private volatile GatheringStream? _records;
    private long _bytesRead;

    public NodeLink(Socket socket)
    {
        (_socket, _stream) = (socket, new NetworkStream(socket, ownsSocket: true));
        socket.NoDelay = true;
        // A machine that loses its power closes nothing.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 5);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 1);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 5);
    }

    public FrameBuffer Input { get; } = new();

    public FrameBuffer Output { get; } = new();

    /// <summary>The memory of all its buffers. Safe to call from any thread.</summary>
    public long BufferBytes => Input.Capacity + Output.Capacity + (_records?.Capacity ?? 0);

    /// <summary>
    /// For a sender between two requests: nothing is due then, so anything readable is the peer's end.
    /// </summary>
    public bool IsClosedByPeer => _socket.Poll(0, SelectMode.SelectRead);

    /// <summary>
    /// Grows while bytes arrive, or the peer's machine acknowledges some. A write says nothing, because it ends when
    /// its bytes are in the socket's buffer. Safe to call from any thread.
    /// </summary>
    public long BytesMoved =>
        Platform.Sockets.TrafficOf(_socket) is var (received, taken) ? received + taken : BytesRead;

    /// <summary>Safe to call from any thread.</summary>
    public long BytesRead => Volatile.Read(ref _bytesRead);

    /// <summary>Whether an exception is the failure of a connection.</summary>
    public static bool IsFailure(Exception error) => error is IOException or SocketException or ObjectDisposedException;

    /// <summary>Everything goes through the returned stream from now on.</summary>
    public SslStream Encrypt()
    {
        var encrypted = new SslStream(_records = new GatheringStream(_stream));
        _stream = encrypted;
        return encrypted;
    }

    /// <exception cref="EndOfStreamException">The peer has closed the connection.</exception>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<(NodeApi Api, int Size)> ReadHeadAsync(int maxBytes, CancellationToken cancellation)
    {
        await FillAsync(_head, cancellation).ConfigureAwait(false);
        var size = BinaryPrimitives.ReadInt32BigEndian(_head);
        return size >= 0 && size <= maxBytes
            ? ((NodeApi)BinaryPrimitives.ReadInt16BigEndian(_head.AsSpan(sizeof(int))), size)
            : throw new IOException($"a frame has {size} bytes; accepted: at most {maxBytes}");
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask FillAsync(Memory<byte> bytes, CancellationToken cancellation)
    {
        while (!bytes.IsEmpty)
        {
            _records?.ReadsAhead = bytes.Length >= GatheringStream.LargeFrameBytes;
            var read = await _stream.ReadAsync(bytes, cancellation).ConfigureAwait(false);
            bytes = read > 0 ? bytes[read..] : throw new EndOfStreamException("the connection was closed");
            Volatile.Write(ref _bytesRead, _bytesRead + read);
        }
    }

    /// <returns>The body is valid until the next frame is read.</returns>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<(NodeApi Api, ReadOnlyMemory<byte> Body)> ReadAsync(
        int maxBytes,
        CancellationToken cancellation
    )
    {
        var (api, size) = await ReadHeadAsync(maxBytes, cancellation).ConfigureAwait(false);
        var body = Input.Begin(size);
        await FillAsync(body, cancellation).ConfigureAwait(false);
        Input.End();
        return (api, body);
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask WriteAsync(NodeApi api, ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        var copied = Math.Min(body.Length, CopiedBytes);
        body[..copied].CopyTo(Output.Begin(HeadBytes + copied)[HeadBytes..]);
        await WriteOutputAsync(api, body[copied..], cancellation).ConfigureAwait(false);
    }

    /// <summary>Sends the frame in <see cref="Output"/>, which begins with room for the head.</summary>
    /// <param name="rest">The part of the body that is not there.</param>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    public async ValueTask WriteOutputAsync(NodeApi api, ReadOnlyMemory<byte> rest, CancellationToken cancellation)
    {
        var frame = Output.Written;
        BinaryPrimitives.WriteInt32BigEndian(frame.Span, frame.Length - HeadBytes + rest.Length);
        BinaryPrimitives.WriteInt16BigEndian(frame.Span[sizeof(int)..], (short)api);
        await SendAsync(frame, cancellation).ConfigureAwait(false);
        Output.End();
        if (!rest.IsEmpty)
        {
            await SendAsync(rest, cancellation).ConfigureAwait(false);
        }
    }

    /// <inheritdoc cref="FrameBuffer.Sweep"/>
    public void Sweep()
    {
        Input.Sweep();
        Output.Sweep();
        _records?.Sweep();
    }

    /// <summary>Ends reads and writes that wait. Safe to call from any thread.</summary>
    public void Close() => _socket.Dispose();

    public void Dispose() => _stream.Dispose();

    private ValueTask SendAsync(ReadOnlyMemory<byte> bytes, CancellationToken cancellation) =>
        _records is { } records && bytes.Length >= GatheringStream.LargeFrameBytes
            ? SendGatheredAsync(records, bytes, cancellation)
            : _stream.WriteAsync(bytes, cancellation);

    // A failure ends the link, so nothing is left to undo.
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask SendGatheredAsync(
        GatheringStream records,
        ReadOnlyMemory<byte> bytes,
        CancellationToken cancellation
    )
    {
        records.BeginGathering();
        await _stream.WriteAsync(bytes, cancellation).ConfigureAwait(false);
        await records.EndGatheringAsync(cancellation).ConfigureAwait(false);
    }
}
