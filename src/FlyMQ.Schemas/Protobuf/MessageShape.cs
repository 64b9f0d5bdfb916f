using FlyMQ.Base.ProtobufWire;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>A message as a codec needs it, with all that syntax and features decide. It does not change once it is made.</summary>
public sealed class MessageShape
{
    private const string Struct = "google.protobuf.Struct",
        ListValue = "google.protobuf.ListValue";

    private MessageShape(ProtoMessage message)
    {
        Name = message.Symbol.FullName;
        var hasSeconds =
            message.Fields is [{ Number: 1, Kind: ProtoKind.Int64 }, { Number: 2, Kind: ProtoKind.Int32 }]
            && message.Fields.TrueForAll(field => field is { Label: ProtoLabel.Optional, Oneof: null });
        IsTimestamp = hasSeconds && Name == "google.protobuf.Timestamp";
        IsDuration = hasSeconds && Name == "google.protobuf.Duration";
        IsCollection = Name is Struct or ListValue && message.Fields is [{ Label: ProtoLabel.Repeated }];
        IsJsonValue =
            Name == "google.protobuf.Value"
            && message.Fields
                is [
                    { Number: 1, Kind: ProtoKind.Enum, Oneof: { } kind },
                    { Number: 2, Kind: ProtoKind.Double },
                    { Number: 3, Kind: ProtoKind.String },
                    { Number: 4, Kind: ProtoKind.Bool },
                    { Number: 5, Message.Symbol.FullName: Struct },
                    { Number: 6, Message.Symbol.FullName: ListValue },
                ]
            && message.Fields.TrueForAll(field => field.Oneof == kind);
        IsWrapper =
            message.Fields is [{ Name: "value", Label: ProtoLabel.Optional, Type: null, Oneof: null } only]
            && Name == $"google.protobuf.{only.Kind}Value";
    }

    /// <summary>The full name.</summary>
    public string Name { get; }

    public bool IsTimestamp { get; }

    public bool IsDuration { get; }

    /// <summary>Google's <c>Struct</c> or <c>ListValue</c>, whose JSON is that of their one field.</summary>
    public bool IsCollection { get; }

    /// <summary>Google's <c>Value</c>. Its fields are null, a number, a string, a boolean, an object and an array.</summary>
    public bool IsJsonValue { get; }

    /// <summary>One of Google's messages that only make a scalar optional.</summary>
    public bool IsWrapper { get; }

    /// <summary>In the order of their numbers.</summary>
    public FieldShape[] Fields { get; private set; } = [];

    /// <summary>By their names in the schema, and by those for JSON.</summary>
    public Dictionary<string, FieldShape> FieldsByName { get; } = new(StringComparer.Ordinal);

    public int Oneofs { get; private set; }

    private int[] Numbers { get; set; } = [];

    /// <summary>The shapes of all messages in some files, which are linked.</summary>
    public static Dictionary<ProtoMessage, MessageShape> AllOf(IReadOnlyList<ProtoFile> files)
    {
        var all = files.SelectMany(file => file.AllMessages.Select(message => (file, message))).ToList();
        var shapes = all.ToDictionary(found => found.message, found => new MessageShape(found.message));
        all.ForEach(found => shapes[found.message].Fill(found.message, found.file, shapes));
        return shapes;
    }

    /// <summary>The place in <see cref="Fields"/>; negative if the message has no such field.</summary>
    public int IndexOf(int number) => Numbers.AsSpan().BinarySearch(number);

    private void Fill(ProtoMessage message, ProtoFile file, Dictionary<ProtoMessage, MessageShape> shapes)
    {
        var oneofs = message
            .Fields.Select(field => field.Oneof)
            .OfType<ProtoOneof>()
            .Distinct()
            .Index()
            .ToDictionary(oneof => oneof.Item, oneof => oneof.Index);
        Oneofs = oneofs.Count;
        Fields =
        [
            .. message
                .Fields.OrderBy(field => field.Number)
                .Select(field => new FieldShape(field, file)
                {
                    Message = field.Message is { } type ? shapes[type] : null,
                    Oneof = field.Oneof is null ? null : oneofs[field.Oneof],
                }),
        ];
        Numbers = Array.ConvertAll(Fields, field => field.Number);
        Array.ForEach(Fields, field => FieldsByName[field.JsonName] = field);
        Array.ForEach(Fields, field => FieldsByName[field.Name] = field);
    }
}

public sealed class FieldShape
{
    public FieldShape(ProtoField field, ProtoFile file)
    {
        string? Feature(string name) =>
            file.Syntax == ProtoFile.Editions ? field.Options.WordOf(name) ?? file.Options.WordOf(name) : null;
        var isProto2 = file.Syntax == ProtoFile.Proto2;
        Name = field.Name;
        JsonName = field.JsonName ?? ProtoWords.JsonNameOf(field.Name);
        Number = field.Number;
        Kind = field.Kind;
        Enum = field.Type?.Definition as ProtoEnum;
        Wire = field.IsDelimited ? WireType.StartGroup : WireField.TypeOf(field.Kind);
        IsRepeated = field.Label == ProtoLabel.Repeated;
        IsMap = field is { IsInline: true, Kind: ProtoKind.Message };
        IsRequired = field.IsRequired;
        HasPresence =
            !IsRepeated
            && (
                field is { Message: not null } or { Oneof: not null } or { IsProto3Optional: true }
                || (file.Syntax != ProtoFile.Proto3 && Feature("features.field_presence") != "IMPLICIT")
            );
        IsPacked =
            MayBePacked
            && (
                field.Options.WordOf("packed") is { } packed
                    ? packed == "true"
                    : !isProto2 && Feature("features.repeated_field_encoding") != "EXPANDED"
            );
        DemandsUtf8 = !isProto2 && Feature("features.utf8_validation") != "NONE";
    }

    public string Name { get; }

    public string JsonName { get; }

    public int Number { get; }

    public ProtoKind Kind { get; }

    /// <summary>That of one value.</summary>
    public WireType Wire { get; }

    public required MessageShape? Message { get; init; }

    public ProtoEnum? Enum { get; }

    /// <summary>The place of its oneof among those of its message.</summary>
    public required int? Oneof { get; init; }

    public bool IsRepeated { get; }

    public bool IsMap { get; }

    public bool IsRequired { get; }

    /// <summary>A reader can tell a field that is missing from one that has the default.</summary>
    public bool HasPresence { get; }

    public bool MayBePacked => IsRepeated && Wire is not (WireType.Length or WireType.StartGroup);

    public bool Accepts(WireType wire) => wire == Wire || (wire == WireType.Length && MayBePacked);

    public bool IsPacked { get; }

    public bool DemandsUtf8 { get; }
}
