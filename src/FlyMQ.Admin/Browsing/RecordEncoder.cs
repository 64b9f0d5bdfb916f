using System.Text;
using System.Text.Unicode;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Admin.Browsing;

/// <summary>Encodes the keys and values of one request, which are JSON, with the schemas that its parameters name.</summary>
internal sealed class RecordEncoder(AdminCall call)
{
    /// <summary>A request ends at the record that passes one of these. Defaults can make much of little JSON.</summary>
    private const long MaxBytes = 16 << 20,
        MaxSteps = 32_000_000;

    private static readonly string[] Parts = ["key", "value"];

    private static readonly QueryParameter InHeader = new(
        "schema_in_header",
        "A header names the schema by its guid. Else its id stands in front of the key or value.",
        "boolean"
    );

    private static readonly QueryParameter IgnoresRules = new(
        "ignore_rules",
        "Encodes with a version that has rules for writing. They are not run, so nothing is masked or encrypted.",
        "boolean"
    );

    private readonly ValueWork _work = new();
    private long _bytes;

    public static QueryParameter[] Parameters { get; } =
    [
        .. Parts.SelectMany(part =>
            (QueryParameter[])
                [
                    new($"{part}_subject", $"Each {part} is JSON, and is encoded with a schema of this subject."),
                    new($"{part}_version", "The version of that subject; the latest by default.", "integer"),
                    new($"{part}_message", "The message in a schema of Protobuf; the first by default."),
                ]
        ),
        InHeader,
        IgnoresRules,
    ];

    public static bool IsAskedFor(AdminCall call) =>
        Array.Exists(Parameters, one =>
            one == InHeader || one == IgnoresRules ? call.Flag(one.Name) : call.Text(one.Name) is not null
        );

    /// <returns>All records, encoded.</returns>
    /// <exception cref="ApiException">One does not fit, or they are too many.</exception>
    public async Task<IReadOnlyList<NewRecord>> EncodeAllAsync(IReadOnlyList<NewRecord> records)
    {
        var encoded = await EncodeAsync(records);
        var count = encoded.Records.Count;
        return count == records.Count
            ? encoded.Records
            : throw ApiException.Bad(
                $"Record {count + 1} is not accepted, so none was written. "
                    + (encoded.Error ?? "The records before it are as much as one request may encode.")
            );
    }

    /// <returns>The records before the first that does not fit. Without an error, those that one request may encode.</returns>
    public async Task<EncodedRecords> EncodeAsync(IReadOnlyList<NewRecord> records)
    {
        await call.CatchUpAsync();
        using var place = await call.Cluster.Backend.Heavy.WaitToSearchAsync(
            call.Caller.Network,
            RecordDecoder.WorkBytes,
            call.Aborted
        );
        var (key, value) = (SchemaOf("key"), SchemaOf("value"));
        if ((key ?? value) is null)
        {
            throw ApiException.Bad("Name a schema with value_subject or key_subject.");
        }

        List<NewRecord> encoded = [];
        try
        {
            foreach (var record in records.TakeWhile(_ => _bytes < MaxBytes && _work.Spent < MaxSteps))
            {
                RecordProducer.Check(record);
                encoded.Add(Encode(Encode(record, key), value));
            }

            return new EncodedRecords(encoded) { TakesOnlyObjects = value?.Codec.IsOfObjects == true };
        }
        catch (FormatException error)
        {
            return new EncodedRecords(encoded) { Error = error.Message };
        }
    }

    /// <exception cref="FormatException">The key or value does not fit.</exception>
    private NewRecord Encode(NewRecord record, Chosen? schema)
    {
        var isKey = schema?.Part == "key";
        var (text, encoding) = isKey ? (record.Key, record.KeyEncoding) : (record.Value, record.ValueEncoding);
        if (schema is null || RecordBytes.FromText(text, encoding) is not { } json)
        {
            return record;
        }

        // Nobody wants to write a key like anna in quotes.
        if (schema.Codec.IsOfStrings && json is not [(byte)'"', ..] && Utf8.IsValid(json))
        {
            json = Encoding.UTF8.GetBytes(JsonText.Quoted(Encoding.UTF8.GetString(json)));
        }

        var (indexes, payload) = Encode(json, schema);
        byte[] id = [.. schema.Id.ToBytes(), .. indexes];
        _bytes += id.Length + payload.Length;
        // A header from an earlier encoding would count more than the new prefix.
        var name = Encoding.UTF8.GetString(SchemaId.HeaderName(isKey));
        bool IsOfSchema(HeaderInfo header) =>
            SchemaId.HeaderName(isKey).SequenceEqual(RecordBytes.FromText(header.Key, header.KeyEncoding));
        var headers = (record.Headers ?? []).ToList();
        var place = headers.FindIndex(IsOfSchema) is >= 0 and var found ? found : headers.Count;
        headers.RemoveAll(IsOfSchema);
        var isInHeader = schema.Id.Kind == SchemaIdKind.Guid;
        headers.InsertRange(
            place,
            isInHeader ? [new HeaderInfo(name, Convert.ToBase64String(id), null, RecordBytes.Base64)] : []
        );
        text = Convert.ToBase64String(isInHeader ? payload : [.. id, .. payload]);
        return isKey
            ? record with
            {
                Key = text,
                KeyEncoding = RecordBytes.Base64,
                Headers = headers,
            }
            : record with
            {
                Value = text,
                ValueEncoding = RecordBytes.Base64,
                Headers = headers,
            };
    }

    private (byte[] Indexes, byte[] Payload) Encode(byte[] json, Chosen schema)
    {
        try
        {
            return schema.Codec.Encode(json, schema.Message, _work);
        }
        catch (ValueException error)
        {
            throw new FormatException($"Its {schema.Part} does not fit {schema.Name} {error.Message}.", error);
        }
    }

    /// <summary>Null if the request names none for this part.</summary>
    private Chosen? SchemaOf(string part)
    {
        var (number, message) = (call.Number($"{part}_version", 1, int.MaxValue), call.Text($"{part}_message"));
        if (call.Text($"{part}_subject") is not { } subject)
        {
            return number is null && message is null
                ? null
                : throw ApiException.Bad($"{part}_version and {part}_message need {part}_subject.");
        }

        call.Require(AclOperation.Describe, SubjectNames.ResourceOf(subject));
        var image = call.Registry.Store.Image;
        var quoted = SchemaException.Quote(subject);
        var version = image.SubjectOf(subject).Live.LastOrDefault(live => live.Number == (number ?? live.Number))
            ?? throw ApiException.Of(
                ErrorCode.ResourceNotFound,
                $"{(number is null ? "The" : $"Version {number} of the")} subject {quoted}"
            );
        var (stored, name) = (image.Schemas[version.Id], $"version {version.Number} of {quoted}");
        if (message is not null && (SchemaFormat)stored.Format != SchemaFormat.Protobuf)
        {
            throw ApiException.Bad($"Only Protobuf has messages, and {name} is of another format.");
        }

        if (!call.Flag(IgnoresRules.Name) && Attachments.WriteRuleIn(stored.RuleSet) is { } rule)
        {
            throw ApiException.Bad(
                $"Serializers run the rule {SchemaException.Quote(rule)} of {name} before they write. FlyMQ runs no rules, "
                    + "so what they mask or encrypt would be stored in clear. Produce with a serializer, or ignore the rules: "
                    + "with --ignore-rules, ignore_rules=true, or the console's checkbox."
            );
        }

        SchemaId id = call.Flag(InHeader.Name)
            ? new(SchemaIdKind.Guid, Guid: stored.Guid)
            : new(SchemaIdKind.Number, version.Id);
        return new Chosen(part, name, id, call.Cluster.Codecs.Of(image, version.Id, out _), message);
    }

    /// <param name="Name">Version and subject, for a message.</param>
    private sealed record Chosen(string Part, string Name, SchemaId Id, ValueCodec Codec, string? Message);
}
