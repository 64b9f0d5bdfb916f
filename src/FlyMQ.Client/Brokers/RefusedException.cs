using FlyMQ.Protocol;

namespace FlyMQ.Client.Brokers;

/// <summary>
/// A failure that trying again does not mend. Failures that may pass are an <see cref="IOException"/> instead.
/// </summary>
public sealed class RefusedException(Refusal refusal, string message, Exception? cause = null)
    : Exception(message, cause)
{
    public Refusal Refusal => refusal;

    /// <summary>Throws for any error in an answer: this exception if it lasts, or else an <see cref="IOException"/>.</summary>
    /// <param name="action">What the client has tried, as it follows "Cannot".</param>
    /// <param name="detail">The broker's own message, if it has sent one.</param>
    public static void ThrowIfError(ErrorCode error, string action, string? detail = null)
    {
        if (error == ErrorCode.None)
        {
            return;
        }

        var message = $"Cannot {action}: {error.KafkaName()}. {detail}".TrimEnd();
        throw RefusalOf(error) is { } refusal ? new RefusedException(refusal, message) : new IOException(message);
    }

    private static Refusal? RefusalOf(ErrorCode error) =>
        error switch
        {
            ErrorCode.SaslAuthenticationFailed or ErrorCode.UnsupportedSaslMechanism or ErrorCode.IllegalSaslState =>
                Refusal.Authentication,
            ErrorCode.GroupAuthorizationFailed
            or ErrorCode.TopicAuthorizationFailed
            or ErrorCode.ClusterAuthorizationFailed => Refusal.Authorization,
            ErrorCode.UnsupportedVersion => Refusal.Unsupported,
            ErrorCode.InvalidRequest
            or ErrorCode.InvalidGroupId
            or ErrorCode.InvalidTopicException
            or ErrorCode.GroupIdNotFound
            or ErrorCode.InconsistentGroupProtocol
            or ErrorCode.GroupMaxSizeReached => Refusal.Request,
            _ => null,
        };
}

public enum Refusal
{
    /// <summary>The broker does not accept the client's login, or the client does not trust the broker.</summary>
    Authentication,
    Authorization,

    /// <summary>The broker lacks an API, or has it switched off.</summary>
    Unsupported,

    /// <summary>The broker does not accept what a request names.</summary>
    Request,
}
