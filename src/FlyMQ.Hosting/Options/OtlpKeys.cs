using System.Collections.Immutable;
using FlyMQ.Observability.Otlp;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

/// <summary>The keys of a connection, declared in a signal's section.</summary>
/// <param name="section">The section that declares the keys.</param>
/// <param name="what">Is sent.</param>
/// <param name="path">The signal's own at an http/protobuf endpoint.</param>
/// <param name="prefix">Before each key's name.</param>
/// <param name="protocol">Unless another is set.</param>
/// <param name="ifAny">Tells of an endpoint that is nowhere unless it is set; null where it is the collector of this machine.</param>
internal sealed class OtlpKeys(
    OptionSection section,
    string what,
    string path,
    string prefix = "",
    OtlpProtocol protocol = OtlpProtocol.Grpc,
    string? ifAny = null
)
{
    public string Path => path;

    public OptionKey<OtlpEndpoint?> Endpoint { get; } =
        section.Key(
            $"{prefix}endpoint",
            ifAny is null ? Otlp : OptionalOtlp,
            ifAny is null ? OtlpEndpoint.Local : null,
            $"{ifAny ?? $"The address that the {what} are sent to: a collector, or anything else that speaks OTLP."} host:port means http, unless {prefix}tls says otherwise. With http/protobuf an address without a path gets {path}."
        );

    public OptionKey<OtlpProtocol> Protocol { get; } =
        section.Key(
            $"{prefix}protocol",
            Choice(
                (OtlpConnection.GrpcName, OtlpProtocol.Grpc),
                (OtlpConnection.HttpProtobufName, OtlpProtocol.HttpProtobuf)
            ),
            protocol,
            $"How {what} are carried."
        );

    public OptionKey<IReadOnlyDictionary<string, string>> Headers { get; } =
        section.Key(
            $"{prefix}headers",
            Texts("names of HTTP headers, each with a text of visible characters and blanks", IsHeader),
            NoTexts,
            "Headers of every request to the endpoint: keys and tokens.",
            secret: true
        );

    public OptionKey<OtlpCompression> Compression { get; } =
        section.Key(
            $"{prefix}compression",
            Choice(("none", OtlpCompression.None), ("gzip", OtlpCompression.Gzip)),
            OtlpCompression.None,
            $"How {what} are compressed on their way."
        );

    public OptionKey<OtlpTls> Tls { get; } =
        section.Key(
            $"{prefix}tls",
            Choice(("auto", OtlpTls.Auto), ("on", OtlpTls.On), ("off", OtlpTls.Off)),
            OtlpTls.Auto,
            "Whether an endpoint that is written as host:port is reached with TLS. auto: if a file of certificates is set. http:// and https:// overrule this."
        );

    public OptionKey<string?> Certificate { get; } =
        section.Key(
            $"{prefix}certificate_file",
            OptionalText(OtlpConnection.FileForm, IsPath),
            null,
            "The certificates, in PEM, that an https endpoint is checked against, instead of those that the machine trusts."
        );

    public OptionKey<string?> ClientCertificate { get; } =
        section.Key(
            $"{prefix}client_certificate_file",
            OptionalText(OtlpConnection.FileForm, IsPath),
            null,
            "The certificate and its chain, in PEM, that the broker shows to an https endpoint. The files for TLS are read again when they change."
        );

    public OptionKey<string?> ClientKey { get; } =
        section.Key(
            $"{prefix}client_key_file",
            OptionalText(OtlpConnection.FileForm, IsPath),
            null,
            "Its key, in PEM."
        );

    public OptionKey<int> TimeoutMs { get; } =
        section.Key(
            $"{prefix}timeout_ms",
            Whole(1, 600_000),
            OtlpConnection.DefaultTimeoutMs,
            $"How long the endpoint may take to accept a batch of {what}, retries included. After that the batch is dropped and counted."
        );

    internal static IReadOnlyDictionary<string, string> NoTexts { get; } = ImmutableDictionary<string, string>.Empty;

    public OtlpConnection Read(OptionValues values) =>
        new(Endpoint.Name[..^"endpoint".Length], path)
        {
            Endpoint = values.Get(Endpoint)
                ?? throw new ArgumentException($"{Endpoint.Name} is not set.", nameof(values)),
            Protocol = values.Get(Protocol),
            Headers = values.Get(Headers),
            Compression = values.Get(Compression),
            Tls = values.Get(Tls),
            Certificate = values.Get(Certificate),
            ClientCertificate = values.Get(ClientCertificate),
            ClientKey = values.Get(ClientKey),
            TimeoutMs = values.Get(TimeoutMs),
        };

    private static bool IsPath(string path) => !path.Contains('\0', StringComparison.Ordinal);

    // RFC 9110: a token, and visible characters and blanks.
    private static bool IsHeader(string name, string value) =>
        name.Length > 0
        && name.All(c => char.IsAsciiLetterOrDigit(c) || "!#$%&'*+-.^_`|~".Contains(c, StringComparison.Ordinal))
        && value.All(c => c is >= ' ' and <= '~');
}
