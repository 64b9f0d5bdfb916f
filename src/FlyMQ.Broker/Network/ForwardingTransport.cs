using System.IO.Pipelines;

namespace FlyMQ.Broker.Network;

/// <summary>A layer over a connection's transport that changes how its bytes are read. All else passes through.</summary>
internal abstract class ForwardingTransport(IDuplexPipe transport) : PipeReader, IDuplexPipe
{
    public PipeReader Input => this;

    public PipeWriter Output => transport.Output;

    /// <summary>The input of the layer below.</summary>
    protected PipeReader Below { get; } = transport.Input;

    public override bool TryRead(out ReadResult result) => Below.TryRead(out result);

    public sealed override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) => Below.AdvanceTo(consumed, examined);

    public override void CancelPendingRead() => Below.CancelPendingRead();

    public override void Complete(Exception? exception = null) => Below.Complete(exception);
}
