using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Records;
using FlyMQ.Registry;
using FlyMQ.Schemas.Protobuf;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Admin.Browsing;

/// <summary>Decodes the keys and values of one request for records, with the schemas that its user may read.</summary>
internal sealed class RecordDecoder(AdminCall call)
{
    /// <summary>The JSON of one value, the parts that it is made of, and its copies as text.</summary>
    public const long WorkBytes = 4L * ValueWork.MaxBytes;

    private readonly ValueWork _work = new();

    // One that is asked for in another form is not decoded.
    private readonly bool _decodesKeys = call.Choice("key_as", RecordViews.Names) == RecordViews.Text;
    private readonly bool _decodesValues = call.Choice("value_as", RecordViews.Names) == RecordViews.Text;

    // By id: the reason why the user may not read the schema, or null. So the audit trail is told once.
    private readonly Dictionary<int, string?> _refusals = [];
    private Found? _ofKey,
        _ofValue;

    public static QueryParameter Parameter { get; } =
        new("decode", "Keys and values that name a schema are also given as JSON, and searched as that.", "boolean");

    /// <summary>What a search looks at: the JSON, or else the bytes. It is valid until the next call.</summary>
    public ReadOnlySpan<byte> TextOf(in Record record, bool isKey, out bool isDecoded)
    {
        var json = Decode(record, isKey, out _, out _);
        isDecoded = !json.IsEmpty;
        return isDecoded ? json
            : isKey ? record.Key
            : record.Value;
    }

    /// <summary>Adds the JSON of key and value, or the reason why one that names a schema has none.</summary>
    /// <param name="maxValueBytes">The JSON of a longer value is cut.</param>
    public RecordInfo AddTo(RecordInfo info, in Record record, int maxValueBytes)
    {
        var key = Encoding.UTF8.GetString(Decode(record, isKey: true, out var keyId, out var keyError));
        var value = Decode(record, isKey: false, out var valueId, out var valueError);
        var length = RecordInfos.CutLength(value, maxValueBytes);
        return info with
        {
            KeyJson = key.Length == 0 ? null : key,
            KeySchemaId = keyId,
            KeyMessage = keyId is null ? null : MessageOf(record, isKey: true),
            KeyError = keyError,
            ValueJson = value.IsEmpty ? null : Encoding.UTF8.GetString(value[..length]),
            ValueSchemaId = valueId,
            ValueMessage = valueId is null ? null : MessageOf(record, isKey: false),
            ValueError = valueError,
            Truncated = info.Truncated || length < value.Length,
        };
    }

    /// <summary>For the record that was decoded last.</summary>
    private string? MessageOf(in Record record, bool isKey) =>
        ((isKey ? _ofKey : _ofValue)!.Codec as ProtoCodec)?.RecordNameOf(EncodedValue.Of(record, isKey));

    /// <returns>Empty unless it is decoded.</returns>
    private ReadOnlySpan<byte> Decode(in Record record, bool isKey, out int? id, out string? error)
    {
        (id, error) = (null, null);
        var value = (isKey ? _decodesKeys : _decodesValues) ? EncodedValue.Of(record, isKey) : default;
        if (!value.Id.IsNamed)
        {
            error = value.HasHeader ? "The header for its schema has neither an id nor a guid." : null;
            return [];
        }

        try
        {
            ref var last = ref isKey ? ref _ofKey : ref _ofValue;
            last = last?.Named == value.Id ? last : Find(value.Id, out error);
            id = last?.Id;
            return last is null ? [] : last.Codec.Decode(value, _work);
        }
        catch (ValueException refusal)
        {
            error = $"It does not fit the schema {value.Id} {refusal.Message}.";
            return [];
        }
    }

    private Found? Find(SchemaId named, out string? error)
    {
        // The id may be that of another registry.
        if (!call.HasRegistry)
        {
            error = $"It has the schema {named}. {AdminCall.RegistryIsOff}";
            return null;
        }

        var (image, rights) = (call.Image.Schemas, call.RegistryCaller.Rights);
        var ids = image.IdsOf(named).ToList();
        if (ids.Count == 0)
        {
            error = $"The registry has no schema {named}.";
            return null;
        }

        var id = ids.Count == 1 ? ids[0] : ids.MaxBy(one => rights.SeesId(image, one));
        if (!_refusals.TryGetValue(id, out error))
        {
            try
            {
                rights.RequireId(image, id);
            }
            catch (RegistryError refusal)
            {
                error = $"It has the schema {named}. {refusal.Message}";
            }

            _refusals[id] = error;
        }

        return error is null ? new Found(named, id, call.Cluster.Codecs.Of(image, id, out _)) : null;
    }

    private sealed record Found(SchemaId Named, int Id, ValueCodec Codec);
}
