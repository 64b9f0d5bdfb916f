using System.Diagnostics.CodeAnalysis;

namespace FlyMQ.Base.Limits;

/// <summary>A queue whose owners take turns. The items of one owner keep their order. Not thread-safe.</summary>
public sealed class FairQueue<TOwner, TItem>
    where TOwner : notnull
{
    private readonly Dictionary<TOwner, LinkedListNode<Line>> _lines = [];

    /// <summary>Each owner that has items, once.</summary>
    private readonly LinkedList<Line> _turns = [];

    public bool IsEmpty => _turns.Count == 0;

    /// <returns>The item's place, for <see cref="TryRemove"/>.</returns>
    public LinkedListNode<TItem> Enqueue(TOwner owner, TItem item)
    {
        if (!_lines.TryGetValue(owner, out var line))
        {
            _lines[owner] = line = _turns.AddLast(new Line(owner, []));
        }

        return line.Value.Items.AddLast(item);
    }

    public bool TryDequeue([MaybeNullWhen(false)] out TItem item)
    {
        if (_turns.First is not { } line)
        {
            item = default;
            return false;
        }

        _turns.Remove(line);
        _turns.AddLast(line);
        var first = line.Value.Items.First!;
        item = first.Value;
        return TryRemove(line.Value.Owner, first);
    }

    /// <summary>Takes an item out. That costs its owner no turn.</summary>
    /// <returns>False when it has left the queue already.</returns>
    public bool TryRemove(TOwner owner, LinkedListNode<TItem> place)
    {
        if (place.List is not { } items)
        {
            return false;
        }

        items.Remove(place);
        if (items.Count == 0 && _lines.Remove(owner, out var line))
        {
            _turns.Remove(line);
        }

        return true;
    }

    private sealed record Line(TOwner Owner, LinkedList<TItem> Items);
}
