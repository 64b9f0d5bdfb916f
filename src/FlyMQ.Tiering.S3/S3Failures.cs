using System.Net;
using Amazon.Runtime;
using FlyMQ.Tiering.Http;

namespace FlyMQ.Tiering.S3;

/// <summary>Tells the failures of the SDK apart. Pure.</summary>
internal static class S3Failures
{
    public static string Explain(StoreCause cause, Exception error) =>
        $"{StoreConnections.Explain(cause, "S3")} ({DetailOf(error)})";

    public static StoreCause CauseOf(Exception error) =>
        error switch
        {
            AmazonServiceException { StatusCode: > 0 } answer => CauseOf(answer),
            // The SDK has found no credentials, or their source has refused.
            AmazonClientException => StoreCause.Key,
            _ => StoreConnections.CauseOrNull(error) ?? CauseOf(error.InnerException!),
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

    private static string DetailOf(Exception error) =>
        StoreCalls.Quote(
            error is AmazonServiceException { StatusCode: > 0 } answer
                ? $"{(int)answer.StatusCode} {answer.ErrorCode}: {answer.Message}"
                : error.GetBaseException().Message
        );
}
