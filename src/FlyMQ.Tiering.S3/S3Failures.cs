using System.Net;
using System.Security.Authentication;
using System.Security.Cryptography;
using Amazon.Runtime;

namespace FlyMQ.Tiering.S3;

/// <summary>Tells the failures of the SDK apart. Pure.</summary>
internal static class S3Failures
{
    public static string Explain(StoreCause cause, Exception error) => $"{Explain(cause)} ({DetailOf(error)})";

    public static StoreCause CauseOf(Exception error) =>
        error switch
        {
            AmazonServiceException { StatusCode: > 0 } answer => CauseOf(answer),
            // Only the innermost text tells the two apart.
            AuthenticationException when !error.GetBaseException().Message.Contains("cert", StringComparison.Ordinal) =>
                StoreCause.Handshake,
            AuthenticationException or CryptographicException => StoreCause.Certificate,
            // The SDK has found no credentials, or their source has refused.
            AmazonClientException => StoreCause.Key,
            InvalidDataException => StoreCause.Store,
            { InnerException: { } inner } => CauseOf(inner),
            _ => StoreCause.Address,
        };

    // The codes are those of S3's "Error responses", which the other stores follow.
    private static StoreCause CauseOf(AmazonServiceException answer) =>
        (answer.ErrorCode, answer.StatusCode) switch
        {
            ("NoSuchKey", _) => StoreCause.MissingObject,
            ("NoSuchBucket" or "InvalidBucketName", _) => StoreCause.Bucket,
            ("InvalidAccessKeyId" or "ExpiredToken" or "InvalidToken", _) => StoreCause.Key,
            ("SignatureDoesNotMatch", _) => StoreCause.Secret,
            ("RequestTimeTooSkewed", _) => StoreCause.Clock,
            ("AuthorizationHeaderMalformed" or "PermanentRedirect" or "IllegalLocationConstraintException", _) =>
                StoreCause.Region,
            (_, HttpStatusCode.MovedPermanently) => StoreCause.Region,
            (_, HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized) => StoreCause.Right,
            // A web server or a proxy says so too. That must not pass for a missing object.
            (_, HttpStatusCode.NotFound) => StoreCause.Address,
            _ => StoreCause.Store,
        };

    private static string Explain(StoreCause cause) =>
        cause switch
        {
            StoreCause.Address => "no S3 store answers at this address",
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

    private static string DetailOf(Exception error) =>
        StoreCalls.Quote(
            error is AmazonServiceException { StatusCode: > 0 } answer
                ? $"{(int)answer.StatusCode} {answer.ErrorCode}: {answer.Message}"
                : error.GetBaseException().Message
        );
}
