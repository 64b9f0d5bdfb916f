using System.Text;

namespace FlyMQ.Schemas;

/// <summary>The bounds on a schema. Stored schemas are parsed again, so a later release may only raise them.</summary>
public static class SchemaLimits
{
    /// <summary>One text in UTF-8, as it is given and as it is printed.</summary>
    public const int MaxBytes = 1 << 20;

    /// <summary>A text together with all that it refers to.</summary>
    public const int MaxTotalBytes = 4 << 20;

    /// <summary>Levels of brackets.</summary>
    public const int MaxDepth = 128;

    /// <summary>The schemas that one refers to, directly or through others.</summary>
    public const int MaxReferences = 100;

    public const int MaxReferenceLevels = 16;

    /// <summary>A name with its namespace, or a URI.</summary>
    public const int MaxNameChars = 2048;

    /// <summary>Checks what can be known before parsing.</summary>
    /// <returns>The source and all that it refers to, each once and after its own references.</returns>
    public static IReadOnlyList<SchemaSource> Check(SchemaSource root)
    {
        var (ordered, levels, total) = (new List<SchemaSource>(), new Dictionary<SchemaSource, int>(), 0L);
        Visit(root, depth: 0);
        return ordered;

        int Visit(SchemaSource source, int depth)
        {
            var isKnown = levels.TryGetValue(source, out var below);
            RequireReferences(Math.Max(source.References.Count, ordered.Count), depth + below);
            if (isKnown)
            {
                return below;
            }

            if (source.Format != root.Format)
            {
                throw new SchemaException(
                    $"A reference has the type {SchemaFormats.NameOf(source.Format)}; accepted: {SchemaFormats.NameOf(root.Format)}."
                );
            }

            var bytes = Encoding.UTF8.GetByteCount(source.Text);
            RequireBytes(bytes);
            RequireTotalBytes(total += bytes);
            foreach (var reference in source.References)
            {
                below = Math.Max(below, 1 + Visit(reference.Source, depth + 1));
            }

            RequireReferences(ordered.Count, depth + below);
            ordered.Add(source);
            return levels[source] = below;
        }
    }

    public static void RequireBytes(long bytes)
    {
        if (bytes > MaxBytes)
        {
            throw SchemaException.TooLarge($"The schema has more than {MaxBytes} bytes.");
        }
    }

    public static void RequireTotalBytes(long bytes)
    {
        if (bytes > MaxTotalBytes)
        {
            throw SchemaException.TooLarge($"The schema and its references have more than {MaxTotalBytes} bytes.");
        }
    }

    public static void RequireReferences(int count, int levels)
    {
        if (count > MaxReferences)
        {
            throw SchemaException.TooLarge($"The schema refers to more than {MaxReferences} others.");
        }

        if (levels > MaxReferenceLevels)
        {
            throw SchemaException.TooLarge($"The schema has more than {MaxReferenceLevels} levels of references.");
        }
    }

    public static void RequireDepth(int depth)
    {
        if (depth > MaxDepth)
        {
            throw SchemaException.TooLarge($"The schema has more than {MaxDepth} levels of nesting.");
        }
    }

    public static string RequireName(string name) =>
        name.Length <= MaxNameChars
            ? name
            : throw SchemaException.TooLarge(
                $"The name {SchemaException.Quote(name)} has more than {MaxNameChars} characters."
            );
}
