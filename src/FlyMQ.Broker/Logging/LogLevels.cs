using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Logging;

/// <summary>
/// The least serious lines that are logged, by category. They can be changed while the process runs, and last as long as it does. A category
/// without a level of its own has the root's. Safe from any thread.
/// </summary>
public sealed class LogLevels(LogLevel root)
{
    private readonly ConcurrentDictionary<string, CategoryLevel> _categories = new(StringComparer.Ordinal);
    private volatile LogLevel _root = root;

    /// <summary>The level of every category that has none of its own.</summary>
    public LogLevel Root
    {
        get => _root;
        set => _root = value;
    }

    /// <summary>The categories that have been logged to, by name.</summary>
    public IEnumerable<CategoryLevel> Categories => _categories.Values.OrderBy(c => c.Name, StringComparer.Ordinal);

    /// <summary>The level of a category that logs. A logger keeps it and asks it for each line.</summary>
    public CategoryLevel Of(string category) => _categories.GetOrAdd(category, static (name, levels) => new CategoryLevel(name, levels), this);

    public CategoryLevel? Find(string category) => _categories.GetValueOrDefault(category);
}

/// <summary>The level of one category.</summary>
public sealed class CategoryLevel
{
    private const LogLevel Inherited = (LogLevel)(-1);
    private readonly LogLevels _levels;
    private readonly LogLevel _floor;
    private volatile LogLevel _own = Inherited;

    internal CategoryLevel(string name, LogLevels levels)
    {
        Name = name;
        _levels = levels;
        _floor = name.StartsWith("FlyMQ.", StringComparison.Ordinal) ? LogLevel.Trace
            // Libraries log their ordinary work as information, which is no news to anybody who runs a broker.
            : LogLevel.Warning;
    }

    public string Name { get; }

    /// <summary>The level that holds: the category's own, or else the root's, above which libraries stay.</summary>
    public LogLevel Value => _own is not Inherited and var own ? own : (LogLevel)Math.Max((int)_levels.Root, (int)_floor);

    /// <summary>False while it follows the root.</summary>
    internal bool IsSet => _own is not Inherited;

    public bool IsEnabled(LogLevel level) => level != LogLevel.None && level >= Value;

    public void Set(LogLevel level) => _own = level;

    /// <summary>Has the root's level again.</summary>
    public void Unset() => _own = Inherited;
}
