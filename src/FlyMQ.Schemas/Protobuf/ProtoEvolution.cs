using static FlyMQ.Schemas.SchemaException;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>
/// Tells whether a reader's messages can decode what a writer's have encoded. Fields, oneofs and the messages of fields
/// match by numbers. Only the file's own messages match by name, because a deserializer picks a record's class by it.
/// Pairs of messages wait in a queue, because messages can form chains of any length.
/// </summary>
internal sealed class ProtoEvolution(Incompatibilities found, Budget budget)
{
    private readonly HashSet<(ProtoMessage Reader, ProtoMessage Writer)> _seen = [];
    private readonly Queue<(ProtoMessage Reader, ProtoMessage Writer)> _waiting = [];

    public void Check(ProtoFile reader, ProtoFile writer)
    {
        if (reader.Package != writer.Package)
        {
            found.Add(
                "PACKAGE_CHANGED",
                SchemaPath.Root,
                $"the reader has the package {Quote(reader.Package)}, and the writer {Quote(writer.Package)}"
            );
            return;
        }

        Pair(reader, writer);
        while (_waiting.TryDequeue(out var pair))
        {
            Compare(pair.Reader, pair.Writer);
        }
    }

    /// <summary>Kinds with the same family have the same encoding.</summary>
    private static ProtoKind FamilyOf(ProtoField field) =>
        field.Kind switch
        {
            ProtoKind.Int64 or ProtoKind.UInt32 or ProtoKind.UInt64 or ProtoKind.Bool or ProtoKind.Enum =>
                ProtoKind.Int32,
            ProtoKind.SInt64 => ProtoKind.SInt32,
            ProtoKind.SFixed32 => ProtoKind.Fixed32,
            ProtoKind.SFixed64 => ProtoKind.Fixed64,
            ProtoKind.Bytes => ProtoKind.String,
            _ => field.IsDelimited ? ProtoKind.Group : field.Kind,
        };

    private static string TypeOf(ProtoField field) =>
        field.Type is { } type
            ? $"{(field.IsDelimited ? "the group " : "")}{Quote(type.FullName)}"
            : ProtoWords.KeywordOf(field.Kind);

    private static SchemaPath PathOf(ProtoMessage message) => SchemaPath.Root.Then(message.Symbol.FullName);

    /// <summary>A record may be any message of its schema, so the reader needs them all.</summary>
    private void Pair(ProtoContainer reader, ProtoContainer writer)
    {
        foreach (var message in writer.Messages.Where(message => !message.IsInline && !message.IsMapEntry))
        {
            if (reader.Symbol.Child(budget.Spend(message.Name))?.Definition is ProtoMessage same)
            {
                Later(same, message);
                Pair(same, message);
            }
            else
            {
                found.Add("MESSAGE_REMOVED", PathOf(message), "the reader lacks this message");
            }
        }
    }

    private void Later(ProtoMessage reader, ProtoMessage writer)
    {
        budget.Spend(4);
        if (_seen.Add((reader, writer)))
        {
            _waiting.Enqueue((reader, writer));
        }
    }

    private void Compare(ProtoMessage reader, ProtoMessage writer)
    {
        var path = PathOf(reader);
        budget.Spend(4 * (reader.Fields.Count + writer.Fields.Count));
        foreach (var field in reader.Fields)
        {
            var written = writer.FieldsByNumber.GetValueOrDefault(field.Number);
            if (field.IsRequired && written?.IsRequired != true)
            {
                found.Add(
                    "REQUIRED_FIELD_ADDED",
                    path.Then(field.Name),
                    $"the reader requires field {field.Number}, and the writer does not"
                );
            }
            else if (written is not null)
            {
                Compare(field, written, path.Then(field.Name));
            }
        }

        foreach (
            var field in writer.Fields.Where(field =>
                field.IsRequired && !reader.FieldsByNumber.ContainsKey(field.Number)
            )
        )
        {
            found.Add(
                "REQUIRED_FIELD_REMOVED",
                path.Then(field.Name),
                $"the writer requires field {field.Number}, and the reader lacks it"
            );
        }

        CompareOneofs(reader, writer, path);
    }

    private void Compare(ProtoField reader, ProtoField writer, SchemaPath path)
    {
        var family = FamilyOf(reader);
        if (family != FamilyOf(writer))
        {
            var rule =
                reader.Message is not null && writer.Message is not null ? "FIELD_NAMED_TYPE_CHANGED"
                : reader.Message is null && writer.Message is null ? "FIELD_SCALAR_KIND_CHANGED"
                : "FIELD_KIND_CHANGED";
            found.Add(
                rule,
                path,
                $"field {reader.Number} is {TypeOf(reader)} in the reader, and {TypeOf(writer)} in the writer"
            );
        }
        else if (reader.Message is { } message)
        {
            Later(message, writer.Message!);
        }
        else if (
            family != ProtoKind.String
            && reader.Label == ProtoLabel.Repeated != (writer.Label == ProtoLabel.Repeated)
        )
        {
            found.Add(
                "FIELD_NUMERIC_LABEL_CHANGED",
                path,
                $"field {reader.Number} is a number, and only one of reader and writer repeats it"
            );
        }
    }

    private void CompareOneofs(ProtoMessage reader, ProtoMessage writer, SchemaPath path)
    {
        var written = writer.Fields.Where(field => field.Oneof is not null).ToLookup(field => field.Oneof!);
        foreach (var members in reader.Fields.Where(field => field.Oneof is not null).GroupBy(field => field.Oneof!))
        {
            var name = members.Key.Name;
            var known = members
                .Select(field => writer.FieldsByNumber.GetValueOrDefault(field.Number))
                .OfType<ProtoField>()
                .ToList();
            if (
                known
                    .Select(field => field.Oneof)
                    .OfType<ProtoOneof>()
                    .Distinct()
                    .SelectMany(oneof => written[oneof])
                    .FirstOrDefault(field =>
                        reader.FieldsByNumber.GetValueOrDefault(field.Number)?.Oneof != members.Key
                    ) is
                { } lost
            )
            {
                found.Add(
                    "ONEOF_FIELD_REMOVED",
                    path.Then(name),
                    $"the reader's oneof lacks field {lost.Number}, {Quote(lost.Name)}"
                );
            }

            if (known.DistinctBy(field => (object?)field.Oneof ?? field).Take(2).ToList() is [var one, var other])
            {
                found.Add(
                    "MULTIPLE_FIELDS_MOVED_TO_ONEOF",
                    path.Then(name),
                    $"the writer can set both {Quote(one.Name)} and {Quote(other.Name)}, and the reader would keep only one"
                );
            }
        }
    }
}
