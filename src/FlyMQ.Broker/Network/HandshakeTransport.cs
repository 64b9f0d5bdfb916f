using System.IO.Pipelines;
using System.Net;
using FlyMQ.Broker.Dispatch;

namespace FlyMQ.Broker.Network;

/// <summary>
/// The bytes of a connection below TLS. A reader goes on where its read completes, which is a socket's thread. But a stranger's certificates can take a second to check. So reads of the handshake
/// complete on the thread pool, a few at a time, and networks take turns. Later reads pass straight through.
/// </summary>
/// <param name="places">Shared by all connections. A handshake has one while it computes, and never while it waits for its client.</param>
internal sealed class HandshakeTransport(IDuplexPipe transport, FairPlaces places, IPAddress network) : PipeReader, IDuplexPipe
{
    [ThreadStatic]
    private static HandshakeTransport? _inPlace;

    private readonly PipeReader _input = transport.Input;
    private bool _isOver;

    public PipeReader Input => this;

    public PipeWriter Output => transport.Output;

    public void EndHandshake() => _isOver = true;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var reading = _input.ReadAsync(cancellationToken);
        if (_isOver || (_inPlace == this && reading.IsCompleted))
        {
            return reading;
        }

        var read = new TaskCompletionSource<ReadResult>();
        _ = CompleteInPlaceAsync(reading, read, cancellationToken);
        return new ValueTask<ReadResult>(read.Task);
    }

    public override bool TryRead(out ReadResult result) => _input.TryRead(out result);

    public override void AdvanceTo(SequencePosition consumed) => _input.AdvanceTo(consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => _input.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => _input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _input.Complete(exception);

    private async Task CompleteInPlaceAsync(ValueTask<ReadResult> reading, TaskCompletionSource<ReadResult> read, CancellationToken cancellation)
    {
        ReadResult result;
        try
        {
            result = await reading.ConfigureAwait(false);
            await places.WaitAsync(network, cancellation).AsTask().ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
        catch (Exception e)
        {
            read.SetException(e);
            return;
        }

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
