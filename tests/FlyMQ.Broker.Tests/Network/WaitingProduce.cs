using System.Threading.Tasks.Sources;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>A produce that waits for its flush. Unlike a task, it resumes its waiter on the thread that completes it, even in a <see cref="SteppedContext"/>.</summary>
internal sealed class WaitingProduce : IValueTaskSource<IResponseMessage?>
{
    private ManualResetValueTaskSourceCore<IResponseMessage?> _source;

    public ValueTask<IResponseMessage?> Answer => new(this, _source.Version);

    public void Complete() => _source.SetResult(new ProduceResponse());

    public IResponseMessage? GetResult(short token) => _source.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => _source.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) => _source.OnCompleted(continuation, state, token, flags);
}
