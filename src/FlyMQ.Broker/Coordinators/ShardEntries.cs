using FlyMQ.Protocol;

namespace FlyMQ.Broker.Coordinators;

/// <summary>Entries of a shard that wait for their turn, in order, each once. Touched by the shard's owner only.</summary>
internal sealed class ShardEntries
{
    private readonly Queue<string> _entries = new();
    private readonly HashSet<string> _names = new(StringComparer.Ordinal);

    public int Count => _entries.Count;

    public void Add(IEnumerable<string> entries)
    {
        foreach (var entry in entries)
        {
            if (_names.Add(entry))
            {
                _entries.Enqueue(entry);
            }
        }
    }

    public string Take()
    {
        var entry = _entries.Dequeue();
        _names.Remove(entry);
        _entries.ShrinkIfSparse();
        _names.ShrinkIfSparse();
        return entry;
    }

    public void Clear()
    {
        _entries.Clear();
        _names.Clear();
        _entries.ShrinkIfSparse();
        _names.ShrinkIfSparse();
    }
}
