using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;
using Microsoft.AspNetCore.Http;

namespace FlyMQ.Registry.Routes;

/// <summary>Writes the one answer to a request.</summary>
internal sealed class RegistryAnswer(HttpResponse response, LargeTurn turn, CancellationToken cancellation)
{
    public const string MediaType = "application/vnd.schemaregistry.v1+json";

    // A schema is full of quotes. The media type keeps browsers from taking an answer for a page.
    private static readonly JsonWriterOptions Readable = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public static Task ErrorAsync(HttpResponse response, RegistryError error)
    {
        response.StatusCode = error.Status;
        return SendAsync(
            response,
            BytesOf(json =>
            {
                json.WriteStartObject();
                json.WriteNumber("error_code", error.Code);
                json.WriteString("message", error.Message);
                json.WriteEndObject();
            }),
            response.HttpContext.RequestAborted
        );
    }

    /// <summary>Writes the fields of a schema into an object.</summary>
    /// <param name="text">In UTF-8.</param>
    public static void WriteSchema(Utf8JsonWriter json, StoredSchema schema, ReadOnlySpan<byte> text)
    {
        json.WriteString("guid", schema.Guid);
        json.WriteString("schemaType", SchemaFormats.NameOf((SchemaFormat)schema.Format));
        if (!schema.References.IsEmpty)
        {
            json.WriteStartArray("references");
            foreach (var reference in schema.References)
            {
                json.WriteStartObject();
                json.WriteString("name", reference.Name);
                WriteVersion(json, reference.Target);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }

        WriteAttached("metadata", schema.Metadata);
        WriteAttached("ruleSet", schema.RuleSet);
        json.WriteString("schema", text);

        void WriteAttached(string name, string? attached)
        {
            if (attached is not null)
            {
                json.WritePropertyName(name);
                json.WriteRawValue(attached, skipInputValidation: true);
            }
        }
    }

    public static void WriteVersion(Utf8JsonWriter json, SubjectVersion version)
    {
        json.WriteString("subject", version.Subject);
        json.WriteNumber("version", version.Version);
    }

    /// <summary>Waits until the answer may have so many bytes at once.</summary>
    public ValueTask MakeRoomAsync(long bytes) => turn.TakeIfLargeAsync(bytes, cancellation);

    public Task ValueAsync(Action<Utf8JsonWriter> write) => BytesAsync(BytesOf(write));

    public Task ObjectAsync(Action<Utf8JsonWriter> writeFields) =>
        ValueAsync(json =>
        {
            json.WriteStartObject();
            writeFields(json);
            json.WriteEndObject();
        });

    public Task BytesAsync(ReadOnlyMemory<byte> body) => SendAsync(response, body, cancellation);

    public Task ListAsync(IEnumerable<string> texts) =>
        ListAsync(texts, static (json, text) => json.WriteStringValue(text));

    public Task ListAsync(IEnumerable<int> numbers) =>
        ListAsync(numbers, static (json, number) => json.WriteNumberValue(number));

    /// <summary>A long list leaves in pieces, as fast as the client takes them.</summary>
    /// <param name="bytesOf">The size of an item that may be large.</param>
    public async Task ListAsync<T>(IEnumerable<T> items, Action<Utf8JsonWriter, T> write, Func<T, long>? bytesOf = null)
    {
        var piece = new ArrayBufferWriter<byte>();
        await using var json = new Utf8JsonWriter(piece, Readable);
        response.ContentType = MediaType;
        json.WriteStartArray();
        foreach (var item in items)
        {
            await MakeRoomAsync(bytesOf?.Invoke(item) ?? 0).ConfigureAwait(false);
            write(json, item);
            json.Flush();
            if (piece.WrittenCount >= LargeTurn.SmallBytes)
            {
                await response.Body.WriteAsync(piece.WrittenMemory, cancellation).ConfigureAwait(false);
                piece.ResetWrittenCount();
            }
        }

        json.WriteEndArray();
        json.Flush();
        await SendAsync(response, piece.WrittenMemory, cancellation).ConfigureAwait(false);
    }

    private static ReadOnlyMemory<byte> BytesOf(Action<Utf8JsonWriter> write)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body, Readable))
        {
            write(json);
        }

        return body.WrittenMemory;
    }

    private static Task SendAsync(HttpResponse response, ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        if (!response.HasStarted)
        {
            (response.ContentType, response.ContentLength) = (MediaType, body.Length);
        }

        return response.Body.WriteAsync(body, cancellation).AsTask();
    }
}
