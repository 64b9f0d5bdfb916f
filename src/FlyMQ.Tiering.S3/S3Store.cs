using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using FlyMQ.Tiering.Http;

namespace FlyMQ.Tiering.S3;

/// <summary>A bucket of AWS or of another store with S3's API. The SDK is loaded at the first call.</summary>
public sealed class S3Store(BucketOptions bucket, TimeProvider time) : IObjectStore
{
    private readonly StoreCalls _calls = new(bucket.Address, time, S3Failures.CauseOf, S3Failures.Explain);
    private readonly S3Uploads _uploads = new(bucket);

    // A failure is not kept, because somebody may mend the file of certificates.
    private readonly Lazy<AmazonS3Client> _client = new(
        () => S3Clients.For(bucket),
        LazyThreadSafetyMode.PublicationOnly
    );

    public bool KeepsVersions { get; private set; }

    public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        CallAsync(
            "Writing",
            key,
            content.Length,
            async (client, ending) =>
                RequireS3(await _uploads.PutAsync(client, key, content, ending).ConfigureAwait(false), r => r.ETag),
            cancellation
        );

    public Task<int> GetAsync(string key, long position, Memory<byte> buffer, CancellationToken cancellation) =>
        CallAsync(
            "Reading",
            key,
            buffer.Length,
            async (client, ending) =>
            {
                try
                {
                    return await ReadAsync(client, key, position, buffer, ending).ConfigureAwait(false);
                }
                catch (AmazonS3Exception end) when (end.StatusCode == HttpStatusCode.RequestedRangeNotSatisfiable)
                {
                    return 0;
                }
            },
            cancellation
        );

    public Task<ObjectPage> ListAsync(string prefix, string? after, CancellationToken cancellation) =>
        CallAsync(
            "Listing",
            prefix,
            bytes: 0,
            async (client, ending) =>
            {
                var request = new ListObjectsV2Request
                {
                    BucketName = bucket.Name,
                    Prefix = prefix,
                    StartAfter = after,
                };
                ListObjectsV2Response page;
                // A store may answer with an empty page, and have more.
                do
                {
                    page = RequireS3(await client.ListObjectsV2Async(request, ending).ConfigureAwait(false), r =>
                        r.Name
                    );
                    request.ContinuationToken = page.NextContinuationToken;
                } while (page is { IsTruncated: true, S3Objects: null or [] });

                return new ObjectPage(page.S3Objects?.ConvertAll(ObjectOf) ?? [], page.IsTruncated == true);
            },
            cancellation
        );

    public Task CopyAsync(string sourceKey, string key, CancellationToken cancellation) =>
        CallAsync(
            "Copying",
            sourceKey,
            StoreCalls.LargestCopyBytes,
            async (client, ending) =>
                RequireS3(
                    await client
                        .CopyObjectAsync(bucket.Name, sourceKey, bucket.Name, key, ending)
                        .ConfigureAwait(false),
                    r => r.ETag
                ),
            cancellation
        );

    public async Task DeleteAsync(string key, CancellationToken cancellation)
    {
        try
        {
            var answer = await CallAsync(
                    "Deleting",
                    key,
                    bytes: 0,
                    (client, ending) => client.DeleteObjectAsync(bucket.Name, key, ending),
                    cancellation
                )
                .ConfigureAwait(false);
            // Garage gives each write a version, and keeps none. Suspended versioning answers with the id "null".
            KeepsVersions = answer is { DeleteMarker: "true", VersionId: not (null or "" or "null") };
        }
        catch (ObjectStoreException error) when (error.Fault == ObjectFault.Missing)
        {
            // S3 answers that with success, and some other stores do not.
        }
    }

    public void Dispose()
    {
        if (_client.IsValueCreated)
        {
            _client.Value.Dispose();
        }
    }

    // A server that answers everything with 200 must not pass for a store that has the object.
    private static T RequireS3<T>(T answer, Func<T, string?> mark) =>
        string.IsNullOrEmpty(mark(answer)) ? throw new InvalidDataException("The answer is not that of S3.") : answer;

    private static StoredObject ObjectOf(S3Object listed) =>
        listed is { Key: { } key, Size: { } bytes, LastModified: { } at }
            ? new StoredObject(key, bytes, at.ToUniversalTime())
            : throw new InvalidDataException("A listed object lacks its key, size or time.");

    private async Task<int> ReadAsync(
        AmazonS3Client client,
        string key,
        long position,
        Memory<byte> buffer,
        CancellationToken ending
    )
    {
        var request = new GetObjectRequest
        {
            BucketName = bucket.Name,
            Key = key,
            ByteRange = new ByteRange(position, position + buffer.Length - 1),
        };
        using var answer = await client.GetObjectAsync(request, ending).ConfigureAwait(false);
        var count = ByteRanges.CountOf(answer.ContentRange, answer.ContentLength, position, buffer.Length);
        await answer.ResponseStream.ReadExactlyAsync(buffer[..count], ending).ConfigureAwait(false);
        return count;
    }

    private Task<T> CallAsync<T>(
        string verb,
        string key,
        int bytes,
        Func<AmazonS3Client, CancellationToken, Task<T>> call,
        CancellationToken cancellation
    ) => _calls.RunAsync(verb, key, bytes, ending => call(_client.Value, ending), cancellation);
}
