namespace FlyMQ.Schemas;

/// <summary>One reason why a reader's schema does not accept what a writer's allows.</summary>
/// <param name="Rule">A name to search for, such as <c>READER_FIELD_MISSING_DEFAULT_VALUE</c>.</param>
public sealed record Incompatibility(string Rule, SchemaPath Path, string Reason)
{
    public override string ToString() => $"{Rule} at {Path}: {Reason}";
}

/// <summary>Collects the first incompatibilities of a comparison.</summary>
public sealed class Incompatibilities
{
    private const int Max = 20;

    private readonly List<Incompatibility> _all = [];

    public IReadOnlyList<Incompatibility> All => _all;

    public void Add(string rule, SchemaPath path, string reason) => Add(new Incompatibility(rule, path, reason));

    public void Add(Incompatibility found)
    {
        if (_all.Count < Max)
        {
            _all.Add(found);
        }
    }
}
