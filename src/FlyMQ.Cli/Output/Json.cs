using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli.Output;

/// <summary>Writes the records of the admin API as JSON.</summary>
internal static class Json
{
    /// <summary>The default encoder escapes for HTML, which makes quotes and most alphabets unreadable.</summary>
    public static JsonWriterOptions Options { get; } = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static JsonTypeInfo<T> TypeOf<T>() => (JsonTypeInfo<T>)AdminBodies.Of(typeof(T))!;

    public static Action<Utf8JsonWriter> Of<T>(T value) => json => JsonSerializer.Serialize(json, value, TypeOf<T>());

    public static Action<Utf8JsonWriter> ArrayOf<T>(IEnumerable<T> items) => Array(items.Select(Of));

    public static Action<Utf8JsonWriter> Array(IEnumerable<Action<Utf8JsonWriter>> items) =>
        json =>
        {
            json.WriteStartArray();
            foreach (var write in items)
            {
                write(json);
            }

            json.WriteEndArray();
        };

    public static Action<Utf8JsonWriter> ObjectOf(params (string Name, Action<Utf8JsonWriter> Write)[] fields) =>
        json =>
        {
            json.WriteStartObject();
            foreach (var (name, write) in fields)
            {
                json.WritePropertyName(name);
                write(json);
            }

            json.WriteEndObject();
        };

    public static ReadOnlyMemory<byte> ToBytes(Action<Utf8JsonWriter> write, bool indented = false)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, Options with { Indented = indented }))
        {
            write(json);
        }

        return bytes.WrittenMemory;
    }

    public static void Write(Terminal terminal, Action<Utf8JsonWriter> write, bool indented)
    {
        var json = ToBytes(write, indented).Span;
        foreach (var line in json.Split((byte)'\n'))
        {
            WriteLine(terminal, json[line]);
        }
    }

    /// <summary>An escape changes no meaning in JSON. So a pipe gets them too, because it may end at a terminal.</summary>
    public static void WriteLine(Terminal terminal, ReadOnlySpan<byte> line)
    {
        var isPlain = !line.ContainsAnyExceptInRange((byte)' ', (byte)'~');
        terminal.Output.Write(isPlain ? line : Encoding.UTF8.GetBytes(SafeText.Of(Encoding.UTF8.GetString(line))));
        terminal.Output.WriteByte((byte)'\n');
    }
}
