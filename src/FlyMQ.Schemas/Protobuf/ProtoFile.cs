using FlyMQ.Base.ProtobufWire;
using FlyMQ.Protocol;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>What a file and a message can both hold. A parser fills it, and <see cref="ProtoLinker"/> completes it.</summary>
public abstract class ProtoContainer
{
    /// <summary>In their order, with the entries of maps and the groups. A record names its message by its place here.</summary>
    public List<ProtoMessage> Messages { get; } = [];

    /// <summary>Those on all levels.</summary>
    public IEnumerable<ProtoMessage> AllMessages =>
        Messages.SelectMany(message => message.AllMessages.Prepend(message));

    public List<ProtoEnum> Enums { get; } = [];

    public List<ProtoField> Extensions { get; } = [];

    public ProtoOptions Options { get; } = new();

    /// <summary>The message itself, or the file's package.</summary>
    public ProtoSymbol Symbol { get; set; } = null!;
}

public sealed class ProtoFile : ProtoContainer
{
    public const string Proto2 = "proto2",
        Proto3 = "proto3",
        Editions = "editions";

    /// <summary>The editions by their names, with their numbers in a descriptor.</summary>
    public static readonly IReadOnlyList<(string Name, int Number)> KnownEditions =
    [
        ("2023", 1000),
        ("2024", 1001),
        ("2026", 1002),
    ];

    public string Syntax { get; set; } = Proto2;

    /// <summary>Null unless the syntax is <see cref="Editions"/>.</summary>
    public string? Edition { get; set; }

    public string Package { get; set; } = "";

    public List<ProtoImport> Imports { get; } = [];

    public List<ProtoService> Services { get; } = [];
}

/// <param name="Modifier"><c>public</c>, <c>weak</c>, <c>option</c>, or null.</param>
public sealed record ProtoImport(string Path, string? Modifier);

/// <summary>As a descriptor numbers them.</summary>
public enum ProtoVisibility
{
    Unset,
    Local,
    Export,
}

public sealed class ProtoMessage : ProtoContainer
{
    public string Name { get; set; } = "";

    public ProtoVisibility Visibility { get; set; }

    public List<ProtoField> Fields { get; } = [];

    public ProtoReserved Reserved { get; } = new();

    public List<(ProtoRange Range, ProtoOptions Options)> ExtensionRanges { get; } = [];

    public Dictionary<int, ProtoField> FieldsByNumber { get; } = new(SeededComparer<int>.Instance);

    public Dictionary<string, ProtoField> FieldsByName { get; } = new(StringComparer.Ordinal);

    /// <summary>The entry of a map, or a group. Its field defines it.</summary>
    public bool IsInline { get; set; }

    /// <summary>The entry of a map that a field uses.</summary>
    public bool IsEntry { get; set; }

    /// <summary>An entry that its text has only as <c>map&lt;,&gt;</c>.</summary>
    public bool IsImplied { get; init; }

    /// <summary>An entry that its source has as a message, before another message. Its writer counts it in that one's index.</summary>
    public bool IsSpelledOut { get; set; }

    public bool IsMapEntry => Options.Has("map_entry", "true");
}

/// <summary>As a descriptor numbers them. In lower case, the names of the scalar ones are their keywords.</summary>
public enum ProtoKind
{
    /// <summary>A message or an enum, until the linker has found out.</summary>
    Named,
    Double,
    Float,
    Int64,
    UInt64,
    Int32,
    Fixed64,
    Fixed32,
    Bool,
    String,
    Group,
    Message,
    Bytes,
    UInt32,
    Enum,
    SFixed32,
    SFixed64,
    SInt32,
    SInt64,
}

/// <summary>As a descriptor numbers them.</summary>
public enum ProtoLabel
{
    Optional = 1,
    Required = 2,
    Repeated = 3,
}

public sealed class ProtoField
{
    public const int MaxNumber = ProtobufReader.MaxField;

    public string Name { get; set; } = "";

    public int Number { get; set; }

    public ProtoLabel Label { get; set; } = ProtoLabel.Optional;

    /// <summary>A field of proto3 with the word <c>optional</c>.</summary>
    public bool IsProto3Optional { get; set; }

    public ProtoKind Kind { get; set; }

    /// <summary>The name of its message or enum, as it was written; null for a scalar.</summary>
    public string? TypeName { get; set; }

    public ProtoSymbol? Type { get; set; }

    /// <summary>The name of the message that it extends, as it was written; null unless it is an extension.</summary>
    public string? ExtendeeName { get; set; }

    public ProtoSymbol? Extendee { get; set; }

    /// <summary>Null unless it is an extension that an option can name.</summary>
    public ProtoSymbol? Symbol { get; set; }

    public ProtoOneof? Oneof { get; set; }

    public OptionValue? Default { get; set; }

    /// <summary>Null for the one that follows from its name.</summary>
    public string? JsonName { get; set; }

    public ProtoOptions Options { get; } = new();

    /// <summary>It defines its message: it is a map or a group.</summary>
    public bool IsInline { get; set; }

    /// <summary>It is written as a group, by its kind or by a feature.</summary>
    public bool IsDelimited { get; set; }

    public ProtoMessage? Message => Type?.Definition as ProtoMessage;

    public bool IsRequired => Label == ProtoLabel.Required || Options.Has("features.field_presence", "LEGACY_REQUIRED");
}

public sealed class ProtoOneof
{
    public string Name { get; set; } = "";

    public ProtoOptions Options { get; } = new();
}

public sealed class ProtoEnum
{
    public string Name { get; set; } = "";

    public ProtoVisibility Visibility { get; set; }

    public List<ProtoEnumValue> Values { get; } = [];

    public Dictionary<string, ProtoEnumValue> ValuesByName { get; } = new(StringComparer.Ordinal);

    /// <summary>The first value with each number.</summary>
    public Dictionary<int, ProtoEnumValue> ValuesByNumber { get; } = new(SeededComparer<int>.Instance);

    public ProtoReserved Reserved { get; } = new();

    public ProtoOptions Options { get; } = new();
}

public sealed class ProtoEnumValue
{
    public string Name { get; set; } = "";

    public int Number { get; set; }

    public ProtoOptions Options { get; } = new();
}

/// <summary>Both ends belong to it.</summary>
public readonly record struct ProtoRange(int From, int To);

public sealed class ProtoReserved
{
    public List<ProtoRange> Ranges { get; } = [];

    public List<string> Names { get; } = [];
}

public sealed class ProtoService
{
    public string Name { get; set; } = "";

    public List<ProtoMethod> Methods { get; } = [];

    public ProtoOptions Options { get; } = new();
}

public sealed class ProtoMethod
{
    public string Name { get; set; } = "";

    public ProtoArgument Input { get; } = new();

    public ProtoArgument Output { get; } = new();

    public ProtoOptions Options { get; } = new();
}

public sealed class ProtoArgument
{
    public string TypeName { get; set; } = "";

    public ProtoSymbol? Type { get; set; }

    public bool IsStream { get; set; }
}
