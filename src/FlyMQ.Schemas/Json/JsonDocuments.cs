using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using static FlyMQ.Schemas.SchemaException;

namespace FlyMQ.Schemas.Json;

/// <summary>The texts of a JSON Schema and its references, and the place that each <c>$ref</c> means. Nothing is ever fetched.</summary>
internal sealed class JsonDocuments
{
    /// <summary>The name under which a scope has the root of <c>$recursiveAnchor</c>.</summary>
    private const string RecursiveAnchor = "";

    private static readonly Uri Nowhere = new("schema://registry/");

    private readonly Budget _budget;
    private readonly Dictionary<JsonNode, Resource> _resources = new(ReferenceEqualityComparer.Instance);

    // A schema may define an id that a reference has too. The first one counts, and the schema is read first.
    private readonly Dictionary<string, Resource> _byUri = new(StringComparer.Ordinal);

    // An anchor that only one resource declares means the same in every scope.
    private readonly Dictionary<string, int> _declarations = new(StringComparer.Ordinal);
    private readonly Dictionary<(DynamicScope Outer, JsonNode Root), DynamicScope> _scopes = [];

    /// <param name="sources">The schema comes last, after all that it refers to.</param>
    public JsonDocuments(IReadOnlyList<SchemaSource> sources, Budget budget)
    {
        _budget = budget;
        var documents = sources.ToDictionary(
            source => source,
            source =>
                JsonText.Parse(source.Text, budget)
                ?? throw new SchemaException("null is no schema; accepted: an object, true or false.")
        );
        var addresses = new Dictionary<SchemaSource, Uri> { [sources[^1]] = Nowhere };
        foreach (var source in sources.Reverse())
        {
            var named = new Dictionary<string, JsonNode>(StringComparer.Ordinal);
            var resource = Open(documents[source], addresses[source], isModern: false, named);
            Index(documents[source], resource);
            foreach (var (name, target) in source.References)
            {
                var address = Combine(resource.Address, name) ?? Nowhere;
                named[name] = named[KeyOf(address)] = documents[target];
                addresses.TryAdd(target, address);
            }
        }

        Root = documents[sources[^1]];
    }

    public JsonNode Root { get; }

    /// <summary>Whether a schema is of 2019-09 or later. Earlier drafts ignore all that stands beside a <c>$ref</c>.</summary>
    public bool IsModern(JsonNode node) => ResourceOf(node).IsModern;

    /// <returns>Null for the schema of a draft itself.</returns>
    /// <exception cref="SchemaException">There is no such place.</exception>
    public JsonNode? Resolve(JsonNode from, string reference)
    {
        var resource = ResourceOf(from);
        var (document, fragment) = SchemaLimits.RequireName(_budget.Spend(reference)).Split('#', 2) is var parts
            ? (parts[0], Uri.UnescapeDataString(parts.ElementAtOrDefault(1) ?? ""))
            : default;
        if (document.Length > 0)
        {
            var address = Combine(resource.Address, document);
            var key = address is null ? document : KeyOf(address);
            var named = resource.Named.GetValueOrDefault(document) ?? resource.Named.GetValueOrDefault(key);
            if ((named is null ? _byUri.GetValueOrDefault(key) : _resources[named]) is not { } other)
            {
                return address?.Host == "json-schema.org"
                    ? null
                    : throw new SchemaException(
                        $"The $ref {Quote(reference)} is none of the schema's references. The registry fetches nothing."
                    );
            }

            resource = other;
        }

        return (
            fragment is "" or ['/', ..] ? Follow(resource.Root, fragment) : resource.Anchors.GetValueOrDefault(fragment)
        ) ?? throw new SchemaException($"The $ref {Quote(reference)} points to nothing.");
    }

    /// <summary>The scope of a schema that is reached from within another scope. It is the same object unless it gains an anchor.</summary>
    public DynamicScope Enter(DynamicScope outer, JsonNode node)
    {
        if (_declarations.Count == 0 || ResourceOf(node) is not { DynamicAnchors.Count: > 0 } resource)
        {
            return outer;
        }

        if (!_scopes.TryGetValue((outer, resource.Root), out var scope))
        {
            _budget.Spend(8 * resource.DynamicAnchors.Count);
            var gained = resource
                .DynamicAnchors.Where(anchor => _declarations[anchor.Key] > 1 && !outer.Anchors.ContainsKey(anchor.Key))
                .ToList();
            _scopes[(outer, resource.Root)] = scope = gained.Count == 0 ? outer : new(outer.Anchors.AddRange(gained));
        }

        return scope;
    }

    /// <summary>The place that a <c>$dynamicRef</c> or <c>$recursiveRef</c> means in a scope.</summary>
    /// <param name="target">The place that it would mean as a <c>$ref</c>. Unless that has the anchor, it stays.</param>
    public JsonNode Redirect(JsonNode target, string keyword, string reference, DynamicScope scope) =>
        (
            keyword == "$recursiveRef" ? RecursiveAnchor
            : reference.Split('#', 2) is [_, [_, ..] name] ? name
            : null
        )
            is { } anchor
        && ResourceOf(target).DynamicAnchors.GetValueOrDefault(anchor) == target
            ? scope.Anchors.GetValueOrDefault(anchor, target)
            : target;

    private static string KeyOf(Uri address) => address.AbsoluteUri.Split('#')[0];

    private static string? IdOf(JsonNode node) =>
        node is JsonObject schema ? JsonText.StringOf(schema["$id"] ?? schema["id"]) : null;

    private Uri? Combine(Uri address, string relative)
    {
        _budget.Spend(8 + ((address.OriginalString.Length + SchemaLimits.RequireName(relative).Length) / 4));
        try
        {
            var combined = new Uri(address, relative);
            SchemaLimits.RequireName(combined.AbsoluteUri);
            return combined;
        }
        catch (Exception error) when (error is UriFormatException or ArgumentException or InvalidOperationException)
        {
            // A reference's name need not be a URI.
            return null;
        }
    }

    private JsonNode? Follow(JsonNode root, string pointer)
    {
        var node = root;
        foreach (var step in pointer.Split('/').Skip(1))
        {
            node = node switch
            {
                JsonObject members => members[
                    step.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal)
                ],
                JsonArray items
                    when int.TryParse(step, NumberStyles.None, CultureInfo.InvariantCulture, out var index)
                        && index < items.Count => items[index],
                _ => null,
            };
            _budget.Spend();
        }

        return node;
    }

    private Resource ResourceOf(JsonNode node)
    {
        Resource? resource;
        while (!_resources.TryGetValue(node, out resource))
        {
            node = node.Parent!;
        }

        return resource;
    }

    private Resource Open(JsonNode root, Uri address, bool isModern, Dictionary<string, JsonNode> named)
    {
        var draft = root is JsonObject schema ? JsonText.StringOf(schema["$schema"]) : null;
        var resource = new Resource(
            root,
            IdOf(root) is { } id ? Combine(address, id) ?? address : address,
            draft?.Contains("/draft/20", StringComparison.Ordinal) ?? isModern,
            named
        );
        _byUri.TryAdd(KeyOf(resource.Address), resource);
        return _resources[root] = resource;
    }

    private void Index(JsonNode? node, Resource resource)
    {
        _budget.Spend();
        if (node is JsonArray items)
        {
            foreach (var item in items)
            {
                Index(item, resource);
            }
        }

        if (node is not JsonObject schema)
        {
            return;
        }

        var id = IdOf(schema);
        if (id is [not '#', ..] && schema != resource.Root && (resource.IsModern || !schema.ContainsKey("$ref")))
        {
            resource = Open(schema, resource.Address, resource.IsModern, resource.Named);
        }

        string?[] anchors =
        [
            id?.Split('#', 2).ElementAtOrDefault(1),
            JsonText.StringOf(schema["$anchor"]),
            JsonText.StringOf(schema["$dynamicAnchor"]),
        ];
        foreach (var anchor in anchors.OfType<string>())
        {
            resource.Anchors.TryAdd(anchor, schema);
        }

        var dynamic =
            schema == resource.Root && JsonText.KindOf(schema["$recursiveAnchor"]) == JsonValueKind.True
                ? RecursiveAnchor
                : JsonText.StringOf(schema["$dynamicAnchor"]);
        if (dynamic is not null && resource.DynamicAnchors.TryAdd(dynamic, schema))
        {
            _declarations[dynamic] = _declarations.GetValueOrDefault(dynamic) + 1;
        }

        foreach (var (keyword, value) in schema)
        {
            IEnumerable<JsonNode?> inner = keyword switch
            {
                "enum" or "const" or "default" or "examples" => [],
                "properties"
                or "patternProperties"
                or "definitions"
                or "$defs"
                or "dependencies"
                or "dependentSchemas" when value is JsonObject map => map.Select(entry => entry.Value),
                _ => [value],
            };
            foreach (var subschema in inner)
            {
                Index(subschema, resource);
            }
        }
    }

    /// <summary>A document, or a part of one that has an id.</summary>
    /// <param name="Named">The references of its document, by their names and by their URIs.</param>
    private sealed record Resource(JsonNode Root, Uri Address, bool IsModern, Dictionary<string, JsonNode> Named)
    {
        public Dictionary<string, JsonNode> Anchors { get; } = new(StringComparer.Ordinal);

        public Dictionary<string, JsonNode> DynamicAnchors { get; } = new(StringComparer.Ordinal);
    }
}

/// <summary>For each dynamic anchor, the outermost schema that declares it on the way from the root.</summary>
internal sealed class DynamicScope(ImmutableDictionary<string, JsonNode> anchors)
{
    public static readonly DynamicScope Empty = new(ImmutableDictionary<string, JsonNode>.Empty);

    public ImmutableDictionary<string, JsonNode> Anchors => anchors;
}
