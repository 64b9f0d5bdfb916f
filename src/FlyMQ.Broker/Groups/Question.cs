using System.Runtime.CompilerServices;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Groups;

/// <summary>The decision that a shard's queue holds. It can let go of its request and its result, because only the client's connection counts that memory, and the client may go.</summary>
/// <param name="decide">Decides, in the loop that owns the shard.</param>
/// <param name="failed">Makes the answer from an error of the coordinator.</param>
internal sealed class Question<T>(Action<GroupShard, Effects, ShardContext, Question<T>> decide, Func<ErrorCode, T> failed)
{
    private static readonly StrongBox<T> Dropped = new();

    private readonly TaskCompletionSource<T> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile Action<GroupShard, Effects, ShardContext, Question<T>>? _decide = decide;
    private volatile Func<ErrorCode, T>? _failed = failed;
    private StrongBox<T>? _result;

    public Task<T> Answer => _answer.Task;

    /// <summary>Gives the answer. A member keeps this until its rebalance ends, also when its client has gone, so it holds nothing else.</summary>
    public Action<T> Reply => ReplyTo(_answer);

    // A question is decided once. Its closure may hold megabytes, and the answer may take minutes.
    public void Decide(GroupShard shard, Effects effects, ShardContext context) => Interlocked.Exchange(ref _decide, null)?.Invoke(shard, effects, context, this);

    /// <summary>Gives the answer when everything up to this decision is committed. That may take seconds, and the effects keep only the question meanwhile.</summary>
    public void ReplyWhenCommitted(T result, Effects effects)
    {
        Interlocked.CompareExchange(ref _result, new StrongBox<T>(result), null);
        effects.Answer(Give, Fail);
    }

    public void Fail(ErrorCode error)
    {
        if (_failed is { } answerOf)
        {
            _answer.TrySetResult(answerOf(error));
        }
    }

    /// <summary>The answer to a question that no shard gets.</summary>
    public ValueTask<T> Refuse(ErrorCode error) => ValueTask.FromResult(_failed!(error));

    /// <summary>Lets go of the request. The shard skips the question if it has not decided it yet.</summary>
    public void DropDecision() => _decide = null;

    /// <summary>Lets go of the answer, because nobody waits for it any more.</summary>
    public void DropAnswer()
    {
        _failed = null;
        // Not null, because the shard may be deciding just now, and must not store its result afterwards.
        Volatile.Write(ref _result, Dropped);
    }

    private static Action<T> ReplyTo(TaskCompletionSource<T> answer) => result => answer.TrySetResult(result);

    private void Give()
    {
        if (Volatile.Read(ref _result) is { } result && result != Dropped)
        {
            _answer.TrySetResult(result.Value!);
        }
    }
}
