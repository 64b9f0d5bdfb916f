using System.Net;
using System.Security.Authentication;
using System.Security.Cryptography;
using Amazon.Runtime;

namespace FlyMQ.Tiering.S3;

/// <summary>What an operator has to look at after a failure.</summary>
internal enum S3Cause
{
    Address,
    Handshake,
    Certificate,
    Region,
    Bucket,
    Key,
    Secret,
    Right,
    Clock,

    /// <summary>The store is busy or broken, or does not behave like S3.</summary>
    Store,
    MissingObject,
}

/// <summary>Tells the failures of the SDK apart. Pure.</summary>
internal static class S3Failures
{
    private const int LongestQuote = 200;

    /// <param name="call">Such as "Reading s3://bucket/key".</param>
    public static ObjectStoreException Of(Exception error, string call)
    {
        var cause = CauseOf(error);
        var fault = cause switch
        {
            S3Cause.MissingObject => ObjectFault.Missing,
            S3Cause.Address or S3Cause.Store => ObjectFault.Unreachable,
            _ => ObjectFault.Refused,
        };
        return new ObjectStoreException(fault, $"{call} failed: {Explain(cause)} ({DetailOf(error)})", error);
    }

    public static S3Cause CauseOf(Exception error) =>
        error switch
        {
            AmazonServiceException { StatusCode: > 0 } answer => CauseOf(answer),
            // Only the innermost text tells the two apart.
            AuthenticationException when !error.GetBaseException().Message.Contains("cert", StringComparison.Ordinal) =>
                S3Cause.Handshake,
            AuthenticationException or CryptographicException => S3Cause.Certificate,
            // The SDK has found no credentials, or their source has refused.
            AmazonClientException => S3Cause.Key,
            InvalidDataException => S3Cause.Store,
            { InnerException: { } inner } => CauseOf(inner),
            _ => S3Cause.Address,
        };

    // The codes are those of S3's "Error responses", which the other stores follow.
    private static S3Cause CauseOf(AmazonServiceException answer) =>
        (answer.ErrorCode, answer.StatusCode) switch
        {
            ("NoSuchKey", _) => S3Cause.MissingObject,
            ("NoSuchBucket" or "InvalidBucketName", _) => S3Cause.Bucket,
            ("InvalidAccessKeyId" or "ExpiredToken" or "InvalidToken", _) => S3Cause.Key,
            ("SignatureDoesNotMatch", _) => S3Cause.Secret,
            ("RequestTimeTooSkewed", _) => S3Cause.Clock,
            ("AuthorizationHeaderMalformed" or "PermanentRedirect" or "IllegalLocationConstraintException", _) =>
                S3Cause.Region,
            (_, HttpStatusCode.MovedPermanently) => S3Cause.Region,
            (_, HttpStatusCode.Forbidden or HttpStatusCode.Unauthorized) => S3Cause.Right,
            // A web server or a proxy says so too. That must not pass for a missing object.
            (_, HttpStatusCode.NotFound) => S3Cause.Address,
            _ => S3Cause.Store,
        };

    private static string Explain(S3Cause cause) =>
        cause switch
        {
            S3Cause.Address => "no S3 store answers at this address",
            S3Cause.Handshake => "the TLS handshake has failed; a store without TLS needs http://",
            S3Cause.Certificate => "the store's certificate is not trusted",
            S3Cause.Region => "the bucket is in another region",
            S3Cause.Bucket => "there is no such bucket",
            S3Cause.Key => "the store does not accept the credentials",
            S3Cause.Secret => "the store does not accept the key's secret",
            S3Cause.Right => "the credentials lack the right",
            S3Cause.Clock => "the clocks of this machine and of the store differ",
            S3Cause.MissingObject => "there is no such object",
            _ => "the store has failed",
        };

    // A store's words reach logs and terminals, so they stay one short line.
    private static string DetailOf(Exception error)
    {
        var text = error is AmazonServiceException { StatusCode: > 0 } answer
            ? $"{(int)answer.StatusCode} {answer.ErrorCode}: {answer.Message}"
            : error.GetBaseException().Message;
        return string.Concat(text.Take(LongestQuote).Select(letter => char.IsControl(letter) ? ' ' : letter));
    }
}
