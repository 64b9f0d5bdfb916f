using System.Text.Json;
using FlyMQ.Cli.Output;
using FlyMQ.Client.Admin;

namespace FlyMQ.Cli.Records;

/// <summary>Reads a line of <c>produce --input json</c>.</summary>
internal static class JsonRecord
{
    private const string Example =
        """Write {"key": "a", "value": "b"}. To send whole lines as values, leave out --input json.""";

    /// <exception cref="InvalidDataException">The line is no record. Nothing in it is dropped silently.</exception>
    public static NewRecord Parse(ReadOnlyMemory<byte> line)
    {
        try
        {
            using var document = JsonDocument.Parse(line, new JsonDocumentOptions { AllowDuplicateProperties = false });
            if (
                document.RootElement.ValueKind != JsonValueKind.Object
                || !document.RootElement.TryGetProperty("value", out _)
            )
            {
                throw new InvalidDataException($"It has no \"value\". {Example}");
            }

            var record = document.RootElement.EnumerateObject().Aggregate(new NewRecord(), Add);
            // The broker would refuse the whole batch, and could not name the line.
            _ = RecordBytes.FromText(record.Key, record.KeyEncoding);
            _ = RecordBytes.FromText(record.Value, record.ValueEncoding);
            return record;
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException or FormatException)
        {
            throw new InvalidDataException($"It is no record in JSON: {error.Message}", error);
        }
    }

    private static NewRecord Add(NewRecord record, JsonProperty field) =>
        (field.Name, field.Value.ValueKind) switch
        {
            ("key", _) => record with { Key = TextOf(field.Value) },
            ("value", _) => record with { Value = TextOf(field.Value) },
            ("key_encoding", _) => record with { KeyEncoding = field.Value.GetString() },
            ("value_encoding", _) => record with { ValueEncoding = field.Value.GetString() },
            ("partition" or "timestamp" or "headers", JsonValueKind.Null) or ("offset" or "value_bytes", _) => record,
            ("partition", _) => record with { Partition = field.Value.GetInt32() },
            ("timestamp", _) => record with { Timestamp = field.Value.GetInt64() },
            ("headers", JsonValueKind.Object) => record with
            {
                Headers =
                [
                    .. field
                        .Value.EnumerateObject()
                        .Select(header => new HeaderInfo(header.Name, TextOf(header.Value))),
                ],
            },
            ("headers", _) => record with { Headers = [.. field.Value.EnumerateArray().Select(HeaderOf)] },
            ("truncated", JsonValueKind.False) => record,
            ("truncated", _) => throw new InvalidDataException(
                "Its value was cut when it was read. Read it again, whole."
            ),
            _ => throw new InvalidDataException($"A record has no field \"{field.Name}\". {Example}"),
        };

    private static HeaderInfo HeaderOf(JsonElement json)
    {
        var header = json.Deserialize(Json.TypeOf<HeaderInfo>()) ?? throw new InvalidDataException("A header is null.");
        _ = RecordBytes.FromText(header.Key, header.KeyEncoding);
        _ = RecordBytes.FromText(header.Value, header.ValueEncoding);
        return header;
    }

    // An object, an array or a number stands for its own JSON.
    private static string? TextOf(JsonElement json) =>
        json.ValueKind is JsonValueKind.String or JsonValueKind.Null ? json.GetString() : json.GetRawText();
}
