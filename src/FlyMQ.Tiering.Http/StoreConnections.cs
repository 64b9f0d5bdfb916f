using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using FlyMQ.Base.Buffers;

namespace FlyMQ.Tiering.Http;

/// <summary>Makes the HTTP clients that an SDK reaches its store with.</summary>
/// <param name="endpoint">Null for a cloud's own address.</param>
/// <param name="certificateFile">Null for the authorities that the machine trusts.</param>
/// <exception cref="IOException">The file of certificates cannot be read.</exception>
/// <exception cref="CryptographicException">It is damaged.</exception>
public sealed class StoreConnections(Uri? endpoint, string? certificateFile)
{
    /// <summary>A store's addresses change, and a new connection looks them up again.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

    private readonly X509ChainPolicy? _trust = TrustOf(certificateFile);

    /// <summary>A request's body, without a copy.</summary>
    public static MemoryStream StreamOf(ReadOnlyMemory<byte> content)
    {
        var bytes = MemoryMarshal.TryGetArray(content, out var array) ? array : content.ToArray();
        return new MemoryStream(bytes.Array!, bytes.Offset, bytes.Count, writable: false);
    }

    /// <summary>The cause of a failure below an SDK; null if only its inner exception can tell.</summary>
    public static StoreCause? CauseOrNull(Exception error) =>
        error switch
        {
            // Only the innermost text tells the two apart.
            AuthenticationException when !error.GetBaseException().Message.Contains("cert", StringComparison.Ordinal) =>
                StoreCause.Handshake,
            AuthenticationException or CryptographicException => StoreCause.Certificate,
            InvalidDataException => StoreCause.Store,
            { InnerException: null } => StoreCause.Address,
            _ => null,
        };

    /// <param name="api">Such as "S3".</param>
    public static string Explain(StoreCause cause, string api) =>
        cause switch
        {
            StoreCause.Address => $"no {api} store answers at this address",
            StoreCause.Handshake => "the TLS handshake has failed; a store without TLS needs http://",
            StoreCause.Certificate => "the store's certificate is not trusted",
            StoreCause.Region => "the bucket is in another region",
            StoreCause.Bucket => "there is no such bucket",
            StoreCause.Key => "the store does not accept the credentials",
            StoreCause.Secret => "the store does not accept the key's secret",
            StoreCause.Right => "the credentials lack the right",
            StoreCause.Clock => "the clocks of this machine and of the store differ",
            StoreCause.MissingObject => "there is no such object",
            _ => "the store has failed",
        };

    /// <param name="carriesObjects">Its connections then have <see cref="BulkWrites"/>, and no blocking calls.</param>
    public HttpClient NewClient(bool carriesObjects) =>
        new(
            new WholeAnswers(
                new SocketsHttpHandler
                {
                    AllowAutoRedirect = false,
                    AutomaticDecompression = DecompressionMethods.None,
                    ConnectTimeout = ConnectTimeout,
                    PooledConnectionLifetime = Lifetime,
                    UseProxy = endpoint?.IsLoopback != true,
                    SslOptions = { CertificateChainPolicy = _trust },
                    ConnectCallback = carriesObjects ? ConnectAsync : null,
                    PlaintextStreamFilter = carriesObjects ? WithBulkWritesAsync : null,
                }
            )
        )
        {
            Timeout = Timeout.InfiniteTimeSpan,
        };

    private static async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken ending)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, ending).ConfigureAwait(false);
            return new GatheringStream(new NetworkStream(socket, ownsSocket: true));
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    // Behind a proxy, TLS lies on its tunnel and not on the socket.
    private static ValueTask<Stream> WithBulkWritesAsync(
        SocketsHttpPlaintextStreamFilterContext context,
        CancellationToken _
    )
    {
        var plain = context.PlaintextStream;
        return new(new BulkWrites(plain, plain is SslStream tls ? InnerStreamOf(tls) as GatheringStream : null));
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_InnerStream")]
    private static extern Stream InnerStreamOf(AuthenticatedStream tls);

    private static X509ChainPolicy? TrustOf(string? file)
    {
        if (file is null)
        {
            return null;
        }

        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            DisableCertificateDownloads = true,
        };
        trust.CustomTrustStore.ImportFromPem(File.ReadAllText(file));
        return trust.CustomTrustStore.Count > 0
            ? trust
            : throw new CryptographicException($"{file} has no certificate in PEM.");
    }
}
