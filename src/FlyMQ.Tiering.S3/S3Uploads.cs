using System.Buffers.Binary;
using System.Net;
using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;
using FlyMQ.Records;
using FlyMQ.Tiering.Http;

namespace FlyMQ.Tiering.S3;

/// <summary>
/// Writes objects with a checksum that the store checks. That is CRC-32C, which costs next to nothing. A store that
/// refuses or ignores it gets MD5 from then on, which all of them know. Any thread.
/// </summary>
internal sealed class S3Uploads(BucketOptions bucket)
{
    private volatile bool _knowsCrc;
    private volatile bool _needsMd5;

    public async Task<PutObjectResponse> PutAsync(
        AmazonS3Client client,
        string key,
        ReadOnlyMemory<byte> content,
        CancellationToken ending
    )
    {
        if (!_needsMd5)
        {
            try
            {
                var crc = Crc32COf(content.Span);
                var checkedAnswer = await SendAsync(request => request.ChecksumCRC32C = crc).ConfigureAwait(false);
                // A store that has checked the sum repeats it.
                if (checkedAnswer.ChecksumCRC32C == crc)
                {
                    _knowsCrc = true;
                    return checkedAnswer;
                }
            }
            catch (AmazonS3Exception error) when (!_knowsCrc && MayRefuseCrc(error))
            {
                // The same object with MD5 tells whether the checksum was the reason.
            }
        }

        var md5 = Md5Of(content.Span);
        var answer = await SendAsync(request => request.MD5Digest = md5).ConfigureAwait(false);
        _needsMd5 = true;
        return answer;

        async Task<PutObjectResponse> SendAsync(Action<PutObjectRequest> addChecksum)
        {
            using var stream = StoreConnections.StreamOf(content);
            var request = new PutObjectRequest
            {
                BucketName = bucket.Name,
                Key = key,
                InputStream = stream,
                ContentType = "application/octet-stream",
                UseChunkEncoding = false,
                // TLS guards the bytes against other people. Without it, the store checks their signature.
                DisablePayloadSigning = bucket.Endpoint is not { Scheme: "http" },
            };
            addChecksum(request);
            return await client.PutObjectAsync(request, ending).ConfigureAwait(false);
        }
    }

    private static bool MayRefuseCrc(AmazonS3Exception error) =>
        error.StatusCode is HttpStatusCode.BadRequest or HttpStatusCode.NotImplemented
        && error.ErrorCode is not ("BadDigest" or "XAmzContentChecksumMismatch" or "InvalidDigest" or "RequestTimeout");

    private static string Crc32COf(ReadOnlySpan<byte> content)
    {
        Span<byte> sum = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(sum, Crc32C.Compute(content));
        return Convert.ToBase64String(sum);
    }

#pragma warning disable CA5351 // The protocol asks for MD5, and it only guards against accidents.
    private static string Md5Of(ReadOnlySpan<byte> content) => Convert.ToBase64String(MD5.HashData(content));
#pragma warning restore CA5351
}
