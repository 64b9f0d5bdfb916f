using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Json;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Output;
using FlyMQ.Records;

namespace FlyMQ.Cli.Records;

/// <summary>Reads one object of <c>produce --input json</c>.</summary>
internal static class JsonRecord
{
    public const string Example =
        """Write {"key": "a", "value": "b"}. To send whole lines as values, leave out --input json.""";

    private static readonly JsonDocumentOptions Strict = new() { AllowDuplicateProperties = false, MaxDepth = 256 };

    /// <exception cref="InvalidDataException">The object is no record. Nothing in it is dropped silently.</exception>
    public static InputRecord Parse(ReadOnlyMemory<byte> json)
    {
        try
        {
            using var document = JsonDocument.Parse(json, Strict);
            return
                document.RootElement is { ValueKind: JsonValueKind.Object } root
                && root.TryGetProperty("value", out var value)
                ? RecordOf(root, value)
                : throw new InvalidDataException($"It has no \"value\". {Example}");
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException or FormatException)
        {
            throw new InvalidDataException($"It is no record in JSON: {ReasonOf(error)}", error);
        }
    }

    /// <summary>Reads an object of names and values, or an array as <c>consume</c> writes it.</summary>
    public static RecordHeader[] HeadersOf(JsonElement json) =>
        json.ValueKind switch
        {
            JsonValueKind.Null or JsonValueKind.Undefined => [],
            JsonValueKind.Object =>
            [
                .. json.EnumerateObject()
                    .Select(h => new RecordHeader("", BytesOf(h.Value, null))
                    {
                        RawKey = RecordBytes.FromText(h.Name, null),
                    }),
            ],
            JsonValueKind.Array =>
            [
                .. json.EnumerateArray()
                    .Select(h =>
                        RecordBytes.HeaderOf(
                            h.Deserialize(Json.TypeOf<HeaderInfo>()) ?? throw new FormatException("A header is null.")
                        )
                    ),
            ],
            _ => throw new FormatException("""Write the headers like {"source": "shop"}."""),
        };

    private static InputRecord RecordOf(JsonElement root, JsonElement value)
    {
        foreach (var field in root.EnumerateObject())
        {
            if (field.Name is "truncated" && field.Value.ValueKind != JsonValueKind.False)
            {
                throw new InvalidDataException("Its value was cut when it was read. Read it again, whole.");
            }

            if (field.Name is "decoded_key" or "decoded_value" or "key_json" or "value_json")
            {
                throw new InvalidDataException(
                    $"Only its bytes would be written, and no change of \"{field.Name}\". Read the records without --decode."
                );
            }

            if (
                field.Name
                is not (
                    "key"
                    or "value"
                    or "key_encoding"
                    or "value_encoding"
                    or "headers"
                    or "partition"
                    or "timestamp"
                    or "offset"
                    or "value_bytes"
                    or "truncated"
                    or "key_schema_id"
                    or "key_message"
                    or "key_error"
                    or "value_schema_id"
                    or "value_message"
                    or "value_error"
                )
            )
            {
                throw new InvalidDataException($"A record has no field \"{field.Name}\". {Example}");
            }
        }

        return new InputRecord(
            BytesOf(Field("key"), Text("key_encoding")),
            BytesOf(value, Text("value_encoding")),
            HeadersOf(Field("headers")),
            RecordFields.PartitionOf(Text("partition")),
            // consume writes an offset, and the stored milliseconds, whatever they look like.
            Text("offset") is not null
            && Field("timestamp") is { ValueKind: JsonValueKind.Number } stored
                ? stored.GetInt64()
                : RecordFields.TimestampOf(Text("timestamp"))
        );

        JsonElement Field(string name) => root.TryGetProperty(name, out var found) ? found : default;

        string? Text(string name) =>
            Field(name) is { ValueKind: not (JsonValueKind.Undefined or JsonValueKind.Null) } found
                ? found.ToString()
                : null;
    }

    // An object, an array or a number stands for its own JSON.
    private static ReadOnlyMemory<byte>? BytesOf(JsonElement json, string? encoding) =>
        RecordBytes.MemoryOf(
            json.ValueKind switch
            {
                JsonValueKind.Undefined or JsonValueKind.Null => RecordViews.Read(null, encoding),
                JsonValueKind.String => RecordViews.Read(json.GetString(), encoding),
                _ when encoding is not null => RecordViews.Read(json.GetRawText(), encoding),
                _ => OnOneLine(JsonMarshal.GetRawUtf8Value(json)),
            }
        );

    /// <summary>JSON as it was written. If it has several lines, the white space between its tokens is taken out.</summary>
    private static byte[] OnOneLine(ReadOnlySpan<byte> json)
    {
        if (!json.ContainsAny("\r\n"u8))
        {
            return json.ToArray();
        }

        var line = new ArrayBufferWriter<byte>(json.Length);
        for (var (at, isInText) = (0, false); at < json.Length; at++)
        {
            isInText ^= json[at] == '"';
            if (isInText || json[at] > ' ')
            {
                line.Write(json[at] == '\\' ? json.Slice(at++, 2) : json.Slice(at, 1));
            }
        }

        return line.WrittenSpan.ToArray();
    }

    // The parser counts lines from 0.
    private static string ReasonOf(Exception error)
    {
        var reason = error is FormatException ? error.Message : Protocol.JsonMistakes.Explain(error);
        return error is JsonException { LineNumber: > 0 and var line }
            ? $"{reason} That is {Words.Count(line, "line")} further down."
            : reason;
    }
}
