namespace FlyMQ.Schemas.Protobuf;

/// <summary>The options of one declaration. A text fills <see cref="Written"/>, a descriptor <see cref="Encoded"/>, and <see cref="OptionCodec"/> makes them agree.</summary>
public sealed class ProtoOptions
{
    public IReadOnlyList<ProtoOption> Written { get; set; } = [];

    /// <summary>The options message of a descriptor. It lacks the options that nothing defines.</summary>
    public ReadOnlyMemory<byte> Encoded { get; set; }

    /// <summary>Those of <see cref="Written"/> that nothing defines.</summary>
    public IReadOnlyList<ProtoOption> Undefined { get; set; } = [];

    public void Add(ProtoOption option)
    {
        var all = Written as List<ProtoOption> ?? [.. Written];
        all.Add(option);
        Written = all;
    }

    /// <summary>Whether a standard option has a word as its value.</summary>
    public bool Has(string name, string word) => WordOf(name) == word;

    /// <summary>Null if that standard option is not set.</summary>
    public string? WordOf(string name) =>
        Written is { Count: > 0 } && name.Split('.') is var path
            ? Written
                // Standard options come first, and there are few of them.
                .Take(32)
                .Where(option =>
                    option.Path.Count == path.Length
                    && option.Path.SequenceEqual(path.Select(part => new OptionName(part, false)))
                )
                .Select(option => (option.Value as OptionValue.Word)?.Text)
                .FirstOrDefault()
            : null;
}

/// <param name="Path">The parts of a name such as <c>(rules).string.min_len</c>.</param>
public sealed record ProtoOption(IReadOnlyList<OptionName> Path, OptionValue Value);

public readonly record struct OptionName(string Name, bool IsExtension);

/// <summary>A value in Protobuf's text format.</summary>
public abstract record OptionValue
{
    /// <summary>A number with its sign, or an identifier.</summary>
    public sealed record Word(string Text) : OptionValue;

    /// <summary>A string, which need not be UTF-8.</summary>
    public sealed record Literal(ReadOnlyMemory<byte> Bytes) : OptionValue;

    public sealed record Aggregate(IReadOnlyList<ProtoOption> Fields) : OptionValue;

    public sealed record Sequence(IReadOnlyList<OptionValue> Items) : OptionValue;
}
