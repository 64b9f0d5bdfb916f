namespace FlyMQ.Schemas;

/// <summary>What a subject demands of a new version.</summary>
/// <param name="IsBackward">The new schema has to read what the old ones have written.</param>
/// <param name="IsForward">The old schemas have to read what the new one writes.</param>
/// <param name="IsTransitive">All versions count, and not only the latest.</param>
public sealed record CompatibilityLevel(string Name, bool IsBackward, bool IsForward, bool IsTransitive)
{
    public static readonly CompatibilityLevel Default = new("BACKWARD", true, false, false);

    public static IReadOnlyList<CompatibilityLevel> All { get; } =
    [
        new("NONE", false, false, false),
        Default,
        new("BACKWARD_TRANSITIVE", true, false, true),
        new("FORWARD", false, true, false),
        new("FORWARD_TRANSITIVE", false, true, true),
        new("FULL", true, true, false),
        new("FULL_TRANSITIVE", true, true, true),
    ];

    /// <summary>Null for a name that is no level's.</summary>
    public static CompatibilityLevel? Parse(string name) =>
        All.FirstOrDefault(level => level.Name.Equals(name, StringComparison.OrdinalIgnoreCase));

    /// <summary>The reasons why a schema may not follow a subject's versions; empty if it may.</summary>
    /// <param name="versions">The newest first. Each is parsed only if it counts, and the first that does not fit is the last.</param>
    /// <exception cref="SchemaException">A comparison is past its budget.</exception>
    public IReadOnlyList<string> ProblemsOf(
        ParsedSchema next,
        IEnumerable<(int Version, ParsedSchema Schema)> versions,
        ComparisonOptions options
    )
    {
        foreach (
            var (version, old) in versions.Take(
                IsTransitive ? int.MaxValue
                : IsBackward || IsForward ? 1
                : 0
            )
        )
        {
            var backward = IsBackward ? next.ProblemsReading(old, options) : [];
            var forward = IsForward ? old.ProblemsReading(next, options) : [];
            if (backward.Count + forward.Count > 0)
            {
                return
                [
                    .. backward.Select(problem => $"The new schema cannot read version {version}: {problem}"),
                    .. forward.Select(problem => $"Version {version} cannot read the new schema: {problem}"),
                ];
            }
        }

        return [];
    }
}
