using System.Diagnostics.CodeAnalysis;
using FlyMQ.Client.Brokers;

namespace FlyMQ.Queues.Consuming;

/// <summary>Runs the loops of one consumer, and ends them: when it is disposed, or when one of them fails for good.</summary>
/// <param name="grace">How long the loops have to sign off.</param>
[SuppressMessage("Design", "CA1001", Justification = "Readers use the tokens after the end. The only timer fires.")]
internal sealed class Lifetime(TimeSpan grace)
{
    private readonly CancellationTokenSource _stopping = new(),
        _aborted = new();
    private QueueException? _failure;
    private int _stops;

    /// <summary>Ends waits, and work that nobody needs any more.</summary>
    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Also ends the requests that sign off.</summary>
    public CancellationToken Aborted => _aborted.Token;

    /// <summary>The first failure for good. It is set before <see cref="Stopping"/> is cancelled.</summary>
    public QueueException? Failure => Volatile.Read(ref _failure);

    /// <summary>The last failure after which a loop has tried again.</summary>
    public IOException? LastSetback { get; set; }

    /// <summary>Starts a loop on the thread pool. The task never fails.</summary>
    public Task Start(Func<Task> loop) =>
        Task.Run(async () =>
        {
            try
            {
                await loop().ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (Stopping.IsCancellationRequested)
            {
                // That is how a loop ends.
            }
            catch (Exception e)
            {
                Interlocked.CompareExchange(ref _failure, Explain(e), null);
                Stop();
            }
        });

    public void Stop()
    {
        if (Interlocked.Increment(ref _stops) == 1)
        {
            _aborted.CancelAfter(grace);
        }

        _stopping.Cancel();
    }

    /// <summary>Stops without signing off.</summary>
    public void Abort()
    {
        Stop();
        _aborted.Cancel();
    }

    private static QueueException Explain(Exception e)
    {
        var (error, advice) = (e as RefusedException)?.Refusal switch
        {
            Refusal.Authentication => (QueueError.AuthenticationFailed, ""),
            Refusal.Authorization => (QueueError.AccessDenied, " A consumer needs Read on its group and its topics."),
            Refusal.Unsupported => (
                QueueError.NotSupported,
                " The cluster has no share groups: it is too old, or they are switched off (share.version)."
            ),
            Refusal.Request => (QueueError.Refused, ""),
            _ => (QueueError.Unexpected, ""),
        };
        return new QueueException(error, e.Message + advice, e);
    }
}
