using System.Collections.Immutable;

namespace FlyMQ.Observability.Otlp;

/// <summary>How something is carried over OTLP.</summary>
public enum OtlpProtocol
{
    Grpc,
    HttpProtobuf,
}

public enum OtlpCompression
{
    None,
    Gzip,
}

/// <summary>Whether an endpoint that is written as <c>host:port</c> is reached with TLS.</summary>
public enum OtlpTls
{
    /// <summary>With TLS if a file of certificates is configured.</summary>
    Auto,
    On,
    Off,
}

/// <summary>The connection to an OTLP endpoint. Traces and metrics have the same keys for it.</summary>
public sealed record OtlpConnection
{
    public const int DefaultTimeoutMs = 10_000;
    public const string GrpcName = "grpc", HttpProtobufName = "http/protobuf", FileForm = "a file's path";

    private readonly string _path;

    /// <param name="keyPrefix">The start of the names of its keys, for messages.</param>
    /// <param name="path">The signal's standard path.</param>
    public OtlpConnection(string keyPrefix, string path) => (KeyPrefix, _path) = (keyPrefix, path);

    public OtlpEndpoint Endpoint { get; init; } = OtlpEndpoint.Local;

    public OtlpProtocol Protocol { get; init; }

    public IReadOnlyDictionary<string, string> Headers { get; init; } = ImmutableDictionary<string, string>.Empty;

    public OtlpCompression Compression { get; init; }

    /// <summary>A file of certificates in PEM; null for those the machine trusts.</summary>
    public string? Certificate { get; init; }

    /// <summary>Files in PEM: both or none.</summary>
    public string? ClientCertificate { get; init; }

    public string? ClientKey { get; init; }

    /// <summary>An endpoint with a scheme follows its scheme instead.</summary>
    public OtlpTls Tls { get; init; }

    public int TimeoutMs { get; init; } = DefaultTimeoutMs;

    /// <summary>The URL of the requests. With http/protobuf, an endpoint without a path gets the standard path.</summary>
    public Uri Target => Protocol == OtlpProtocol.HttpProtobuf && !Endpoint.HasPath ? new Uri(Address, _path) : Address;

    internal bool WantsTls => Tls == OtlpTls.On || (Tls == OtlpTls.Auto && (Certificate ?? ClientCertificate) is not null);

    internal string KeyPrefix { get; }

    internal string ProtocolName => Protocol == OtlpProtocol.Grpc ? GrpcName : HttpProtobufName;

    private Uri Address => WantsTls ? Endpoint.AddressWithTls : Endpoint.Address;
}
