namespace FlyMQ.Security.Audit.Reading;

/// <summary>A way to choose events, as people write it. The admin API and <c>flymq-cli</c> have the same ones.</summary>
public sealed class AuditParameter
{
    private static readonly string[] Results = ["success", "failure", "denied"];

    private static readonly string[] Categories = [.. AuditType.All.Select(t => t.Name.Split('.')[0]).Distinct()];

    private readonly Func<AuditQuery, string, AuditQuery?> _add;

    private AuditParameter(string name, string about, string valueName, string accepted, Func<AuditQuery, string, AuditQuery?> add)
    {
        (Name, About, ValueName, Accepted) = (name, about, valueName, accepted);
        _add = add;
    }

    public static IReadOnlyList<AuditParameter> All { get; } =
    [
        new("type", "auth.failure, or a category: auth.", "type", $"{string.Join(", ", AuditType.All)}, or a category: {string.Join(", ", Categories)}", (query, text) => IsType(text) ? query with { Type = text } : null),
        new("user", "The user's name.", "name", "any name", (query, text) => query with { User = text }),
        new("resource", "Topic:orders, or the name alone.", "resource", "any name", (query, text) => query with { Resource = text }),
        new("result", "How it ended: success, failure or denied.", "result", string.Join(", ", Results), (query, text) => Results.Contains(text) ? query with { Result = text } : null),
        new("client_ip", "The client's address.", "address", "any address", (query, text) => query with { ClientIp = text }),
        Time("start", "The earliest time.", (query, time) => query with { Start = time }),
        Time("end", "The time before which the events happened.", (query, time) => query with { End = time }),
    ];

    /// <summary>The name in a URL. Words are separated by <c>_</c>.</summary>
    public string Name { get; }

    public string About { get; }

    /// <summary>The kind of the value, for a help text.</summary>
    public string ValueName { get; }

    /// <summary>The values that are accepted.</summary>
    public string Accepted { get; }

    /// <summary>True if the value is a <see cref="WrittenTime"/>.</summary>
    public bool IsTime { get; private init; }

    /// <summary>Adds the parameter to a query.</summary>
    /// <returns>Null when the value is not accepted.</returns>
    public AuditQuery? AddTo(AuditQuery query, string value) => _add(query, value);

    /// <summary>A value that means the same at any later time: a relative time becomes a fixed one.</summary>
    /// <exception cref="FormatException">A time is refused. The message says why.</exception>
    public string Fix(string value, DateTimeOffset now) =>
        IsTime ? WrittenTime.Parse(value, now, TimeUse.Search).UtcDateTime.ToString("O", System.Globalization.CultureInfo.InvariantCulture) : value;

    private static AuditParameter Time(string name, string about, Func<AuditQuery, DateTimeOffset, AuditQuery> add) => new(
        name, about + " RFC 3339, for example 2026-01-01T00:00:00Z. Without a zone it is UTC.", "time", WrittenTime.Accepted,
        (query, text) => WrittenTime.Read(text) is { } time ? add(query, time) : null) { IsTime = true };

    private static bool IsType(string text) => Categories.Contains(text) || AuditType.All.Any(t => t.Name == text);
}
