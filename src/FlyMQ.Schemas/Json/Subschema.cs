using System.Globalization;

namespace FlyMQ.Schemas.Json;

/// <summary>A schema for one value. It accepts what its own keywords and all its parts accept. References make these a graph.</summary>
public sealed class Subschema
{
    public static readonly Subschema Anything = new();
    public static readonly Subschema Nothing = new() { Own = new Keywords { Types = JsonTypes.None } };

    /// <summary>Null if it has none that restrict a value.</summary>
    public Keywords? Own { get; set; }

    /// <summary>The target of <c>$ref</c>, the members of <c>allOf</c>, and a choice for each of <c>anyOf</c> and <c>oneOf</c>.</summary>
    public List<Subschema> Parts { get; } = [];

    /// <summary>Null unless it is a choice. A choice has neither keywords nor parts.</summary>
    public IReadOnlyList<Subschema>? Branches { get; init; }

    /// <summary>A choice of <c>oneOf</c>.</summary>
    public bool IsExclusive { get; init; }

    public bool HasDefault { get; set; }

    /// <summary>The schemas that look at the same value.</summary>
    public IEnumerable<Subschema> OnSameValue => Parts.Concat(Branches ?? []).Concat(Own?.OnSameValue ?? []);
}

[Flags]
public enum JsonTypes
{
    None = 0,
    Null = 1,
    Boolean = 2,
    Integer = 4,

    /// <summary>The numbers that are no integers.</summary>
    Fraction = 8,
    String = 16,
    Array = 32,
    Object = 64,
    Number = Integer | Fraction,
    All = Null | Boolean | Number | String | Array | Object,
}

/// <summary>The keywords of one schema that restrict a value, in one form for all drafts. Null stands for one that is missing.</summary>
public sealed class Keywords
{
    public static readonly Keywords None = new();

    public JsonTypes Types { get; init; } = JsonTypes.All;

    /// <summary>The values of <c>enum</c> or <c>const</c>, as texts that are the same for equal values.</summary>
    public IReadOnlyDictionary<string, JsonTypes>? Values { get; init; }

    /// <summary>The lower and upper bounds that it has.</summary>
    public IReadOnlyList<Bound> Bounds { get; init; } = [];

    public JsonNumber? MultipleOf { get; init; }

    public string? Pattern { get; init; }

    public IReadOnlyList<Subschema> PrefixItems { get; init; } = [];

    /// <summary>The schema of the items after <see cref="PrefixItems"/>.</summary>
    public Subschema? Items { get; init; }

    public bool HasUniqueItems { get; init; }

    public Subschema? Contains { get; init; }

    public IReadOnlyDictionary<string, Subschema> Properties { get; init; } = Empty<Subschema>();

    public IReadOnlyDictionary<string, Subschema> PatternProperties { get; init; } = Empty<Subschema>();

    public Subschema? AdditionalProperties { get; init; }

    public IReadOnlySet<string> Required { get; init; } = System.Collections.Frozen.FrozenSet<string>.Empty;

    public Subschema? PropertyNames { get; init; }

    /// <summary>What an object with a certain property has to fit as well.</summary>
    public IReadOnlyDictionary<string, Subschema> Dependencies { get; init; } = Empty<Subschema>();

    public Subschema? Not { get; init; }

    public Subschema? If { get; init; }

    public Subschema? Then { get; init; }

    public Subschema? Else { get; init; }

    /// <summary>Only where other schemas look at the same value. Otherwise it is <see cref="AdditionalProperties"/>.</summary>
    public Subschema? UnevaluatedProperties { get; init; }

    /// <summary>Only where other schemas look at the same value. Otherwise it is <see cref="Items"/>.</summary>
    public Subschema? UnevaluatedItems { get; init; }

    public IEnumerable<Subschema> OnSameValue =>
        new[] { Not, If, Then, Else }.OfType<Subschema>().Concat(Dependencies.Values);

    public static IReadOnlyDictionary<string, T> Empty<T>() =>
        System.Collections.ObjectModel.ReadOnlyDictionary<string, T>.Empty;
}

/// <param name="Of">The type of the values that it restricts.</param>
/// <param name="Measure">What is bounded: <c>Length</c>, <c>Items</c>, <c>Contains</c>, <c>Properties</c>, or <c>imum</c> for a number itself.</param>
public sealed record Bound(JsonTypes Of, string Measure, bool IsUpper, JsonNumber Limit, bool IsExclusive)
{
    public const string OfNumber = "imum",
        OfContains = "Contains";

    /// <summary>Whether all that lies within the other bound lies within this one.</summary>
    public bool Covers(Bound other) =>
        other.Measure == Measure
        && other.IsUpper == IsUpper
        && Limit.CompareTo(other.Limit) * (IsUpper ? 1 : -1) is var room
        && (room > 0 || (room == 0 && (!IsExclusive || other.IsExclusive)));

    public bool Admits(JsonNumber number) =>
        Limit.CompareTo(number) * (IsUpper ? 1 : -1) is var room && (room > 0 || (room == 0 && !IsExclusive));

    public override string ToString() =>
        $"{(IsExclusive ? "exclusiveM" : "m")}{(IsUpper ? "ax" : "in")}{Measure} {Limit}";
}

/// <param name="Exact">Null for a number that a decimal cannot hold.</param>
public readonly record struct JsonNumber(double Rough, decimal? Exact)
{
    public bool IsInteger => Exact is { } exact ? decimal.IsInteger(exact) : Math.Abs(Rough) >= 1;

    public static JsonNumber Parse(string digits)
    {
        var rough = double.Parse(digits, NumberStyles.Float, CultureInfo.InvariantCulture);
        var fits = decimal.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out var exact);
        return new(rough, fits && (rough == 0 || Math.Abs(rough) > 1e-14) ? exact : null);
    }

    public int CompareTo(JsonNumber other) =>
        Exact is { } exact && other.Exact is { } otherExact
            ? exact.CompareTo(otherExact)
            : Rough.CompareTo(other.Rough);

    public bool IsMultipleOf(JsonNumber other) =>
        CompareTo(other) == 0
        || (Exact is { } exact && other.Exact is { } divisor && divisor != 0 && exact % divisor == 0);

    public override string ToString() =>
        Exact?.ToString("0.############################", CultureInfo.InvariantCulture)
        ?? Rough.ToString("R", CultureInfo.InvariantCulture);
}
