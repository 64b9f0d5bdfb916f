using System.Text.Json;
using System.Text.Json.Serialization;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Admin.Routing;

/// <summary>Reads the times in bodies as <see cref="WrittenTime"/> does. Each of them is the place of a change.</summary>
internal sealed class BodyTimes(TimeProvider time) : JsonConverter<DateTimeOffset>
{
    /// <summary>The beginning of its refusals, which are worded for users.</summary>
    public const string Refusal = "The time ";

    public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        var text = reader.GetString() ?? "";
        try
        {
            return WrittenTime.Parse(text, time.GetUtcNow(), TimeUse.Change);
        }
        catch (FormatException error)
        {
            throw new JsonException($"{Refusal}{text} is refused. {error.Message}", error);
        }
    }

    public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value);
}
