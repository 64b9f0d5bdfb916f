namespace FlyMQ.Schemas.Json;

/// <summary>
/// Compares <c>unevaluatedProperties</c> or <c>unevaluatedItems</c>. The reader's keyword may apply to no more than the
/// writer's, so the reader has to evaluate all that the writer does. What a branch or a condition lists is evaluated only
/// for the values that fit it. So the reader needs a branch or a condition that the same values fit.
/// </summary>
/// <param name="isOfItems">It compares <c>unevaluatedItems</c>.</param>
internal sealed class EvaluatedRules(JsonInclusion inclusion, Budget budget, SchemaPath path, bool isOfItems)
{
    private const string Everything = "all that is not listed";

    /// <summary>Something that the writer may evaluate where the reader cannot be shown to; null if there is nothing.</summary>
    public string? LackingIn(Subschema reader, Subschema writer) => Lacking(reader, writer, above: []);

    /// <param name="above">The reader's schemas that are known to apply to the value already.</param>
    private string? Lacking(Subschema? reader, Subschema? writer, List<Subschema> above)
    {
        List<Subschema> applying = [.. above, .. reader is null ? [] : AlwaysApplying(reader)];
        budget.Spend(applying.Count);
        // The keyword under comparison does not count, and it is the first of each side.
        var sure = applying.SelectMany((schema, i) => ListedBy(schema, countsRest: i > 0)).ToHashSet();
        if (writer is null || sure.Contains(Everything))
        {
            return null;
        }

        foreach (var (i, written) in AlwaysApplying(writer).Index())
        {
            // Each of the writer's schemas may be looked for among all of these.
            budget.Spend(applying.Count / 64);
            var lacking = ListedBy(written, countsRest: i > 0 || above.Count > 0)
                .FirstOrDefault(name => !sure.Contains(name))
                ?? LackingOfContains(written.Own, applying)
                ?? LackingOfBranches(written, applying)
                ?? LackingOfCondition(written.Own, applying)
                ?? LackingOfDependencies(written.Own, applying);
            if (lacking is not null)
            {
                return lacking;
            }
        }

        return null;
    }

    private string? LackingOfContains(Keywords? written, List<Subschema> applying) =>
        !isOfItems
        || written?.Contains is not { } contained
        || applying.Exists(schema => schema.Own?.Contains is { } own && Accepts(own, contained))
            ? null
            : "the items of \"contains\"";

    private string? LackingOfBranches(Subschema written, List<Subschema> applying) =>
        written
            .Branches?.Select(branch =>
                LackingUnless(branch, applying, () =>
                    applying.SelectMany(schema => schema.Branches ?? []).Where(own => Accepts(own, branch))
                )
            )
            .FirstOrDefault(lacking => lacking is not null);

    private string? LackingOfCondition(Keywords? written, List<Subschema> applying)
    {
        if (written?.If is not { } condition)
        {
            return null;
        }

        var alike = applying
            .Select(schema => schema.Own)
            .OfType<Keywords>()
            .Where(own => own.If is not null && Accepts(own.If, condition) && Accepts(condition, own.If));
        return LackingUnless(condition, applying, () => alike.Select(own => own.If))
            ?? LackingUnless(written.Then, applying, () => alike.Select(own => own.Then))
            ?? LackingUnless(written.Else, applying, () => alike.Select(own => own.Else));
    }

    private string? LackingOfDependencies(Keywords? written, List<Subschema> applying) =>
        written
            ?.Dependencies.Select(dependency =>
                LackingUnless(dependency.Value, applying, () =>
                    applying.Select(schema => schema.Own?.Dependencies.GetValueOrDefault(budget.Spend(dependency.Key)))
                )
            )
            .FirstOrDefault(lacking => lacking is not null);

    /// <param name="counterparts">The reader's schemas that apply whenever the writer's does.</param>
    private string? LackingUnless(
        Subschema? written,
        List<Subschema> applying,
        Func<IEnumerable<Subschema?>> counterparts
    ) =>
        written is not null
        && Lacking(reader: null, written, applying) is { } lacking
        && !counterparts().Any(own => own is not null && Lacking(own, written, applying) is null)
            ? lacking
            : null;

    /// <summary>A schema first, and then its references and the members of its <c>allOf</c>.</summary>
    private IEnumerable<Subschema> AlwaysApplying(Subschema schema)
    {
        var waiting = new Stack<Subschema>([schema]);
        while (waiting.TryPop(out var next))
        {
            budget.Spend();
            yield return next;
            next.Parts.ForEach(waiting.Push);
        }
    }

    private IEnumerable<string> ListedBy(Subschema schema, bool countsRest)
    {
        var own = schema.Own ?? Keywords.None;
        var (names, others, rest) = isOfItems
            ? (own.PrefixItems.Select((_, i) => $"item {i}"), own.Items, own.UnevaluatedItems)
            : (
                own.Properties.Keys.Select(name => $"the property {name}")
                    .Concat(own.PatternProperties.Keys.Select(pattern => $"the pattern {pattern}")),
                own.AdditionalProperties,
                own.UnevaluatedProperties
            );
        return (others is not null || (countsRest && rest is not null) ? names.Append(Everything) : names).Select(
            budget.Spend
        );
    }

    private bool Accepts(Subschema reader, Subschema writer) => inclusion.ProblemOf(reader, writer, path) is null;
}
