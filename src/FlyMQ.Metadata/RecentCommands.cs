using System.Collections.Immutable;

namespace FlyMQ.Metadata;

/// <summary>
/// The last commands with their results, so that a command proposed twice is applied once: at most <see cref="Limit"/>, and fewer when their results are large.
/// Part of the image: every node forgets the same command at the same position of the log.
/// </summary>
public sealed class RecentCommands
{
    /// <summary>How many are remembered. A proposer retries within seconds; this many commands take longer than that.</summary>
    public const int Limit = 4096;

    /// <summary>The items that all results together may have; the newest command is remembered whatever it has. An item with long texts counts as several.</summary>
    public const int MaxItems = 50_000;

    // So all results take about 11 MB at most, in memory and in a snapshot.
    private const int CharsOfItem = 64;

    public static readonly RecentCommands None = new(ImmutableDictionary<Guid, CommandResult>.Empty, [], 0);

    private readonly ImmutableDictionary<Guid, CommandResult> _results;
    private readonly ImmutableQueue<Guid> _order;
    private readonly int _items;

    private RecentCommands(ImmutableDictionary<Guid, CommandResult> results, ImmutableQueue<Guid> order, int items)
    {
        _results = results;
        _order = order;
        _items = items;
    }

    public int Count => _results.Count;

    /// <summary>Oldest first.</summary>
    public IEnumerable<(Guid Id, CommandResult Result)> InOrder
    {
        get
        {
            foreach (var id in _order)
            {
                yield return (id, _results[id]);
            }
        }
    }

    public CommandResult? Find(Guid id) => _results.GetValueOrDefault(id);

    public RecentCommands With(Guid id, CommandResult result)
    {
        var results = _results.Add(id, result);
        var order = _order.Enqueue(id);
        var items = _items + ItemsOf(result);
        while (results.Count > Limit || (items > MaxItems && results.Count > 1))
        {
            order = order.Dequeue(out var oldest);
            items -= ItemsOf(results[oldest]);
            results = results.Remove(oldest);
        }

        return new RecentCommands(results, order, items);
    }

    private static int ItemsOf(CommandResult result)
    {
        var items = 0;
        foreach (var item in result.Items)
        {
            items += 1 + ((item.Name.Length + (item.Message?.Length ?? 0)) / CharsOfItem);
        }

        return items;
    }
}
