using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using FlyMQ.Admin.Contracts;
using FlyMQ.Protocol;

namespace FlyMQ.Admin.Routing;

/// <summary>Says why a body does not fit its route, with the fields' names and without the types behind them.</summary>
internal static partial class BodyMistakes
{
    /// <param name="body">What the route takes.</param>
    public static string Explain(JsonException error, JsonTypeInfo? body)
    {
        if (error.InnerException is JsonException syntax)
        {
            return $"It is no JSON in line {error.LineNumber + 1}. {JsonMistakes.Explain(syntax)}";
        }

        if (error.Message.StartsWith(BodyTimes.Refusal, StringComparison.Ordinal))
        {
            return error.Message;
        }

        var path = (error.Path ?? "").TrimStart('$').TrimStart('.');
        var type = body;
        foreach (var step in Steps().Matches(path).Select(match => match.Groups["name"].Value))
        {
            var inner = type?.ElementType ?? type?.Properties.FirstOrDefault(p => p.Name == step)?.PropertyType;
            if (inner is null && type is { Kind: JsonTypeInfoKind.Object })
            {
                return $"There is no field {path}.{FieldsOf(type)}";
            }

            type = inner is null ? null : AdminBodies.Of(inner);
        }

        var subject = path.Length == 0 ? "It" : path;
        if (error.Message.Contains("missing required properties", StringComparison.Ordinal))
        {
            var names = Quoted().Matches(error.Message).Skip(1).Select(match => match.Groups[1].Value);
            return $"{subject} lacks {string.Join(", ", names)}.{FieldsOf(type)}";
        }

        return type is null || error.InnerException is InvalidOperationException { InnerException: not null }
            ? $"{subject} cannot be read."
            : $"{subject} has to be {NameOf(type)}.{FieldsOf(type)}";
    }

    public static string FieldsOf(JsonTypeInfo? type) =>
        type is { Kind: JsonTypeInfoKind.Object }
            ? $" Its fields: {string.Join(", ", type.Properties.Select(p => p.Name))}"
            : "";

    private static string NameOf(JsonTypeInfo info)
    {
        var type = Nullable.GetUnderlyingType(info.Type) ?? info.Type;
        return (info.Kind, Type.GetTypeCode(type)) switch
        {
            (JsonTypeInfoKind.Enumerable, _) => "a list",
            (JsonTypeInfoKind.Object or JsonTypeInfoKind.Dictionary, _) => "an object",
            (_, TypeCode.Boolean) => "true or false",
            (_, TypeCode.Int16) => $"a whole number up to {short.MaxValue}",
            (_, TypeCode.Int32) => $"a whole number up to {int.MaxValue}",
            (_, TypeCode.Int64) => "a whole number",
            (_, TypeCode.Double) => "a number",
            _ when type == typeof(DateTimeOffset) => "a time in quotes, such as \"2027-01-31T12:00:00Z\" or \"2d\"",
            _ => "a text",
        };
    }

    // A path is written as topics[0].name or configs['retention.ms'].
    [GeneratedRegex(@"\['(?<name>.*?)'\]|\[(?<name>[0-9]+)\]|(?<name>[^.\[]+)")]
    private static partial Regex Steps();

    [GeneratedRegex("'([^']*)'")]
    private static partial Regex Quoted();
}
