using System.Globalization;
using System.IO.Compression;
using System.Text.Json;

namespace FlyMQ.Protocol.Tests.Layouts;

/// <summary>Reads layouts from the descriptions in Apache Kafka's jars.</summary>
internal static class ReferenceLayouts
{
    private const string ClientsJar = "kafka-clients";
    private static readonly JsonDocumentOptions WithComments = new()
    {
        CommentHandling = JsonCommentHandling.Skip,
        AllowTrailingCommas = true,
    };

    public static short ApiKeyOf(string message, string jar = ClientsJar)
    {
        using var document = Read(jar, message);
        return document.RootElement.GetProperty("apiKey").GetInt16();
    }

    /// <param name="message">Kafka's name of the message or record.</param>
    /// <param name="jar">The name of the jar, without its version.</param>
    public static MessageLayout Of(string message, string jar = ClientsJar)
    {
        using var document = Read(jar, message);
        var root = document.RootElement;
        var valid = Range(root.GetProperty("validVersions").GetString()!, short.MaxValue)!.Value;
        var flexible = Range(root.GetProperty("flexibleVersions").GetString()!, valid.To);
        var structs = root.TryGetProperty("commonStructs", out var common)
            ? common
                .EnumerateArray()
                .ToDictionary(s => s.GetProperty("name").GetString()!, s => s.GetProperty("fields"))
            : [];
        var unstable = root.TryGetProperty("latestVersionUnstable", out var latest) && latest.GetBoolean();
        return new MessageLayout(
            message,
            valid.From,
            valid.To,
            flexible?.From ?? short.MaxValue,
            unstable,
            Fields(root.GetProperty("fields"), structs, valid)
        );
    }

    private static JsonDocument Read(string jar, string message)
    {
        var jars = Directory.GetFiles(Path.Combine(Installed.RequireKafka(), "libs"), $"{jar}-*.jar");
        // A version follows the name. "kafka-group-coordinator-api" is another jar.
        using var archive = ZipFile.OpenRead(jars.Single(path => char.IsDigit(Path.GetFileName(path)[jar.Length + 1])));
        var entry = archive.GetEntry($"common/message/{message}.json");
        Assert.True(entry is not null, $"{jar} does not describe {message}");
        using var json = entry.Open();
        return JsonDocument.Parse(json, WithComments);
    }

    private static List<FieldLayout> Fields(
        JsonElement fields,
        Dictionary<string, JsonElement> structs,
        (short From, short To) valid
    ) => fields.EnumerateArray().Select(f => Field(f, structs, valid)).ToList();

    private static FieldLayout Field(
        JsonElement field,
        Dictionary<string, JsonElement> structs,
        (short From, short To) valid
    )
    {
        var type = field.GetProperty("type").GetString()!;
        var isList = type.StartsWith("[]", StringComparison.Ordinal);
        var value = isList ? type[2..] : type;
        var isStruct = char.IsUpper(value[0]);
        var range = Range(field.GetProperty("versions").GetString()!, valid.To)!.Value;
        var nullable = field.TryGetProperty("nullableVersions", out var n) ? Range(n.GetString()!, valid.To) : null;
        // Some fields were nullable only in versions that Kafka has withdrawn.
        nullable = nullable?.To < valid.From ? null : nullable;
        int? tag = field.TryGetProperty("tag", out var t) ? t.GetInt32() : null;
        var nested = !isStruct
            ? []
            : Fields(field.TryGetProperty("fields", out var own) ? own : structs[value], structs, valid);
        return new FieldLayout(
            // A few of Kafka's fields begin with a small letter. Our properties never do.
            field.GetProperty("name").GetString()
                is [var first, .. var rest]
                ? char.ToUpperInvariant(first) + rest
                : "",
            isStruct ? "struct" : value,
            isList,
            range.From,
            range.To,
            nullable is { } since ? since.From : null,
            tag,
            Default(field, isNullable: nullable is not null),
            field.TryGetProperty("ignorable", out var i) && Truth(i),
            nested
        );
    }

    // A nullable field without a default in Kafka's definition has the default null here.
    private static string Default(JsonElement field, bool isNullable)
    {
        var text =
            field.TryGetProperty("default", out var value) ? value.ToString()
            : isNullable ? "null"
            : "";
        return text switch
        {
            "0" or "false" or "False" => "",
            "null" when !isNullable => "",
            "True" => "true",
            _ when text.StartsWith("0x", StringComparison.Ordinal) => Convert
                .ToInt64(text, 16)
                .ToString(CultureInfo.InvariantCulture),
            _ => text,
        };
    }

    private static bool Truth(JsonElement value) => value.ValueKind == JsonValueKind.True || value.ToString() == "true";

    private static (short From, short To)? Range(string text, short max)
    {
        if (text == "none")
        {
            return null;
        }

        if (text.EndsWith('+'))
        {
            return (Parse(text[..^1]), max);
        }

        var ends = text.Split('-');
        return (Parse(ends[0]), Parse(ends[^1]));
    }

    private static short Parse(string text) => short.Parse(text, CultureInfo.InvariantCulture);
}
