using Azure;
using FlyMQ.Tiering.Http;

namespace FlyMQ.Tiering.Azure;

/// <summary>Tells the failures of Azure's SDK apart. Pure.</summary>
internal static class AzureFailures
{
    public static StoreCause CauseOf(Exception error) =>
        LastAttemptOf(error) switch
        {
            RequestFailedException { Status: > 0 } answer => CauseOf(answer),
            var other => StoreConnections.CauseOrNull(other) ?? CauseOf(other.InnerException!),
        };

    // Further lines of the SDK's text have the answer's headers.
    public static string Explain(StoreCause cause, Exception error)
    {
        var detail = LastAttemptOf(error) is RequestFailedException { Status: > 0 } answer
            ? $"{answer.Status} {answer.ErrorCode}: {answer.Message.Split('\n')[0]}"
            : LastAttemptOf(error).GetBaseException().Message;
        return $"{StoreConnections.Explain(cause, "Azure")} ({StoreCalls.Quote(detail)})";
    }

    private static Exception LastAttemptOf(Exception error) =>
        error is AggregateException { InnerExceptions: [.., var last] } ? last : error;

    private static StoreCause CauseOf(RequestFailedException answer) =>
        (answer.ErrorCode, answer.Status) switch
        {
            ("BlobNotFound" or "CannotVerifyCopySource", 404) => StoreCause.MissingObject,
            ("ContainerNotFound" or "ContainerBeingDeleted" or "InvalidResourceName", _) => StoreCause.Bucket,
            ("AuthenticationFailed", _) when answer.Message.Contains("date header", StringComparison.Ordinal) =>
                StoreCause.Clock,
            ("AuthenticationFailed" or "KeyBasedAuthenticationNotPermitted", _) or (_, 401) => StoreCause.Key,
            ("BlobImmutableDueToPolicy" or "BlobImmutableDueToLegalHold", _) or (_, 403) => StoreCause.Right,
            // A web server or a proxy says so too. That must not pass for a missing object.
            (_, 404) => StoreCause.Address,
            _ => StoreCause.Store,
        };
}
