using System.Globalization;

namespace FlyMQ.Metadata.Configs;

/// <summary>Configuration values as Kafka reads them from text.</summary>
public static class ConfigValues
{
    public static IReadOnlyList<string> List(string value) =>
        value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <summary>
    /// The value as the metadata has it: without spaces, zeros and repeated elements, which mean nothing and could fill answers about thousands of topics. A value that is not of the type stays as it is.
    /// </summary>
    public static string Canonical(ConfigType type, string value) => type switch
    {
        ConfigType.Boolean when bool.TryParse(value, out var flag) => flag ? "true" : "false",
        ConfigType.Int or ConfigType.Short or ConfigType.Long when long.TryParse(value, CultureInfo.InvariantCulture, out var number) => number.ToString(CultureInfo.InvariantCulture),
        ConfigType.Double when double.TryParse(value, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) => number.ToString(CultureInfo.InvariantCulture),
        ConfigType.String => value.Trim(),
        ConfigType.List => string.Join(',', List(value).Distinct(StringComparer.Ordinal)),
        _ => value,
    };

    /// <summary>The reason why <paramref name="value"/> is no value of <paramref name="type"/>; null when it is one.</summary>
    public static string? Problem(ConfigType type, string value)
    {
        // Judged as it is stored and read later. Spaces around a number are those of ASCII, as in Kafka.
        return type switch
        {
            ConfigType.Boolean when !bool.TryParse(value, out _) => "Expected value to be either true or false",
            ConfigType.Int when !int.TryParse(value, CultureInfo.InvariantCulture, out _) => "Not a number of type INT",
            ConfigType.Short when !short.TryParse(value, CultureInfo.InvariantCulture, out _) => "Not a number of type SHORT",
            ConfigType.Long when !long.TryParse(value, CultureInfo.InvariantCulture, out _) => "Not a number of type LONG",
            ConfigType.Double when !double.TryParse(value, NumberStyles.Float, CultureInfo.InvariantCulture, out var d) || double.IsNaN(d) =>
                "Not a number of type DOUBLE",
            _ => null,
        };
    }
}
