using FlyMQ.Protocol;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Requests that wait until their shard's log has room. Groups take turns, because one with large records may have filled the log. Touched by the shard's owner only.
/// </summary>
/// <param name="memory">The memory that the backlogs of all shards share.</param>
internal sealed class ShardBacklog<TShard>(ShardBacklogMemory memory)
{
    private readonly ShardTurns<TShard> _turns = new();

    public int Count => _turns.Count;

    /// <returns>False when too much waits already.</returns>
    public bool TryAdd(in ShardWork<TShard> request, bool isAwaited)
    {
        if (!memory.TryTake(request))
        {
            return false;
        }

        _turns.Add(request, isAwaited);
        return true;
    }

    public ShardWork<TShard> Take()
    {
        var request = _turns.Take();
        memory.GiveBack(request);
        return request;
    }

    /// <inheritdoc cref="ShardTurns{TShard}.Charge"/>
    public void Charge(in ShardWork<TShard> request, TimeSpan time, bool hasAppended) => _turns.Charge(request, time, hasAppended);

    /// <inheritdoc cref="ShardTurns{TShard}.HasOf"/>
    public bool HasOf(string entry) => _turns.HasOf(entry);

    public void RefuseAll(ErrorCode error)
    {
        while (Count > 0)
        {
            Take().Fail(error);
        }
    }

    /// <summary>Gives back the memory of requests whose clients have gone.</summary>
    public void DropAbandoned()
    {
        foreach (var request in _turns.TakeAll(static request => request.IsAbandoned))
        {
            memory.GiveBack(request);
            request.Fail(ErrorCode.CoordinatorNotAvailable);
        }
    }
}
