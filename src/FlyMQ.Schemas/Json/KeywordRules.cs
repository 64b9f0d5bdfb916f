using static FlyMQ.Schemas.SchemaException;

namespace FlyMQ.Schemas.Json;

/// <summary>Compares the own keywords of two schemas. The reader may only loosen what the writer has.</summary>
/// <param name="inclusion">Compares the schemas within them.</param>
internal sealed class KeywordRules(JsonInclusion inclusion, ComparisonOptions options, Budget budget)
{
    public const string TypeChanged = "TYPE_CHANGED";

    /// <summary>A regular expression is built, and takes up to 2,000 steps of a few nanoseconds for each character.</summary>
    private const int StepsOfPattern = 100,
        StepsOfMatchedChar = 10;

    public static string NameOf(JsonTypes types) =>
        string.Join(
            " or ",
            $"{(types.HasFlag(JsonTypes.Fraction) ? types | JsonTypes.Number : types)}"
                .ToLowerInvariant()
                .Replace("all", "any value", StringComparison.Ordinal)
                .Split(", ")
        );

    /// <param name="types">Only the writer's values of these types count.</param>
    public Incompatibility? ProblemOf(Subschema reader, Subschema writer, JsonTypes types, SchemaPath path) =>
        reader.Own is not { } own
            ? null
            : JsonInclusion.FirstProblem(
                OfValue(own, writer.Own ?? Keywords.None, types, path)
                    .Concat(types.HasFlag(JsonTypes.Array) ? OfArray(own, writer.Own ?? Keywords.None, path) : [])
                    .Concat(types.HasFlag(JsonTypes.Object) ? OfObject(own, writer.Own ?? Keywords.None, path) : [])
                    .Concat(OfUnevaluated(reader, writer, types, path))
            );

    private IEnumerable<Incompatibility?> OfValue(Keywords reader, Keywords writer, JsonTypes types, SchemaPath path)
    {
        // The writer's values of other types are stepped over.
        budget.Spend(reader.Values is null ? 0 : (writer.Values?.Count ?? 0) / 64);
        if (
            reader.Values is { } values
            && writer
                .Values?.FirstOrDefault(value =>
                    types.HasFlag(value.Value) && !values.ContainsKey(budget.Spend(value.Key))
                )
                .Key
                is { } lacking
        )
        {
            yield return new("ENUM_ARRAY_NARROWED", path, $"the reader lacks the value {Quote(lacking)}");
        }

        if ((types & ~reader.Types) is var refused and not JsonTypes.None)
        {
            yield return new(TypeChanged, path, $"the writer allows {NameOf(refused)}, and the reader does not");
        }

        if (reader.Values is not null && writer.Values is null && types != JsonTypes.Null)
        {
            yield return new("ENUM_ADDED", path, "the reader lists its values, and the writer does not");
        }

        if (reader.Values is { } listed && writer.Values is null && !listed.ContainsKey("null"))
        {
            yield return new("ENUM_ARRAY_NARROWED", path, "the reader lacks the value null");
        }

        if (
            reader.Bounds.FirstOrDefault(bound => (bound.Of & types) != 0 && !writer.Bounds.Any(bound.Covers)) is
            { } tighter
        )
        {
            yield return new("BOUND_NARROWED", path, $"the reader has {tighter}, and the writer allows more");
        }

        if (
            reader.MultipleOf is { } factor
            && (types & JsonTypes.Number) != 0
            && writer.MultipleOf?.IsMultipleOf(factor) != true
        )
        {
            yield return new(
                "MULTIPLE_OF_CHANGED",
                path,
                $"the reader demands multiples of {factor}, and the writer does not"
            );
        }

        if (reader.Pattern is { } pattern && types.HasFlag(JsonTypes.String) && budget.Spend(pattern) != writer.Pattern)
        {
            yield return new(
                "PATTERN_CHANGED",
                path,
                $"the reader has the pattern {Quote(pattern)}, and the writer does not"
            );
        }

        if (
            reader.Not is { } not
            && inclusion.ProblemOf(writer.Not ?? Subschema.Nothing, not, path.Then("not")) is not null
        )
        {
            yield return new("NOT_TYPE_EXTENDED", path, "the reader's \"not\" excludes more than the writer's");
        }

        if (reader.If is { } condition)
        {
            yield return writer.If is null || !AreSame(condition, writer.If, path)
                ? new("CONDITION_CHANGED", path, "the reader has an \"if\" that the writer lacks")
                : Inner(reader.Then, writer.Then, path.Then("then"))
                    ?? Inner(reader.Else, writer.Else, path.Then("else"));
        }
    }

    private IEnumerable<Incompatibility?> OfArray(Keywords reader, Keywords writer, SchemaPath path)
    {
        if (reader.HasUniqueItems && !writer.HasUniqueItems)
        {
            yield return new("UNIQUE_ITEMS_ADDED", path, "the reader demands unique items, and the writer does not");
        }

        for (var i = 0; i < Math.Max(reader.PrefixItems.Count, writer.PrefixItems.Count); i++)
        {
            budget.Spend();
            yield return Inner(
                reader.PrefixItems.ElementAtOrDefault(i) ?? reader.Items,
                writer.PrefixItems.ElementAtOrDefault(i) ?? writer.Items,
                path.Then($"{i}")
            );
        }

        yield return Inner(reader.Items, writer.Items, path.Then("items"));
        foreach (var bound in reader.Bounds.Where(bound => bound.Measure == Bound.OfContains))
        {
            // The writer has such a bound too. Below an upper one, the reader may count fewer items.
            yield return bound.IsUpper
                ? Inner(writer.Contains, reader.Contains, path.Then("contains"))
                : Inner(reader.Contains, writer.Contains, path.Then("contains"));
        }
    }

    private IEnumerable<Incompatibility?> OfObject(Keywords reader, Keywords writer, SchemaPath path)
    {
        foreach (var name in reader.Required.Where(name => !writer.Required.Contains(budget.Spend(name))))
        {
            if (!HasDefault(reader.Properties.GetValueOrDefault(name)))
            {
                yield return new(
                    "REQUIRED_ATTRIBUTE_ADDED",
                    path.Then(name),
                    $"the reader requires {Quote(name)} and has no default for it, and the writer does not require it"
                );
            }
        }

        foreach (var name in reader.Properties.Keys.Union(writer.Properties.Keys))
        {
            yield return OfProperty(budget.Spend(name), reader, writer, path.Then(name));
        }

        foreach (var (pattern, schema) in reader.PatternProperties)
        {
            // Without the same pattern, such a name may be any that the writer does not list.
            IEnumerable<Subschema?> written = writer.PatternProperties.TryGetValue(budget.Spend(pattern), out var same)
                ? [same]
                : writer.PatternProperties.Values.Prepend(writer.AdditionalProperties);
            yield return JsonInclusion.FirstProblem(written.Select(other => Inner(schema, other, path.Then(pattern))));
        }

        foreach (
            var (pattern, schema) in writer.PatternProperties.Where(entry =>
                !reader.PatternProperties.ContainsKey(budget.Spend(entry.Key))
            )
        )
        {
            yield return Inner(reader.AdditionalProperties, schema, path.Then(pattern));
        }

        yield return Inner(reader.AdditionalProperties, writer.AdditionalProperties, path.Then("additionalProperties"))
            is not { } additional
            ? null
        : reader.AdditionalProperties == Subschema.Nothing
            ? new(
                "ADDITIONAL_PROPERTIES_REMOVED",
                path,
                "the writer allows properties that it does not list, and the reader does not"
            )
        : additional;
        yield return Inner(reader.PropertyNames, writer.PropertyNames, path.Then("propertyNames"));
        foreach (var (name, schema) in reader.Dependencies)
        {
            yield return Inner(
                schema,
                writer.Dependencies.GetValueOrDefault(budget.Spend(name)),
                path.Then("dependencies").Then(name)
            );
        }
    }

    private Incompatibility? OfProperty(string name, Keywords reader, Keywords writer, SchemaPath path)
    {
        var (isRead, isWritten) = (reader.Properties.ContainsKey(name), writer.Properties.ContainsKey(name));
        if (options.IsLenient && isRead != isWritten)
        {
            return null;
        }

        // A pattern that both have is compared for all its names at once.
        var written = SchemasOf(name, writer, reader, isReader: false);
        var problem = JsonInclusion.FirstProblem(
            SchemasOf(name, reader, writer, isReader: true)
                .Select(schema =>
                    written.Exists(other => Inner(schema, other, path) is null) ? null : Inner(schema, written[0], path)
                )
        );
        const string way =
            "Make both closed with \"additionalProperties\":false, or set compatibilityPolicy to LENIENT";
        return problem is null ? null
            : !isWritten && written is [var only] && only == Subschema.Anything
                ? new(
                    "PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
                    path,
                    $"the writer's object is open, so it may have any value as {Quote(name)}. {way}"
                )
            : !isRead && reader.AdditionalProperties == Subschema.Nothing
                ? new(
                    "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
                    path,
                    $"the reader's object is closed, and lacks {Quote(name)}"
                )
            : problem;
    }

    /// <summary>The schemas that a property has to fit. In doubt a reader has more of them, and a writer fewer.</summary>
    private List<Subschema> SchemasOf(string name, Keywords own, Keywords other, bool isReader)
    {
        List<Subschema> schemas = own.Properties.TryGetValue(name, out var listed) ? [listed] : [];
        var (isCovered, mayBeCovered) = (listed is not null, false);
        foreach (var (pattern, schema) in own.PatternProperties)
        {
            budget.Spend(StepsOfPattern + pattern.Length + (name.Length * StepsOfMatchedChar));
            var matches = options.Matches(pattern, name);
            (isCovered, mayBeCovered) = (isCovered || matches == true, mayBeCovered || matches is null);
            if (isReader ? matches != false && !other.PatternProperties.ContainsKey(pattern) : matches == true)
            {
                schemas.Add(schema);
            }
        }

        if (!isCovered)
        {
            schemas.Add((mayBeCovered && !isReader ? null : own.AdditionalProperties) ?? Subschema.Anything);
        }

        return schemas;
    }

    private IEnumerable<Incompatibility?> OfUnevaluated(
        Subschema reader,
        Subschema writer,
        JsonTypes types,
        SchemaPath path
    )
    {
        if (types.HasFlag(JsonTypes.Object) && reader.Own!.UnevaluatedProperties is { } properties)
        {
            yield return Compare("unevaluatedProperties", properties, writer.Own?.UnevaluatedProperties, false);
        }

        if (types.HasFlag(JsonTypes.Array) && reader.Own!.UnevaluatedItems is { } items)
        {
            yield return Compare("unevaluatedItems", items, writer.Own?.UnevaluatedItems, isOfItems: true);
        }

        Incompatibility? Compare(string keyword, Subschema own, Subschema? written, bool isOfItems) =>
            Inner(own, written, path.Then(keyword))
            ?? (
                Inner(own, null, path) is not null
                && new EvaluatedRules(inclusion, budget, path, isOfItems).LackingIn(reader, writer) is { } lacking
                    ? new Incompatibility(
                        "UNEVALUATED_NARROWED",
                        path,
                        $"the reader has {keyword}, and cannot be shown to evaluate {Quote(lacking)} whenever the writer does. "
                            + "List it in the reader outside of branches and conditions, or keep the branch that has it"
                    )
                    : null
            );
    }

    private static bool HasDefault(Subschema? property) =>
        property is not null && (property.HasDefault || property is { Own: null, Parts: [{ HasDefault: true }] });

    private bool AreSame(Subschema one, Subschema other, SchemaPath path) =>
        Inner(one, other, path) is null && Inner(other, one, path) is null;

    /// <summary>A keyword that is missing allows anything.</summary>
    private Incompatibility? Inner(Subschema? reader, Subschema? writer, SchemaPath path) =>
        reader is null ? null : inclusion.ProblemOf(reader, writer ?? Subschema.Anything, path);
}
