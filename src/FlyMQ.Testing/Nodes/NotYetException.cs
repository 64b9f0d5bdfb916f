using FlyMQ.Protocol;

namespace FlyMQ.Testing.Nodes;

/// <summary>A step cannot be done now, and may succeed later. <see cref="Wait"/> tries it again.</summary>
internal sealed class NotYetException(string reason) : Exception(reason)
{
    /// <exception cref="NotYetException">A client would try again.</exception>
    /// <exception cref="InvalidOperationException">Any other error.</exception>
    public static void ThrowIf(ErrorCode error, string subject)
    {
        if (error != ErrorCode.None)
        {
            var reason = $"{subject} answers {error.KafkaName()}.";
            throw error.IsRetriable() ? new NotYetException(reason) : new InvalidOperationException(reason);
        }
    }
}
