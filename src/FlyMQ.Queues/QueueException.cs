namespace FlyMQ.Queues;

/// <summary>A failure that has ended a <see cref="QueueConsumer"/>, or kept it from starting.</summary>
public sealed class QueueException : Exception
{
    internal QueueException(QueueError error, string message, Exception? cause)
        : base(message, cause) => Error = error;

    /// <summary>The kind of failure. The message has the details.</summary>
    public QueueError Error { get; }
}

/// <summary>The kinds of <see cref="QueueException"/>.</summary>
public enum QueueError
{
    /// <summary>None of the others. The inner exception says more.</summary>
    Unexpected = 0,

    /// <summary>The consumer could not join its group within <see cref="QueueOptions.Timeout"/>.</summary>
    Unreachable = 1,

    /// <summary>The broker refuses the login, or its certificate is not trusted.</summary>
    AuthenticationFailed = 2,

    /// <summary>The user lacks the right to read the group or a topic.</summary>
    AccessDenied = 3,

    /// <summary>The broker has no share groups, or they are switched off.</summary>
    NotSupported = 4,

    /// <summary>The broker refuses the group or a topic: a name is invalid, or the group is full or of another kind.</summary>
    Refused = 5,
}
