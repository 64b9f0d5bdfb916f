using FlyMQ.Records;

namespace FlyMQ.Cli.Records;

/// <summary>Warns once of keys and once of values that lack their topic's schema. Consumers with a deserializer stop at such a record.</summary>
/// <param name="keySubject">Null if the keys need no schema, or get it later. The same holds for <paramref name="valueSubject"/>.</param>
internal sealed class EncodingNotes(string? keySubject, string? valueSubject, Action<string> tell)
{
    public InputRecord Pass(InputRecord record)
    {
        if (keySubject is not null && LacksSchema(record, isKey: true))
        {
            Tell("key", keySubject, $"--key-subject {keySubject}");
            keySubject = null;
        }

        if (valueSubject is not null && LacksSchema(record, isKey: false))
        {
            Tell("value", valueSubject, "--encode");
            valueSubject = null;
        }

        return record;
    }

    private static bool LacksSchema(in InputRecord record, bool isKey) =>
        (isKey ? record.Key : record.Value) is { } bytes
        && !SchemaId.OfPrefix(bytes.Span).IsNamed
        && !Array.Exists(record.Headers, header => SchemaId.HeaderName(isKey).SequenceEqual(header.RawKey));

    private void Tell(string part, string subject, string option) =>
        tell(
            $"flymq-cli: A {part} is not encoded, although the registry has the subject {subject}. Its deserializers cannot read that. {option} encodes JSON."
        );
}
