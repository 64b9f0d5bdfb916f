using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text.Json;
using FlyMQ.Base.ProtobufWire;

namespace FlyMQ.Schemas.Values;

/// <summary>
/// The place within the value that is being decoded, checked or encoded, and the steps that are left for it. It counts
/// no time, so every node gives the same answer. One thread uses it for one value after the other.
/// </summary>
public sealed class ValueWork : IWireLimits
{
    /// <summary>The most that a value may become, as JSON or encoded.</summary>
    public const int MaxBytes = 8 << 20;

    /// <summary>The most tokens of JSON, and the most fields of Protobuf, that are in memory for one value.</summary>
    public const int MaxParts = 1 << 20;

    /// <summary>Bytes that are copied or scanned take a step for so many.</summary>
    public const int BytesOfStep = 16;

    private const int StepsOfValue = 100_000,
        StepsOfByte = 64,
        MaxSteps = 32_000_000;

    private readonly List<(string? Name, long Index)> _path = [];
    private long _end;

    /// <summary>The steps of all values so far.</summary>
    public long Spent { get; private set; }

    /// <summary>A value also fails when <see cref="Spent"/> passes this. Set it before the value begins.</summary>
    public long Ceiling { get; set; } = long.MaxValue;

    /// <summary>Has the JSON of the value that was decoded last.</summary>
    public JsonOutput Output => field ??= new JsonOutput(this);

    /// <summary>Room that a decoder of Protobuf uses again for each value.</summary>
    public List<Protobuf.FoundField> Fields => field ??= [];

    /// <summary>Begins a value, whose steps depend on its size.</summary>
    public void Begin(int bytes)
    {
        _path.Clear();
        _end = Math.Min(Ceiling, Spent + Math.Min(MaxSteps, StepsOfValue + ((long)StepsOfByte * bytes)));
    }

    public void Spend(long steps = 1)
    {
        if ((Spent += steps) > _end)
        {
            throw Refusal("it takes too many steps for its size");
        }
    }

    /// <summary>Pays for a text that is built, hashed or compared.</summary>
    public string Spend(string text)
    {
        Spend(1 + (text.Length / BytesOfStep));
        return text;
    }

    /// <summary>Pays for reading a string or a number.</summary>
    public void SpendOnScalar(JsonElement value) =>
        Spend(
            value.ValueKind is JsonValueKind.String or JsonValueKind.Number
                ? 1 + (JsonMarshal.GetRawUtf8Value(value).Length / BytesOfStep)
                : 1
        );

    /// <summary>Goes into a field.</summary>
    public void Enter(string name) => Enter(name, 0);

    /// <summary>Goes into an item.</summary>
    public void Enter(long index) => Enter(name: null, index);

    public void Leave() => _path.RemoveAt(_path.Count - 1);

    /// <summary>Every recursion calls this or <see cref="Enter(string)"/>, because a stack overflow cannot be caught.</summary>
    public void RequireStack()
    {
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack())
        {
            throw TooDeep();
        }
    }

    public ValueException TooDeep() => Refusal($"it has more than {SchemaLimits.MaxDepth} levels of nesting");

    public ValueException Refusal(string reason) =>
        new(
            $"at {_path.Aggregate(SchemaPath.Root, (path, step) => path.Then(step.Name ?? $"{step.Index}"))}: {reason}"
        );

    void IWireLimits.SpendOnTag() => Spend();

    void IWireLimits.EnterGroup(int depth)
    {
        if (depth > SchemaLimits.MaxDepth)
        {
            throw TooDeep();
        }

        RequireStack();
    }

    private void Enter(string? name, long index)
    {
        Spend();
        if (_path.Count == SchemaLimits.MaxDepth)
        {
            throw TooDeep();
        }

        if (_path.Count % 8 == 7)
        {
            RequireStack();
        }

        _path.Add((name, index));
    }
}
