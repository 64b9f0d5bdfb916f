namespace FlyMQ.Schemas;

/// <summary>The way from a schema's root to one of its parts. It becomes a text only for a message.</summary>
public sealed class SchemaPath
{
    private const int MaxShownSteps = 24,
        MaxShownChars = 100;

    public static readonly SchemaPath Root = new(parent: null, "");

    private readonly SchemaPath? _parent;
    private readonly string _step;

    private SchemaPath(SchemaPath? parent, string step) => (_parent, _step) = (parent, step);

    public SchemaPath Then(string step) => new(this, step);

    public override string ToString()
    {
        var (steps, path) = (new Stack<string>(), this);
        for (; path._parent is not null && steps.Count < MaxShownSteps; path = path._parent)
        {
            steps.Push(path._step.Length <= MaxShownChars ? path._step : SchemaException.Quote(path._step));
        }

        return $"{(path._parent is null ? "" : "…")}/{string.Join('/', steps)}";
    }
}
