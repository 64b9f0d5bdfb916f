using System.Text.Json.Nodes;

namespace FlyMQ.Schemas.Avro;

public enum AvroKind
{
    Null,
    Boolean,
    Int,
    Long,
    Float,
    Double,
    Bytes,
    String,
    Record,
    Enum,
    Fixed,
    Array,
    Map,
    Union,
}

/// <summary>One type of an Avro schema. Records may hold themselves, so types form a graph.</summary>
public sealed class AvroType(AvroKind kind)
{
    public AvroKind Kind => kind;

    /// <summary>The word after <c>"type"</c> in the definition. A record may have <c>error</c>.</summary>
    public required string Keyword { get; init; }

    /// <summary>Null unless it is a record, an enum or a fixed.</summary>
    public AvroName? Name { get; init; }

    public IReadOnlyList<AvroName> Aliases { get; init; } = [];

    public string? Doc { get; init; }

    /// <summary>What the specification leaves to users, such as <c>logicalType</c>.</summary>
    public IReadOnlyList<KeyValuePair<string, JsonNode?>> Properties
    {
        get;
        init => (field, Logical) = (value, AvroLogicalType.Of(kind, value));
    } = [];

    /// <summary>Null unless its values are shown in another form than that of its kind.</summary>
    public AvroLogicalType? Logical { get; private init; }

    /// <summary>The type comes from a reference, so the schema only names it.</summary>
    public bool IsForeign { get; init; }

    /// <summary>A record's fields by name, in their order.</summary>
    public OrderedDictionary<string, AvroField> Fields => field ??= new(StringComparer.Ordinal);

    public IReadOnlyList<string> Symbols { get; init; } = [];

    public IReadOnlySet<string> SymbolSet => field ??= Symbols.ToHashSet(StringComparer.Ordinal);

    /// <summary>The symbol that a reader takes for one that it lacks.</summary>
    public string? DefaultSymbol { get; init; }

    public int Size { get; init; }

    /// <summary>The items of an array, or the values of a map.</summary>
    public AvroType? Element { get; init; }

    /// <summary>A union's types by <see cref="Key"/>, in their order.</summary>
    public OrderedDictionary<string, AvroType> Branches => field ??= new(StringComparer.Ordinal);

    /// <summary>What tells the type from the others in a union. A record may be called "map".</summary>
    public string Key => Name?.Full ?? field ?? (field = $"<{Keyword}>");

    /// <summary>What Avro's JSON calls it as the branch of a union.</summary>
    public string BranchName => Name?.Full ?? Keyword;

    /// <summary>A union's only type besides null; null if it has more or none.</summary>
    public AvroType? SoleBranch =>
        Branches.Count switch
        {
            1 => Branches.GetAt(0).Value,
            2 when Branches.GetAt(0).Value.Kind == AvroKind.Null => Branches.GetAt(1).Value,
            2 when Branches.GetAt(1).Value.Kind == AvroKind.Null => Branches.GetAt(0).Value,
            _ => null,
        };

    public override string ToString() => Name is null ? Keyword : $"{Keyword} {SchemaException.Quote(Name.Full)}";
}

/// <param name="Space">Empty for a name without a namespace.</param>
public sealed record AvroName(string Space, string Simple)
{
    public string Full { get; } = SchemaLimits.RequireName(Space.Length == 0 ? Simple : $"{Space}.{Simple}");

    /// <summary>A name with a dot has its own namespace.</summary>
    public static AvroName Of(string written, string space) =>
        written.LastIndexOf('.') is var dot and >= 0 ? new(written[..dot], written[(dot + 1)..]) : new(space, written);
}

public sealed class AvroField
{
    public required string Name { get; init; }

    public required AvroType Type { get; init; }

    public string? Doc { get; init; }

    public bool HasDefault { get; init; }

    public JsonNode? Default { get; init; }

    /// <summary>Null for <c>ascending</c>.</summary>
    public string? Order { get; init; }

    public IReadOnlyList<string> Aliases { get; init; } = [];

    public IReadOnlyList<KeyValuePair<string, JsonNode?>> Properties { get; init; } = [];
}
