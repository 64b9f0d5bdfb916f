using System.Security.Cryptography;
using Amazon;
using Amazon.Runtime;
using Amazon.RuntimeDependencies;
using Amazon.S3;
using Amazon.SecurityToken;
using FlyMQ.Tiering.Http;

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
            // Several stores refuse the checksums that the SDK adds by default. S3Uploads adds its own.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
            // Callers retry. This one is for a connection that the store has closed while it was idle.
            MaxErrorRetry = 1,
            RetryMode = RequestRetryMode.Standard,
            IgnoreConfiguredEndpointUrls = true,
            // With the default, a range is sent in many small writes.
            BufferSize = BulkWrites.PieceBytes,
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
        private readonly StoreConnections _connections = new(endpoint, certificateFile);

        public override HttpClient CreateHttpClient(IClientConfig clientConfig) =>
            _connections.NewClient(carriesObjects: clientConfig is AmazonS3Config);

        // The SDK then keeps one for the life of its client.
        public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => true;
    }
}
