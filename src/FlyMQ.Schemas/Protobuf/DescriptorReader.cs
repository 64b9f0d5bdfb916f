using FlyMQ.Base.ProtobufWire;
using static FlyMQ.Schemas.SchemaException;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>Reads a <c>FileDescriptorProto</c>, which serializers send in place of a text. The numbers are those of Google's descriptor.proto.</summary>
internal sealed class DescriptorReader(Budget budget)
{
    public ProtoFile Read(ReadOnlyMemory<byte> bytes)
    {
        var file = new ProtoFile();
        var modifiers = new List<(int Index, string Modifier)>();
        var optionImports = new List<ProtoImport>();
        foreach (var field in FieldsOf(bytes))
        {
            switch (field.Number)
            {
                case 2:
                    file.Package = field.Text;
                    break;
                case 3:
                    file.Imports.Add(new ProtoImport(field.Text, Modifier: null));
                    break;
                case 4:
                    file.Messages.Add(Message(field.Bytes, depth: 1));
                    break;
                case 5:
                    file.Enums.Add(Enum(field.Bytes));
                    break;
                case 6:
                    file.Services.Add(Service(field.Bytes));
                    break;
                case 7:
                    file.Extensions.Add(Field(field.Bytes, out _));
                    break;
                case 8:
                    file.Options.Encoded = field.Bytes;
                    break;
                case 10 or 11:
                    modifiers.AddRange(
                        field
                            .Unpacked(WireType.Varint, budget)
                            .Select(index => (index.Int32, field.Number == 10 ? "public" : "weak"))
                    );
                    break;
                case 12:
                    file.Syntax = field.Text.Length == 0 ? ProtoFile.Proto2 : field.Text;
                    break;
                case 14:
                    file.Edition = ProtoFile
                        .KnownEditions.FirstOrDefault(edition => edition.Number == field.Int32)
                        .Name;
                    break;
                case 15:
                    optionImports.Add(new ProtoImport(field.Text, "option"));
                    break;
                default:
                    break;
            }
        }

        foreach (var (index, modifier) in modifiers)
        {
            var import = file.Imports.ElementAtOrDefault(index)
                ?? throw new SchemaException($"The descriptor has no import {index}, which is to be {modifier}.");
            file.Imports[index] = import with { Modifier = modifier };
        }

        file.Imports.AddRange(optionImports);
        file.Edition = file.Syntax == ProtoFile.Editions ? file.Edition : null;
        if (file.Edition is null or "2023" && HasVisibility(file))
        {
            throw new SchemaException("The descriptor has a local or exported type, which needs the edition 2024.");
        }

        return file.Syntax is ProtoFile.Proto2 or ProtoFile.Proto3 || file.Edition is not null
            ? file
            : throw new SchemaException(
                $"The descriptor has the syntax {Quote(file.Syntax)}, in a version that is not known."
            );
    }

    private static bool HasVisibility(ProtoContainer container) =>
        container.Enums.Exists(type => type.Visibility != ProtoVisibility.Unset)
        || container.Messages.Exists(message => message.Visibility != ProtoVisibility.Unset || HasVisibility(message));

    // A declaration takes more memory than its few bytes suggest.
    private IEnumerable<WireField> FieldsOf(ReadOnlyMemory<byte> bytes)
    {
        budget.Spend(16);
        return WireField.AllOf(bytes, budget);
    }

    private ProtoMessage Message(ReadOnlyMemory<byte> bytes, int depth)
    {
        SchemaLimits.RequireDepth(depth);
        budget.Spend(16);
        var message = new ProtoMessage();
        var oneofs = new List<ProtoOneof>();
        var members = new List<(ProtoField Field, int? Oneof)>();
        foreach (var field in FieldsOf(bytes))
        {
            switch (field.Number)
            {
                case 1:
                    message.Name = field.Text;
                    break;
                case 2:
                    members.Add((Field(field.Bytes, out var oneof), oneof));
                    break;
                case 3:
                    message.Messages.Add(Message(field.Bytes, depth + 1));
                    break;
                case 4:
                    message.Enums.Add(Enum(field.Bytes));
                    break;
                case 5:
                    message.ExtensionRanges.Add(
                        (
                            Range(field.Bytes, isExclusive: true),
                            new ProtoOptions { Encoded = Last(field.Bytes, 3).Bytes }
                        )
                    );
                    break;
                case 6:
                    message.Extensions.Add(Field(field.Bytes, out _));
                    break;
                case 7:
                    message.Options.Encoded = field.Bytes;
                    break;
                case 8:
                    oneofs.Add(
                        new ProtoOneof
                        {
                            Name = Last(field.Bytes, 1).Text,
                            Options = { Encoded = Last(field.Bytes, 2).Bytes },
                        }
                    );
                    break;
                case 9:
                    message.Reserved.Ranges.Add(Range(field.Bytes, isExclusive: true));
                    break;
                case 10:
                    message.Reserved.Names.Add(field.Text);
                    break;
                case 11:
                    message.Visibility = Defined<ProtoVisibility>(field);
                    break;
                default:
                    break;
            }
        }

        foreach (var (field, oneof) in members)
        {
            // An optional field of proto3 has a oneof of its own, which no text shows.
            field.Oneof =
                oneof is not { } index || field.IsProto3Optional
                    ? null
                    : oneofs.ElementAtOrDefault(index)
                        ?? throw new SchemaException(
                            $"The field {Quote(field.Name)} is in a oneof that its message lacks."
                        );
            message.Fields.Add(field);
        }

        return message;
    }

    private ProtoField Field(ReadOnlyMemory<byte> bytes, out int? oneof)
    {
        var (read, written) = (new ProtoField(), (WireField?)null);
        oneof = null;
        foreach (var field in FieldsOf(bytes))
        {
            switch (field.Number)
            {
                case 1:
                    read.Name = field.Text;
                    break;
                case 2:
                    read.ExtendeeName = field.Bytes.IsEmpty ? null : field.Text;
                    break;
                case 3:
                    read.Number = field.Int32;
                    break;
                case 4:
                    read.Label = Defined<ProtoLabel>(field);
                    break;
                case 5:
                    read.Kind = Defined<ProtoKind>(field);
                    break;
                case 6:
                    read.TypeName = field.Bytes.IsEmpty ? null : field.Text;
                    break;
                case 7:
                    written = field;
                    break;
                case 8:
                    read.Options.Encoded = field.Bytes;
                    break;
                case 9:
                    oneof = field.Int32;
                    break;
                case 10:
                    read.JsonName = field.Text;
                    break;
                case 17:
                    read.IsProto3Optional = field.Bits != 0;
                    break;
                default:
                    break;
            }
        }

        read.Default = written is not { } value
            ? null
            : read.Kind switch
            {
                ProtoKind.String => new OptionValue.Literal(value.Bytes),
                ProtoKind.Bytes when ProtoWords.Unescape(value.Text) is { } unescaped => new OptionValue.Literal(
                    unescaped
                ),
                _ => new OptionValue.Word(value.Text),
            };
        return read;
    }

    private ProtoEnum Enum(ReadOnlyMemory<byte> bytes)
    {
        var type = new ProtoEnum();
        foreach (var field in FieldsOf(bytes))
        {
            switch (field.Number)
            {
                case 1:
                    type.Name = field.Text;
                    break;
                case 2:
                    type.Values.Add(
                        new ProtoEnumValue
                        {
                            Name = Last(field.Bytes, 1).Text,
                            Number = Last(field.Bytes, 2).Int32,
                            Options = { Encoded = Last(field.Bytes, 3).Bytes },
                        }
                    );
                    break;
                case 3:
                    type.Options.Encoded = field.Bytes;
                    break;
                case 4:
                    type.Reserved.Ranges.Add(Range(field.Bytes, isExclusive: false));
                    break;
                case 5:
                    type.Reserved.Names.Add(field.Text);
                    break;
                case 6:
                    type.Visibility = Defined<ProtoVisibility>(field);
                    break;
                default:
                    break;
            }
        }

        return type;
    }

    private ProtoService Service(ReadOnlyMemory<byte> bytes)
    {
        var service = new ProtoService { Name = Last(bytes, 1).Text, Options = { Encoded = Last(bytes, 3).Bytes } };
        service.Methods.AddRange(
            FieldsOf(bytes)
                .Where(field => field.Number == 2)
                .Select(method => new ProtoMethod
                {
                    Name = Last(method.Bytes, 1).Text,
                    Input = { TypeName = Last(method.Bytes, 2).Text, IsStream = Last(method.Bytes, 5).Bits != 0 },
                    Output = { TypeName = Last(method.Bytes, 3).Text, IsStream = Last(method.Bytes, 6).Bits != 0 },
                    Options = { Encoded = Last(method.Bytes, 4).Bytes },
                })
        );
        return service;
    }

    private ProtoRange Range(ReadOnlyMemory<byte> bytes, bool isExclusive) =>
        new(
            Last(bytes, 1).Int32,
            isExclusive ? Math.Clamp(Last(bytes, 2).Int32, 1, ProtoField.MaxNumber + 1) - 1 : Last(bytes, 2).Int32
        );

    /// <summary>A field that is missing reads as empty, or as 0.</summary>
    private WireField Last(ReadOnlyMemory<byte> bytes, int number)
    {
        budget.Spend(4);
        return WireField.AllOf(bytes, budget).LastOrDefault(field => field.Number == number);
    }

    private static T Defined<T>(WireField field)
        where T : struct, Enum =>
        System.Runtime.CompilerServices.Unsafe.BitCast<int, T>(field.Int32) is var value && System.Enum.IsDefined(value)
            ? value
            : throw new SchemaException(
                $"The descriptor has a type, label or visibility with the number {field.Int32}, which is not known."
            );
}
