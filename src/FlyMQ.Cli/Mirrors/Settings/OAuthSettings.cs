using System.Net;
using FlyMQ.Admin.Contracts;

namespace FlyMQ.Cli.Mirrors.Settings;

/// <summary>Reads the settings of OAUTHBEARER with client credentials (KIP-768, KIP-1139).</summary>
internal static class OAuthSettings
{
    private const string Prefix = "sasl.oauthbearer.",
        JaasExtension = "extension_";

    /// <param name="jaas">Null without <c>sasl.jaas.config</c>.</param>
    public static MirrorSasl Of(ClientProperties file, JaasEntry? jaas)
    {
        RefuseOtherGrants(file);
        var extensions = ExtensionsOf(file, jaas);
        var endpoint = file.Find($"{Prefix}token.endpoint.url")
            ?? throw file.Fault(
                file.Find("sasl.mechanism", "sasl.mechanisms")!,
                $"needs {Prefix}token.endpoint.url. Of OAUTHBEARER only client credentials are supported."
            );
        if (MirrorTokens.AddressOf(endpoint.Value) is null)
        {
            throw file.Fault(endpoint, "is no address with https:// or http://, or has a login in it.");
        }

        if ((Credential("id", "clientId"), Credential("secret", "clientSecret")) is not ([_, ..] id, [_, ..] secret))
        {
            throw file.Fault(
                endpoint,
                $"needs a client's id and its credentials, in sasl.jaas.config or the keys that begin with {Prefix}client."
            );
        }

        // Unless Java is told to encode the three, clients send them as they are written. The mirror encodes only the scope.
        var scope = file.Find($"{Prefix}scope")?.Value ?? jaas?["scope"];
        (id, secret, scope) =
            file.Choice(file.Find($"{Prefix}header.urlencode"), "true", "false") == "true"
                ? (WebUtility.UrlEncode(id), WebUtility.UrlEncode(secret), scope)
                : (id, secret, WebUtility.UrlDecode(scope));
        return new MirrorSasl(
            MirrorSasl.OAuthBearer,
            id,
            secret,
            new(endpoint.Value, scope, extensions, TrustedOf(file, jaas))
        );

        string? Credential(string name, string option) =>
            file.Find($"{Prefix}client.credentials.client.{name}", $"{Prefix}client.{name}")?.Value ?? jaas?[option];
    }

    private static void RefuseOtherGrants(ClientProperties file)
    {
        RequireClass("sasl.login.callback.handler.class", "OAuthBearerLoginCallbackHandler");
        RequireClass($"{Prefix}jwt.retriever.class", "DefaultJwtRetriever", "ClientCredentialsJwtRetriever");
        file.Choice(file.Find($"{Prefix}method"), "oidc");
        file.Choice(file.Find($"{Prefix}grant.type"), "client_credentials");
        file.Choice(file.Find($"{Prefix}metadata.authentication.type"), "none");
        file.Refuse($"{Prefix}assertion.file", $"{Prefix}assertion.claim.iss");

        // Frameworks move Kafka's classes into packages of their own.
        void RequireClass(string key, params string[] names)
        {
            if (file.Find(key) is { } property && !names.Contains(property.Value.Split('.')[^1]))
            {
                throw file.Fault(property, $"is not supported. Accepted: Kafka's {string.Join(", ", names)}.");
            }
        }
    }

    private static Dictionary<string, string>? ExtensionsOf(ClientProperties file, JaasEntry? jaas)
    {
        var extensions = jaas?.Options.Where(option => option.Key.StartsWith(JaasExtension, StringComparison.Ordinal))
            .ToDictionary(option => option.Key[JaasExtension.Length..], option => option.Value)
            ?? [];
        if (file.Find($"{Prefix}extensions") is { } list)
        {
            foreach (
                var pair in list.Value.Split(
                    ',',
                    StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries
                )
            )
            {
                var parts = pair.Split('=', 2);
                extensions[parts[0]] = parts is [_, var value]
                    ? value
                    : throw file.Fault(list, "is not of the form name=value,name=value.");
            }
        }

        return extensions.Count > 0 ? extensions : null;
    }

    /// <summary>Neither client trusts the brokers' authorities at the endpoint. Java has its own among the options of JAAS.</summary>
    private static string? TrustedOf(ClientProperties file, JaasEntry? jaas)
    {
        var property = file.Find("https.ca.location", "https.ca.pem");
        foreach (var key in (string[])["ssl.truststore.location", "ssl.truststore.certificates"])
        {
            property ??= jaas?[key] is { } value ? new Property(key, value, file.Find("sasl.jaas.config")!.Line) : null;
        }

        return property is null ? null : TlsSettings.TrustedOf(file, property, jaas?["ssl.truststore.password"]);
    }
}
