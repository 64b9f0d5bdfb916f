using System.Text.RegularExpressions;
using FlyMQ.Admin.Contracts;
using FlyMQ.Client.Brokers;

namespace FlyMQ.Cli.Mirrors.Settings;

/// <summary>Turns a client's settings into a mirror's source. Errors are <see cref="IOException"/>s without a secret.</summary>
internal static partial class SourceSettings
{
    private const string JaasExample = "ScramLoginModule required username=\"anna\" password=\"…\";";

    /// <param name="from">The addresses of the command line. They come before those of the file.</param>
    /// <param name="usual">The addresses to take if neither names any.</param>
    public static MirrorSource Of(string? from, ClientProperties? file, string? usual = null)
    {
        var bootstrap = from is null
            ? BootstrapOf(file, usual)
            : Addresses(from, what => new IOException($"--from {what}"));
        if (file is null)
        {
            return new MirrorSource(bootstrap);
        }

        var protocol = file.Choice(file.Find("security.protocol"), "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL");
        var sasl = protocol is "SASL_PLAINTEXT" or "SASL_SSL" ? SaslOf(file) : null;
        return new MirrorSource(bootstrap, protocol is "SSL" or "SASL_SSL" ? TlsSettings.Of(file) : null, sasl);
    }

    private static string BootstrapOf(ClientProperties? file, string? usual) =>
        file?.Find("bootstrap.servers", "metadata.broker.list") is { } servers
            ? Addresses(servers.Value, what => file.Fault(servers, what))
            : usual
                ?? throw new IOException(
                    "Name the source with --from host:port, or in bootstrap.servers of --properties."
                );

    /// <summary>Clients allow a listener's name before an address, and librdkafka an address without a port.</summary>
    private static string Addresses(string list, Func<string, IOException> fault)
    {
        var entries = list.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Select(entry => ListenerName().Replace(entry, ""))
            .Select(entry => entry.Contains(':') && !entry.EndsWith(']') ? entry : $"{entry}:9092");
        try
        {
            return string.Join(',', BrokerAddress.ParseList(string.Join(',', entries)));
        }
        catch (FormatException)
        {
            // The message leaves the text out, because it may hold a password.
            throw fault("is no list of addresses. Write it like one:9092,two:9092.");
        }
    }

    private static MirrorSasl SaslOf(ClientProperties file)
    {
        var protocol = file.Find("security.protocol")!;
        var mechanism = file.Choice(
            file.Find("sasl.mechanism", "sasl.mechanisms"),
            SaslLogin.Plain,
            SaslLogin.ScramSha256,
            SaslLogin.ScramSha512,
            MirrorSasl.OAuthBearer
        )
            ?? throw file.Fault(
                protocol,
                "needs sasl.mechanism: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER. The clients' default, GSSAPI, is not supported."
            );
        file.Refuse("sasl.client.callback.handler.class", "sasl.login.class");
        if (mechanism == MirrorSasl.OAuthBearer)
        {
            var entry = file.Find("sasl.jaas.config") is { } given
                ? EntryOf(file, given, "OAuthBearerLoginModule")
                : null;
            return OAuthSettings.Of(file, entry);
        }

        file.Refuse("sasl.login.callback.handler.class");
        if (file.Find("sasl.jaas.config") is { } jaas)
        {
            return SaslOf(file, jaas, mechanism);
        }

        return (file.Find("sasl.username"), file.Find("sasl.password")) is ({ } user, { } password)
            ? new MirrorSasl(mechanism, user.Value, password.Value)
            : throw file.Fault(
                protocol,
                "needs sasl.jaas.config, or sasl.username and sasl.password. A separate JAAS file is not read."
            );
    }

    private static JaasEntry EntryOf(ClientProperties file, Property jaas, params string[] modules)
    {
        var entry = JaasEntry.Parse(jaas.Value)
            ?? throw file.Fault(
                jaas,
                $"is not of the form {JaasExample} Check its quotes, its semicolon, and that each line but its last ends with a backslash."
            );
        // Frameworks move Kafka's classes into packages of their own.
        var module = entry.Module.Split('.')[^1];
        return modules.Contains(module)
            ? entry
            : throw file.Fault(jaas, $"has {module}, which is not supported. Accepted: {string.Join(", ", modules)}.");
    }

    private static MirrorSasl SaslOf(ClientProperties file, Property jaas, string mechanism)
    {
        var entry = EntryOf(file, jaas, "PlainLoginModule", "ScramLoginModule");
        if (string.Equals(entry["tokenauth"], "true", StringComparison.OrdinalIgnoreCase))
        {
            throw file.Fault(jaas, "has tokenauth. Delegation tokens are not supported.");
        }

        return (entry["username"], entry["password"]) is ([_, ..] user, [_, ..] password)
            ? new MirrorSasl(mechanism, user, password)
            : throw file.Fault(jaas, $"needs a username and a password: {JaasExample}");
    }

    [GeneratedRegex(@"^[\w.-]+://")]
    private static partial Regex ListenerName();
}
