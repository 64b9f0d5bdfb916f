namespace FlyMQ.Admin.Contracts.Registries;

/// <summary>The order in which the versions of another registry are imported. Pure.</summary>
public static class ImportOrder
{
    /// <summary>
    /// Each version comes after all that it refers to. Otherwise the highest id comes first, so that a producer which
    /// registers meanwhile gets a higher one, and then the others by their ids.
    /// </summary>
    public static List<SourceVersion> Of(IReadOnlyCollection<SourceVersion> versions)
    {
        var byPlace = versions.ToLookup(version => (version.Subject, (int?)version.Schema.Version));
        var byId = versions.OrderBy(version => version.Schema.Id).ToList();
        var (ordered, seen) = (
            new List<SourceVersion>(),
            new HashSet<SourceVersion>(ReferenceEqualityComparer.Instance)
        );
        // A chain of references may have any length, and may be a circle.
        var waiting = new Stack<SourceVersion>();
        foreach (var first in byId.TakeLast(1).Concat(byId).Where(seen.Add))
        {
            waiting.Push(first);
            while (waiting.TryPeek(out var version))
            {
                var targets = (version.Schema.References ?? []).SelectMany(reference =>
                    byPlace[(reference.Subject, reference.Version)]
                );
                if (targets.FirstOrDefault(seen.Add) is { } target)
                {
                    waiting.Push(target);
                }
                else
                {
                    ordered.Add(waiting.Pop());
                }
            }
        }

        return ordered;
    }
}
