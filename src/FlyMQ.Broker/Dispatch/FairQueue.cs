using System.Diagnostics.CodeAnalysis;

namespace FlyMQ.Broker.Dispatch;

/// <summary>A queue whose owners take turns. The items of one owner keep their order. Not thread-safe.</summary>
internal sealed class FairQueue<TOwner, TItem>
    where TOwner : notnull
{
    private readonly Dictionary<TOwner, Queue<TItem>> _items = [];

    /// <summary>Each owner that has items, once.</summary>
    private readonly Queue<TOwner> _turns = new();

    public void Enqueue(TOwner owner, TItem item)
    {
        if (!_items.TryGetValue(owner, out var items))
        {
            _items[owner] = items = new Queue<TItem>();
            _turns.Enqueue(owner);
        }

        items.Enqueue(item);
    }

    public bool TryDequeue([MaybeNullWhen(false)] out TItem item)
    {
        if (!_turns.TryDequeue(out var owner))
        {
            item = default;
            return false;
        }

        var items = _items[owner];
        item = items.Dequeue();
        if (items.Count > 0)
        {
            _turns.Enqueue(owner);
        }
        else
        {
            _items.Remove(owner);
        }

        return true;
    }
}
