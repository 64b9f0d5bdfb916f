namespace FlyMQ.Schemas.Json;

/// <summary>
/// Tells whether a reader's schema accepts every value that a writer's allows. This class takes references and
/// combinations apart, and <see cref="KeywordRules"/> compares the rest. What it cannot prove, it refuses.
/// </summary>
internal sealed class JsonInclusion
{
    private const int MaxDepth = 512;

    /// <summary>A pair that takes fewer steps is compared again when it is needed. Two short lists of branches have a million such pairs.</summary>
    private const int StepsWorthKeeping = 32;

    private static readonly JsonTypes[] SingleTypes =
    [
        JsonTypes.Null,
        JsonTypes.Boolean,
        JsonTypes.Integer,
        JsonTypes.Fraction,
        JsonTypes.String,
        JsonTypes.Array,
        JsonTypes.Object,
    ];

    private readonly Budget _budget;
    private readonly KeywordRules _rules;

    // A pair that is being compared counts as accepted, which ends a recursion. If it is then refused, all pairs that
    // were accepted meanwhile are forgotten.
    private readonly Dictionary<Pair, Incompatibility?> _known = [];
    private readonly List<Pair> _accepted = [];
    private int _depth;

    // The steps that remembered pairs have taken, each without those of the remembered ones within it.
    private long _keptSteps;

    public JsonInclusion(ComparisonOptions options, Budget budget) =>
        (_budget, _rules) = (budget, new KeywordRules(this, options, budget));

    /// <summary>The first reason why the reader does not accept all that the writer allows; null if it does.</summary>
    public Incompatibility? ProblemOf(Subschema reader, Subschema writer, SchemaPath path) =>
        ProblemOf(new Pair(reader, writer, JsonTypes.All), path);

    private Incompatibility? ProblemOf(Pair pair, SchemaPath path)
    {
        _budget.Spend(4);
        pair = pair with { Types = pair.Types & (pair.Writer.Own?.Types ?? JsonTypes.All) };
        if (pair.Types == JsonTypes.None)
        {
            return null;
        }

        if (_known.TryGetValue(pair, out var known))
        {
            return known;
        }

        if (++_depth > MaxDepth)
        {
            throw _budget.Exhausted();
        }

        var (before, began) = (_accepted.Count, _budget.Spent - _keptSteps);
        _known[pair] = null;
        var problem = Compare(pair, path);
        _depth--;
        if (problem is not null)
        {
            _accepted[before..].ForEach(assumed => _known.Remove(assumed));
            _accepted.RemoveRange(before, _accepted.Count - before);
        }

        var steps = _budget.Spent - _keptSteps - began;
        if (steps < StepsWorthKeeping)
        {
            _known.Remove(pair);
            return problem;
        }

        _keptSteps += steps;
        _known[pair] = problem;
        if (problem is null)
        {
            _accepted.Add(pair);
        }

        return problem;
    }

    private Incompatibility? Compare(Pair pair, SchemaPath path)
    {
        var (reader, writer, types) = pair;
        if (reader is { Own: null, Parts: [var single] })
        {
            return ProblemOf(pair with { Reader = single }, path);
        }

        if (writer.Branches is { } written)
        {
            return FirstProblem(written.Select((branch, i) => ProblemOfBranch(pair with { Writer = branch }, i, path)))
                ?? (
                    reader.IsExclusive && !writer.IsExclusive && Overlap(reader.Branches!, types)
                        ? new Incompatibility(
                            "COMBINED_TYPE_CHANGED",
                            path,
                            "the reader has oneOf where the writer has anyOf"
                        )
                        : null
                );
        }

        if (writer is { Own: null, Parts: [var only] })
        {
            return ProblemOf(pair with { Writer = only }, path);
        }

        var whole = reader.Branches is { } branches
            ? ProblemOfChoice(branches, pair, path)
            : _rules.ProblemOf(reader, writer, types, path);
        // A value fits all parts of the writer, so one part that the reader accepts is enough.
        if (whole is null || writer.Parts.Exists(part => ProblemOf(pair with { Writer = part }, path) is null))
        {
            return whole is null
                ? FirstProblem(reader.Parts.Select(part => ProblemOf(pair with { Reader = part }, path)))
                : null;
        }

        // The writer's own keywords may say little. The reason from a part of the reader's kind tells more.
        return writer.Own is null || reader.Branches is not null
            ? writer
                .Parts.Where(part => reader.Branches is null == part.Branches is null)
                .Select(part => ProblemOf(pair with { Writer = part }, path))
                .FirstOrDefault()
                ?? whole
            : whole;
    }

    /// <summary>A reader's choice mostly has the writer's branch whole, and near the same place.</summary>
    private Incompatibility? ProblemOfBranch(Pair pair, int place, SchemaPath path)
    {
        var branches = pair.Reader.Branches ?? [];
        return branches
            .Index()
            .Any(step =>
                ProblemOf(pair with { Reader = branches[(place + step.Index) % branches.Count] }, path) is null
            )
            ? null
            : ProblemOf(pair, path);
    }

    /// <summary>Each type of the writer may find a branch of its own.</summary>
    private Incompatibility? ProblemOfChoice(IReadOnlyList<Subschema> branches, Pair pair, SchemaPath path)
    {
        foreach (var type in SingleTypes.Where(type => pair.Types.HasFlag(type)))
        {
            var problems = new List<Incompatibility>();
            foreach (var branch in branches)
            {
                if (ProblemOf(new Pair(branch, pair.Writer, type), path) is not { } problem)
                {
                    break;
                }

                problems.Add(problem);
            }

            if (problems.Count == branches.Count)
            {
                // The reason from the only branch of that type is more exact.
                return
                    problems.FindAll(problem => problem.Rule != KeywordRules.TypeChanged || problem.Path != path)
                        is [var nearest]
                    ? nearest
                    : new Incompatibility(
                        "SUM_TYPE_NARROWED",
                        path,
                        $"no branch of the reader accepts the writer's {KeywordRules.NameOf(type)}"
                    );
            }
        }

        return null;
    }

    /// <summary>Whether two branches have a type in common.</summary>
    private bool Overlap(IReadOnlyList<Subschema> branches, JsonTypes among)
    {
        var seen = JsonTypes.None;
        foreach (var types in branches.Select(branch => TypesOf(branch) & among))
        {
            if ((seen & types) != JsonTypes.None)
            {
                return true;
            }

            seen |= types;
        }

        return false;
    }

    private JsonTypes TypesOf(Subschema schema)
    {
        _budget.Spend();
        return schema.Branches?.Aggregate(JsonTypes.None, (all, branch) => all | TypesOf(branch))
            ?? schema.Parts.Aggregate(schema.Own?.Types ?? JsonTypes.All, (all, part) => all & TypesOf(part));
    }

    internal static Incompatibility? FirstProblem(IEnumerable<Incompatibility?> problems) =>
        problems.FirstOrDefault(problem => problem is not null);

    /// <param name="Types">Only the writer's values of these types count.</param>
    private readonly record struct Pair(Subschema Reader, Subschema Writer, JsonTypes Types);
}
