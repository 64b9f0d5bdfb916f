using System.Text;
using FlyMQ.Base.ProtobufWire;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>Writes a linked file as a <c>FileDescriptorProto</c>, with its fields in the order of protoc.</summary>
internal static class DescriptorWriter
{
    /// <summary>A schema has no file name. Clients know this one from Confluent's registry.</summary>
    private const string FileName = "default";

    public static ReadOnlyMemory<byte> Write(ProtoFile file)
    {
        var wire = new ProtobufWriter();
        var imports = file.Imports.FindAll(import => import.Modifier != "option");
        wire.Text(1, FileName);
        wire.Text(2, file.Package.Length == 0 ? null : file.Package);
        imports.ForEach(import => wire.Text(3, import.Path));
        wire.Messages(4, file.Messages, Message);
        wire.Messages(5, file.Enums, Enum);
        wire.Messages(6, file.Services, Service);
        wire.Messages(7, file.Extensions, (inner, field) => Field(inner, field, oneof: null));
        Options(wire, 8, file.Options);
        foreach (var (number, modifier) in new[] { (10, "public"), (11, "weak") })
        {
            foreach (var (index, import) in imports.Index())
            {
                wire.Number(number, import.Modifier == modifier ? index : null);
            }
        }

        wire.Text(12, file.Syntax == ProtoFile.Proto2 ? null : file.Syntax);
        wire.Number(
            14,
            file.Edition is null ? null : ProtoFile.KnownEditions.First(edition => edition.Name == file.Edition).Number
        );
        file.Imports.ForEach(import => wire.Text(15, import.Modifier == "option" ? import.Path : null));
        return wire.Written;
    }

    private static void Message(ProtobufWriter wire, ProtoMessage message)
    {
        var oneofs = new OrderedDictionary<object, ProtoOneof>();
        message
            .Fields.FindAll(field => field.Oneof is not null)
            .ForEach(field => oneofs.TryAdd(field.Oneof!, field.Oneof!));
        var taken = message
            .FieldsByName.Keys.Concat(oneofs.Values.Select(oneof => oneof.Name))
            .ToHashSet(StringComparer.Ordinal);
        foreach (var field in message.Fields.Where(field => field.IsProto3Optional))
        {
            // protoc names the oneof of an optional field like this.
            var name = field.Name.StartsWith('_') ? field.Name : $"_{field.Name}";
            while (!taken.Add(name))
            {
                name = $"X{name}";
            }

            oneofs.Add(field, new ProtoOneof { Name = name });
        }

        wire.Text(1, message.Name);
        wire.Messages(2, message.Fields, (inner, field) =>
            Field(inner, field, oneofs.IndexOf((object?)field.Oneof ?? field) is var index and >= 0 ? index : null)
        );
        wire.Messages(3, message.Messages, Message);
        wire.Messages(4, message.Enums, Enum);
        wire.Messages(5, message.ExtensionRanges, (inner, extensions) =>
        {
            Range(inner, extensions.Range, past: 1);
            Options(inner, 3, extensions.Options);
        });
        wire.Messages(6, message.Extensions, (inner, field) => Field(inner, field, oneof: null));
        Options(wire, 7, message.Options);
        wire.Messages(8, oneofs.Values, (inner, oneof) =>
        {
            inner.Text(1, oneof.Name);
            Options(inner, 2, oneof.Options);
        });
        wire.Messages(9, message.Reserved.Ranges, (inner, range) => Range(inner, range, past: 1));
        message.Reserved.Names.ForEach(name => wire.Text(10, name));
        wire.Number(11, message.Visibility == ProtoVisibility.Unset ? null : (int)message.Visibility);
    }

    private static void Field(ProtobufWriter wire, ProtoField field, int? oneof)
    {
        wire.Text(1, field.Name);
        wire.Text(2, NameOf(field.Extendee));
        wire.Number(3, field.Number);
        wire.Number(4, (int)field.Label);
        wire.Number(5, (int)field.Kind);
        wire.Text(6, NameOf(field.Type));
        wire.Text(
            7,
            field.Default switch
            {
                OptionValue.Literal text when field.Kind == ProtoKind.String => Encoding.UTF8.GetString(
                    text.Bytes.Span
                ),
                OptionValue.Literal bytes => ProtoWords.Escape(bytes.Bytes.Span, keepsLetters: false),
                var word => (word as OptionValue.Word)?.Text,
            }
        );
        Options(wire, 8, field.Options);
        wire.Number(9, oneof);
        wire.Text(10, field.JsonName ?? ProtoWords.JsonNameOf(field.Name));
        wire.Number(17, field.IsProto3Optional ? 1 : null);
    }

    private static void Enum(ProtobufWriter wire, ProtoEnum type)
    {
        wire.Text(1, type.Name);
        wire.Messages(2, type.Values, (inner, value) =>
        {
            inner.Text(1, value.Name);
            inner.Number(2, value.Number);
            Options(inner, 3, value.Options);
        });
        Options(wire, 3, type.Options);
        wire.Messages(4, type.Reserved.Ranges, (inner, range) => Range(inner, range, past: 0));
        type.Reserved.Names.ForEach(name => wire.Text(5, name));
        wire.Number(6, type.Visibility == ProtoVisibility.Unset ? null : (int)type.Visibility);
    }

    private static void Service(ProtobufWriter wire, ProtoService service)
    {
        wire.Text(1, service.Name);
        wire.Messages(2, service.Methods, (inner, method) =>
        {
            inner.Text(1, method.Name);
            inner.Text(2, NameOf(method.Input.Type));
            inner.Text(3, NameOf(method.Output.Type));
            Options(inner, 4, method.Options);
            inner.Number(5, method.Input.IsStream ? 1 : null);
            inner.Number(6, method.Output.IsStream ? 1 : null);
        });
        Options(wire, 3, service.Options);
    }

    /// <param name="past">1 where the end is the first number after the range.</param>
    private static void Range(ProtobufWriter wire, ProtoRange range, int past)
    {
        wire.Number(1, range.From);
        wire.Number(2, range.To + past);
    }

    private static void Options(ProtobufWriter wire, int number, ProtoOptions options)
    {
        if (options is { Encoded.IsEmpty: true, Undefined: [] })
        {
            return;
        }

        var start = wire.Open(number);
        wire.Raw(options.Encoded.Span);
        options.Undefined.ToList().ForEach(option => UninterpretedOptions.Write(wire, option));
        wire.Close(start);
    }

    private static string? NameOf(ProtoSymbol? symbol) => symbol is null ? null : $".{symbol.FullName}";
}
