namespace FlyMQ.Observability.Otlp;

/// <summary>The address that spans or metrics are sent to. <c>localhost:4317</c> means http, as in OpenTelemetry's own examples; as a URI it would have the scheme <c>localhost</c>.</summary>
public sealed record OtlpEndpoint
{
    public const string AcceptedForms = "host:port, or http:// or https:// with a host and a path, without user and query: tokens go into headers";

    public const string Masked = "********";

    private readonly string _text;

    private OtlpEndpoint(string text, Uri address)
    {
        _text = text;
        Address = address;
    }

    /// <summary>The collector of this machine.</summary>
    public static OtlpEndpoint Local { get; } = new("localhost:4317", new Uri("http://localhost:4317"));

    /// <summary>Absolute, http or https.</summary>
    public Uri Address { get; }

    /// <summary>Whether it names more than a host and a port.</summary>
    public bool HasPath => Address.AbsolutePath != "/";

    /// <summary>The address with https, unless the endpoint was written with a scheme.</summary>
    internal Uri AddressWithTls => _text.Contains("://", StringComparison.Ordinal) ? Address : new Uri($"https://{_text}");

    public static bool TryParse(string text, out OtlpEndpoint? endpoint)
    {
        endpoint = null;
        var hasScheme = text.Contains("://", StringComparison.Ordinal);
        if (!Uri.TryCreate(hasScheme ? text : $"http://{text}", UriKind.Absolute, out var address)
            || (address.Scheme != Uri.UriSchemeHttp && address.Scheme != Uri.UriSchemeHttps)
            || address.Host.Length == 0 || address.Port <= 0 || address.UserInfo.Length > 0 || address.Query.Length > 0 || address.Fragment.Length > 0
            || text.Any(char.IsWhiteSpace)
            // Port 80 is nobody's intention.
            || (!hasScheme && (address.IsDefaultPort && !text.EndsWith(":80", StringComparison.Ordinal) || address.AbsolutePath != "/")))
        {
            return false;
        }

        endpoint = new OtlpEndpoint(text, address);
        return true;
    }

    /// <summary>A text that may be no endpoint, without what may be a password or a token in it.</summary>
    public static string WithoutSecrets(string text)
    {
        if (text.LastIndexOf('@') is >= 0 and var end)
        {
            var begin = text.IndexOf("://", StringComparison.Ordinal) is >= 0 and var scheme && scheme < end ? scheme + "://".Length : 0;
            text = $"{text[..begin]}{Masked}{text[end..]}";
        }

        return text.IndexOfAny(['?', '#']) is >= 0 and var query ? $"{text[..(query + 1)]}{Masked}" : text;
    }

    public override string ToString() => _text;
}
