using System.Buffers;
using System.IO.Pipelines;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using FlyMQ.Base.Platforms;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Writes answers straight to a client's socket, without the pipe that encrypted connections need. What is flushed is in the socket, so records may follow from their file. Used by one loop
/// of the connection at a time.
/// </summary>
internal sealed class SocketWriter(Socket socket, MemoryPool<byte> blocks) : PipeWriter
{
    private readonly List<IMemoryOwner<byte>> _blocks = [];
    // The bytes that are written in each block. The last entry is about the block that is being filled.
    private readonly List<ArraySegment<byte>> _written = [];
    private readonly SocketSender _sender = new(socket);
    private bool _isOver;

    /// <summary>The way to a connection's client. Everybody who writes to the client has to take it: the transport's pipe sends on its own time.</summary>
    public static PipeWriter OutputOf(ConnectionContext connection, MemoryPool<byte> blocks) =>
        connection.Features.Get<IConnectionSocketFeature>()?.Socket is { } socket && connection.Features.Get<ITlsHandshakeFeature>() is null
            ? new SocketWriter(socket, blocks)
            : connection.Transport.Output;

    public override bool CanGetUnflushedBytes => true;

    public override long UnflushedBytes => _written.Sum(w => (long)w.Count);

    /// <summary>While it is set, the socket sends whole packets only. Otherwise the few fields before the records of each partition would wake the client.</summary>
    public bool HoldsBackParts
    {
        set
        {
            try
            {
                Platform.Sockets.HoldBackParts(socket, value);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                _isOver = true;
            }
        }
    }

    public override Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (_blocks.Count == 0 || _blocks[^1].Memory.Length - _written[^1].Count < Math.Max(sizeHint, 1))
        {
            var block = blocks.Rent(Math.Max(sizeHint, 1));
            _blocks.Add(block);
            _written.Add(MemoryMarshal.TryGetArray<byte>(block.Memory, out var array) ? array[..0] : throw new InvalidOperationException("The pool's blocks are no arrays."));
        }

        return _blocks[^1].Memory[_written[^1].Count..];
    }

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override void Advance(int bytes)
    {
        if (bytes > 0)
        {
            var last = _written[^1];
            _written[^1] = new ArraySegment<byte>(last.Array!, last.Offset, last.Count + bytes);
        }
    }

    /// <summary>Completes when the socket has taken everything, or the client is gone. A cancellation ends this direction of the connection.</summary>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        if (_isOver || _written.Count == 0)
        {
            Clear();
            return ValueTask.FromResult(new FlushResult(isCanceled: false, _isOver));
        }

        var sending = _sender.TrySendAsync(_written);
        if (!sending.IsCompleted)
        {
            return AwaitAsync(sending, cancellationToken);
        }

        _isOver = !sending.Result;
        Clear();
        return ValueTask.FromResult(new FlushResult(isCanceled: false, _isOver));
    }

    public override void CancelPendingFlush() => throw new NotSupportedException("A flush ends with its client.");

    /// <summary>The connection closes the socket.</summary>
    public override void Complete(Exception? exception = null)
    {
        _isOver = true;
        Clear();
        _sender.Dispose();
    }

    private async ValueTask<FlushResult> AwaitAsync(ValueTask<bool> sending, CancellationToken cancellation)
    {
        using (cancellation.UnsafeRegister(static sender => ((SocketSender)sender!).BreakOff(), _sender))
        {
            // If the client is gone, the receive loop learns of it too, and ends the connection.
            _isOver = !await sending.ConfigureAwait(false);
        }

        Clear();
        cancellation.ThrowIfCancellationRequested();
        return new FlushResult(isCanceled: false, _isOver);
    }

    private void Clear()
    {
        foreach (var block in _blocks)
        {
            block.Dispose();
        }

        _blocks.Clear();
        _written.Clear();
    }
}
