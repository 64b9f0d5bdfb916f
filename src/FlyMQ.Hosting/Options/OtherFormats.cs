using System.Text.RegularExpressions;

namespace FlyMQ.Hosting.Options;

/// <summary>Recognises configuration files that are not JSON. No message has a value, because it may be a secret.</summary>
internal static partial class OtherFormats
{
    private const string Json = "FlyMQ reads one JSON object, such as { \"topics\": { \"num_partitions\": 4 } }";

    /// <summary>The problems of a file that is empty or has another format; none if it may be JSON.</summary>
    public static List<ConfigProblem> ProblemsOf(string path, string text)
    {
        var lines = text.ReplaceLineEndings("\n").Split('\n', StringSplitOptions.TrimEntries);
        var first = Array.FindIndex(lines, line => line is not ([] or ['#' or '!', ..] or ['/', '/', ..]));
        var line = first < 0 ? "" : lines[first];
        var isKafka = Property().IsMatch(line) && !Variable().IsMatch(line);
        var what = line switch
        {
            "" => "the file is empty; accepted: {} for all defaults",
            ['{', ..] when lines.Take(first).Any(before => before.StartsWith('#')) =>
                "has a comment with #; accepted: comments with // or /* */",
            _ when Variable().IsMatch(line) => $"has environment variables, which a shell or systemd must read; {Json}",
            _ when isKafka => $"has the format of Kafka's server.properties, which is not read; {Json}",
            _ when Yaml().IsMatch(line) => $"is YAML, which is not read; {Json}",
            _ when Section().IsMatch(line) => $"is TOML or INI, which is not read; {Json}",
            ['<', ..] => $"is XML, which is not read; {Json}",
            _ => null,
        };
        return what is null ? [] : [new(path, null, "file", what), .. isKafka ? KafkaKeys(path, lines) : []];
    }

    private static IEnumerable<ConfigProblem> KafkaKeys(string path, string[] lines) =>
        from line in lines.Index()
        // A backslash continues a value, such as a private key.
        where line.Index == 0 || !lines[line.Index - 1].EndsWith('\\')
        let name = Property().Match(line.Item).Groups[1].Value
        where name.Contains('.', StringComparison.Ordinal) || KeyOf(name) is not null
        select new ConfigProblem(
            name,
            null,
            $"{path}:{line.Index + 1}",
            KeyOf(name) is { } key ? $"FlyMQ's key is {key.Name}{UnitOf(key)}" : "FlyMQ has no such key"
        );

    /// <summary>The key for a name of Kafka's, which may stand within one of our sections. Null if there is none.</summary>
    public static OptionKey? CounterpartOf(string name) =>
        KeyOf(name)
        ?? (name.Split('.', 2) is [var section, var rest] && OptionKeys.IsSection(section) ? KeyOf(rest) : null);

    /// <summary>Follows a key's name. Kafka's key may count hours where ours counts milliseconds.</summary>
    public static string UnitOf(OptionKey key) =>
        OptionUnit.Of(key) is { } unit ? $", in {unit.Name} or with a unit: {unit.Written}" : "";

    private static OptionKey? KeyOf(string name) =>
        name switch
        {
            "broker.id" => NodeKeys.Id,
            "log.dir" => BrokerKeys.DataDir,
            "controller.quorum.voters" => ClusterKeys.Nodes,
            "super.users" => AuthorizationKeys.SuperUsers,
            "authorizer.class.name" => AuthorizationKeys.Enabled,
            "allow.everyone.if.no.acl.found" => AuthorizationKeys.AllowEveryoneIfNoAcl,
            "ssl.keystore.location" => TlsKeys.CertificateFile,
            "ssl.keystore.password" or "ssl.key.password" => TlsKeys.KeyPassword,
            "ssl.truststore.location" => TlsKeys.ClientAuthoritiesFile,
            "log.retention.hours" or "log.retention.minutes" => KeyOf("log.retention.ms"),
            "log.roll.hours" => KeyOf("log.roll.ms"),
            _ => OptionKeys.All.FirstOrDefault(key => key.KafkaName == name) ?? OptionKeys.Find(name),
        };

    [GeneratedRegex(@"^([a-z][a-z0-9._-]*)\s*=")]
    private static partial Regex Property();

    [GeneratedRegex(@"^(export\s+)?[A-Z][A-Z0-9_]*=")]
    private static partial Regex Variable();

    [GeneratedRegex(@"^(---|%YAML|[\w.-]+:(\s|$))")]
    private static partial Regex Yaml();

    [GeneratedRegex(@"^\[[A-Za-z][\w.]*\]$")]
    private static partial Regex Section();
}
