namespace FlyMQ.Compatibility.GameDay;

/// <summary>Something that happens to one broker.</summary>
/// <param name="Happens">The words of the table in <c>README.md</c> beside this file.</param>
/// <param name="Play">Does it, beside the clients that it needs, until the game ends.</param>
internal sealed record Situation(string Happens, Func<Stage, Task> Play)
{
    /// <summary>The one alert that has to fire. Null where nobody may be woken.</summary>
    public string? Alert { get; init; }

    /// <summary>The minute in which the harm begins.</summary>
    public int At { get; init; } = 10;

    /// <summary>The minutes after that in which the alert has to fire.</summary>
    public int Within { get; init; }

    /// <summary>A panel of the dashboard's first row that shows the harm beside the verdict, and the values that it may have. Seconds are minutes of the game here.</summary>
    public (string Panel, double Min, double Max)? Shows { get; init; }

    /// <summary>The first row may be looked at more than once. A broker that crashes again and again is down, then starting, and only then well enough for the verdict of its alert.</summary>
    public bool ComesAndGoes { get; init; }

    public IReadOnlyDictionary<string, string> Flags { get; init; } = new Dictionary<string, string>();

    /// <summary>True if clients reach the broker over a <see cref="NetworkPath"/>.</summary>
    public bool HasNetwork { get; init; }
}
