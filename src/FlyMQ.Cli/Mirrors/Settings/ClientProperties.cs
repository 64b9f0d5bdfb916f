using System.Text.RegularExpressions;
using FlyMQ.Base.Text;

namespace FlyMQ.Cli.Mirrors.Settings;

/// <summary>The file of settings of a Java or librdkafka client. It knows which keys were asked for.</summary>
internal sealed partial class ClientProperties
{
    private const int MaxFileBytes = 4 << 20;

    private static readonly string[] JavaOnly = ["sasl.jaas.", "ssl.truststore.", "ssl.keystore.type"],
        LibrdkafkaOnly =

        [
            "metadata.broker.list",
            "sasl.mechanisms",
            "sasl.username",
            "sasl.password",
            "sasl.oauthbearer.method",
            "sasl.oauthbearer.client.id",
            "sasl.oauthbearer.client.secret",
            "https.ca.",
            "ssl.ca.",
            "ssl.certificate.",
            "ssl.key.location",
            "ssl.key.pem",
        ],
        OfConnection = ["security.", "sasl.", "ssl.", "enable.ssl.", "https.ca."];

    private readonly string _path;
    private readonly Dictionary<string, Property> _properties;
    private readonly HashSet<string> _asked = [];

    private ClientProperties(string path, string[] lines)
    {
        _path = path;
        var (java, literal) = (PropertiesSyntax.OfJava(lines), PropertiesSyntax.OfLibrdkafka(lines));
        var isOfLibrdkafka =
            literal.Keys.Any(key => IsIn(LibrdkafkaOnly, key)) && !java.Keys.Any(key => IsIn(JavaOnly, key));
        // A backslash in one of librdkafka's passwords is no escape. PEM has none of its own, and needs Java's joined lines.
        bool IsLiteral(string key) =>
            (isOfLibrdkafka || IsIn(LibrdkafkaOnly, key)) && !key.EndsWith(".pem", StringComparison.Ordinal);
        _properties = java;
        foreach (var (key, property) in literal.Where(pair => IsLiteral(pair.Key)))
        {
            _properties[key] = property;
        }
    }

    /// <summary>The keys about connections that nobody has asked for.</summary>
    public IEnumerable<Property> Ignored =>
        _properties
            .Values.Where(one => IsIn(OfConnection, one.Key) && one.Value != "" && !_asked.Contains(one.Key))
            .Where(one => PlainKey().IsMatch(one.Key))
            .OrderBy(one => one.Line);

    /// <exception cref="IOException">The file cannot be read, or has no settings of a client.</exception>
    public static ClientProperties Read(string path)
    {
        var text = WrittenText.Read(BytesOf(path), path);
        var properties = new ClientProperties(path, text.Split(["\r\n", "\r", "\n"], StringSplitOptions.None));
        // Otherwise such a file would mean plain text without a login.
        return !properties._properties.ContainsKey("security.protocol") && OtherForm().IsMatch(text)
            ? throw new IOException(
                $"{path} has the security protocol in a form that Kafka's clients do not read. "
                    + "Write lines like security.protocol=SSL, without prefixes and quotes."
            )
            : properties;
    }

    /// <summary>The first of the keys that has a value.</summary>
    /// <exception cref="IOException">The value comes from a config provider.</exception>
    public Property? Find(params string[] keys)
    {
        _asked.UnionWith(keys);
        var found = keys.Select(_properties.GetValueOrDefault).FirstOrDefault(one => one is { Value: not "" });
        var hasProviders = _properties.ContainsKey("config.providers");
        return found is not null && Variable().Matches(found.Value).Any(v => hasProviders || v.Groups["known"].Success)
            ? throw Fault(found, "comes from a config provider. Those are not supported, so write the value itself.")
            : found;
    }

    public bool IsEmpty(string key) => _properties.GetValueOrDefault(key) is { Value: "" };

    /// <returns>The choice as <paramref name="choices"/> spells it; null if <paramref name="property"/> is.</returns>
    public string? Choice(Property? property, params string[] choices) =>
        property is null
            ? null
            : Array.Find(choices, choice => choice.Equals(property.Value, StringComparison.OrdinalIgnoreCase))
                ?? throw Fault(
                    property,
                    // A stray backslash may have joined the line of a password to this one.
                    $"is {(PlainWord().IsMatch(property.Value) ? $"{property.Value}, which is " : "")}not supported. "
                        + $"Accepted, without quotes or a comment: {string.Join(", ", choices)}."
                );

    public void Refuse(params string[] keys)
    {
        if (Find(keys) is { } property)
        {
            throw Fault(property, "is not supported.");
        }
    }

    /// <summary>The path in a value. A relative one starts at the working folder, as for a client, else at this file's.</summary>
    public string PathIn(Property property)
    {
        var path = GivenPaths.Read(property.Value, property.Key);
        var beside = Path.Combine(Path.GetDirectoryName(_path) ?? "", path);
        return Path.Exists(path) ? path
            : Path.Exists(beside) ? beside
            : throw Fault(property, $"names {(path.Contains('=') ? "a file" : path)}, which is not on this machine.");
    }

    /// <summary>Reads a small file, which may be a pipe.</summary>
    public static byte[] BytesOf(string path)
    {
        using var file = Directory.Exists(path)
            ? throw new IOException($"{path} is a folder. Name a file.")
            : File.OpenRead(path);
        var bytes = new byte[MaxFileBytes + 1];
        return file.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false) is var size and <= MaxFileBytes
            ? bytes[..size]
            : throw new IOException($"{path} has more than 4 MiB, which is too much for settings or certificates.");
    }

    /// <param name="what">The rest of a sentence that begins with the key. It must not have a secret.</param>
    public IOException Fault(Property property, string what) =>
        new($"{_path}, line {property.Line}: {property.Key} {what}");

    private static bool IsIn(string[] prefixes, string key) =>
        Array.Exists(prefixes, prefix => key.StartsWith(prefix, StringComparison.Ordinal));

    [GeneratedRegex(@"\$\{(?:(?<known>file|env|dir|directory)|[^:}]+):[^}]*\}")]
    private static partial Regex Variable();

    [GeneratedRegex(
        @"^[^#!\r\n]*(?:[^\s#!]security.protocol|security[_-]protocol|(?-i:S)ecurity.?protocol)",
        RegexOptions.IgnoreCase | RegexOptions.Multiline
    )]
    private static partial Regex OtherForm();

    [GeneratedRegex(@"^[a-z.]+$")]
    private static partial Regex PlainKey();

    [GeneratedRegex(@"^[A-Za-z0-9_-]{1,20}$")]
    private static partial Regex PlainWord();
}
