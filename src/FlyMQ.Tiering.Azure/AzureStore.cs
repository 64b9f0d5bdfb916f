using System.Net;
using Azure;
using Azure.Core;
using Azure.Core.Pipeline;
using Azure.Storage;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;
using Azure.Storage.Sas;
using FlyMQ.Tiering.Http;

namespace FlyMQ.Tiering.Azure;

/// <summary>A container of Azure's Blob Storage. The SDK is loaded at the first call.</summary>
public sealed class AzureStore(BucketOptions bucket, TimeProvider time) : IObjectStore
{
    /// <summary>The first version of the API whose listings can begin at a name.</summary>
    private const BlobClientOptions.ServiceVersion Api = BlobClientOptions.ServiceVersion.V2026_02_06;

    private const int PageSize = 1000;

    /// <summary>The store reads the source of a copy with a signature. This leaves room for clocks that differ.</summary>
    private static readonly TimeSpan SignatureLifetime = TimeSpan.FromHours(1);

    private readonly StoreCalls _calls = new(bucket.Address, time, AzureFailures.CauseOf, AzureFailures.Explain);

    // A failure is not kept, because somebody may mend the file of certificates.
    private readonly Lazy<Client> _client = new(() => ClientFor(bucket), LazyThreadSafetyMode.PublicationOnly);

    public bool KeepsVersions { get; private set; }

    private BlobContainerClient Container => _client.Value.Container;

    public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        _calls.RunAsync("Writing", key, content.Length, ending => WriteAsync(key, content, ending), cancellation);

    public Task<int> GetAsync(string key, long position, Memory<byte> buffer, CancellationToken cancellation) =>
        _calls.RunAsync(
            "Reading",
            key,
            buffer.Length,
            ending => ReadAsync(key, position, buffer, ending),
            cancellation
        );

    public Task<ObjectPage> ListAsync(string prefix, string? after, CancellationToken cancellation) =>
        _calls.RunAsync("Listing", prefix, bytes: 0, ending => PageOfAsync(prefix, after, ending), cancellation);

    public Task CopyAsync(string sourceKey, string key, CancellationToken cancellation) =>
        _calls.RunAsync(
            "Copying",
            sourceKey,
            StoreCalls.LargestCopyBytes,
            ending => CopyAtOnceAsync(sourceKey, key, ending),
            cancellation
        );

    public async Task DeleteAsync(string key, CancellationToken cancellation)
    {
        try
        {
            // The SDK's DeleteIfExists would pass over a missing container too.
            await _calls
                .RunAsync(
                    "Deleting",
                    key,
                    bytes: 0,
                    ending => Blob(key).DeleteAsync(DeleteSnapshotsOption.IncludeSnapshots, cancellationToken: ending),
                    cancellation
                )
                .ConfigureAwait(false);
        }
        catch (ObjectStoreException error) when (error.Fault == ObjectFault.Missing)
        {
            // It is gone, as the caller wants.
        }
    }

    public void Dispose()
    {
        if (_client.IsValueCreated)
        {
            _client.Value.Http.Dispose();
        }
    }

    private static Client ClientFor(BucketOptions bucket)
    {
        var http = new StoreConnections(bucket.Endpoint, bucket.CertificateFile).NewClient(carriesObjects: true);
        var options = new BlobClientOptions(Api)
        {
            Transport = new HttpClientTransport(http),
            // Callers retry. This one is for a connection that the store has closed while it was idle.
            Retry =
            {
                MaxRetries = 1,
                Mode = RetryMode.Fixed,
                Delay = TimeSpan.Zero,
                NetworkTimeout = Timeout.InfiniteTimeSpan,
            },
            Diagnostics =
            {
                IsLoggingEnabled = false,
                IsDistributedTracingEnabled = false,
                IsTelemetryEnabled = false,
            },
        };
        var account = bucket.Endpoint?.AbsoluteUri.TrimEnd('/') ?? $"https://{bucket.Account}.blob.core.windows.net";
        var address = $"{account}/{bucket.Name}";
        return new Client(
            http,
            bucket.SasToken is { } token
                ? new(new Uri($"{address}?{token.TrimStart('?')}"), options)
                : new(new Uri(address), new StorageSharedKeyCredential(bucket.Account, bucket.AccountKey), options)
        );
    }

    private static StoredObject ObjectOf(BlobItem listed) =>
        listed is { Name: { } key, Properties: { ContentLength: { } bytes, LastModified: { } at } }
            ? new StoredObject(key, bytes, at.ToUniversalTime())
            : throw new InvalidDataException("A listed object lacks its key, size or time.");

    private BlockBlobClient Blob(string key) => Container.GetBlockBlobClient(key);

    private async Task<bool> WriteAsync(string key, ReadOnlyMemory<byte> content, CancellationToken ending)
    {
        using var stream = StoreConnections.StreamOf(content);
        var options = new BlobUploadOptions
        {
            TransferValidation = new() { ChecksumAlgorithm = StorageChecksumAlgorithm.MD5 },
        };
        var answer = await Blob(key).UploadAsync(stream, options, ending).ConfigureAwait(false);
        KeepsVersions = !string.IsNullOrEmpty(answer.Value.VersionId);
        return true;
    }

    private async Task<int> ReadAsync(string key, long position, Memory<byte> buffer, CancellationToken ending)
    {
        try
        {
            var options = new BlobDownloadOptions { Range = new HttpRange(position, buffer.Length) };
            using var answer = (await Blob(key).DownloadStreamingAsync(options, ending).ConfigureAwait(false)).Value;
            var count = ByteRanges.CountOf(
                answer.Details.ContentRange,
                answer.Details.ContentLength,
                position,
                buffer.Length
            );
            await answer.Content.ReadExactlyAsync(buffer[..count], ending).ConfigureAwait(false);
            return count;
        }
        catch (RequestFailedException end) when (end.Status == (int)HttpStatusCode.RequestedRangeNotSatisfiable)
        {
            return 0;
        }
    }

    private async Task<ObjectPage> PageOfAsync(string prefix, string? after, CancellationToken ending)
    {
        var options = new GetBlobsOptions
        {
            Prefix = prefix,
            StartFrom = string.CompareOrdinal(after, prefix) > 0 ? after : null,
            ResponseFormat = StorageResponseFormat.Xml,
        };
        var pages = Container.GetBlobsAsync(options, ending).AsPages(pageSizeHint: PageSize);
        // The listing begins with the last key itself. And the store may answer with an empty page, and have more.
        await foreach (var page in pages.ConfigureAwait(false))
        {
            var objects = page
                .Values.Select(ObjectOf)
                .Where(each => string.CompareOrdinal(each.Key, after) > 0)
                .ToList();
            if (objects.Count > 0)
            {
                return new ObjectPage(objects, HasMore: !string.IsNullOrEmpty(page.ContinuationToken));
            }
        }

        return new ObjectPage([], HasMore: false);
    }

    // Azure's usual copy goes on after its answer, and shows an empty object meanwhile, or for ever if it fails.
    private async Task<bool> CopyAtOnceAsync(string sourceKey, string key, CancellationToken ending)
    {
        var source = Blob(sourceKey);
        var address = source.CanGenerateSasUri
            ? source.GenerateSasUri(BlobSasPermissions.Read, time.GetUtcNow() + SignatureLifetime)
            : source.Uri;
        var copy = await Blob(key).SyncCopyFromUriAsync(address, cancellationToken: ending).ConfigureAwait(false);
        return copy.Value.CopyStatus == CopyStatus.Success
            ? true
            : throw new InvalidDataException($"The copy is not done: {copy.Value.CopyStatus}.");
    }

    private sealed record Client(HttpClient Http, BlobContainerClient Container);
}
