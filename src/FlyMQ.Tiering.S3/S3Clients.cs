using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Amazon;
using Amazon.Runtime;
using Amazon.RuntimeDependencies;
using Amazon.S3;
using Amazon.SecurityToken;

namespace FlyMQ.Tiering.S3;

/// <summary>Makes the SDK's client for a bucket.</summary>
internal static class S3Clients
{
    /// <summary>Most other stores accept this region, or ignore it.</summary>
    private const string UsualRegion = "us-east-1";

    /// <exception cref="IOException">The file of certificates cannot be read.</exception>
    /// <exception cref="CryptographicException">It is damaged.</exception>
    public static AmazonS3Client For(BucketOptions bucket)
    {
        var config = new AmazonS3Config
        {
            // Several stores refuse the checksums that the SDK adds by default.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            // Callers retry. This one is for a connection that the store has closed while it was idle.
            MaxErrorRetry = 1,
            RetryMode = RequestRetryMode.Standard,
            IgnoreConfiguredEndpointUrls = true,
            // With the default, a range is sent in many small writes.
            BufferSize = 64 << 10,
            HttpClientFactory = new Connections(bucket.Endpoint, bucket.CertificateFile),
        };
        if (bucket.Endpoint is { } endpoint)
        {
            config.ServiceURL = endpoint.AbsoluteUri;
            config.AuthenticationRegion = bucket.Region ?? UsualRegion;
            config.ForcePathStyle = bucket.UsesPathStyle;
        }
        else
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(bucket.Region);
        }

        if (!bucket.UsesPlatformCredentials)
        {
            return new AmazonS3Client(new BasicAWSCredentials(bucket.AccessKeyId, bucket.SecretAccessKey), config);
        }

        RegisterTokenService(RegionEndpoint.GetBySystemName(bucket.Region ?? UsualRegion));
        return new AmazonS3Client(config);
    }

    // A native binary cannot load it by reflection. Without explicit credentials it would look for them again, and deadlock.
    private static void RegisterTokenService(RegionEndpoint region) =>
        GlobalRuntimeDependencyRegistry.Instance.RegisterSecurityTokenServiceClient(
            _ => new AmazonSecurityTokenServiceClient(
                new AnonymousAWSCredentials(),
                new AmazonSecurityTokenServiceConfig
                {
                    RegionEndpoint = region,
                    HttpClientFactory = new Connections(endpoint: null, certificateFile: null),
                }
            )
        );

    private sealed class Connections(Uri? endpoint, string? certificateFile) : HttpClientFactory
    {
        /// <summary>A store's addresses change, and a new connection looks them up again.</summary>
        private static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(2);

        private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(5);

        private readonly X509ChainPolicy? _trust = TrustOf(certificateFile);

        public override HttpClient CreateHttpClient(IClientConfig clientConfig) =>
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
                    }
                )
            )
            {
                Timeout = Timeout.InfiniteTimeSpan,
            };

        // The SDK then keeps one for the life of its client.
        public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => true;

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
}
