using System.Text.RegularExpressions;

namespace FlyMQ.Admin.Routing;

/// <summary>Rewords the refusals that the handlers write as Kafka does, where those name Java's types.</summary>
internal static partial class KafkaWords
{
    public static string Plain(string message) =>
        NoNumber()
            .Replace(message, match =>
            {
                var key = match.Groups["key"].Value;
                var number = match.Groups["type"].Value switch
                {
                    "SHORT" => $"a whole number up to {short.MaxValue}",
                    "INT" => $"a whole number up to {int.MaxValue}",
                    "LONG" => "a whole number",
                    _ => "a number",
                };
                var withUnit = key.Split('.')[^1] switch
                {
                    "ms" => ", or a time such as 2d, 12h or 30s",
                    "bytes" => ", or a size such as 5MB or 5MiB",
                    _ => "",
                };
                return $"{key}: Write {number}{withUnit}.";
            });

    [GeneratedRegex(@"(?<key>[a-z.]{1,100}): Not a number of type (?<type>[A-Z]+)\.?")]
    private static partial Regex NoNumber();
}
