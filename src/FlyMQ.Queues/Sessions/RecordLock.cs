using System.Diagnostics.CodeAnalysis;
using FlyMQ.Records;

namespace FlyMQ.Queues.Sessions;

/// <summary>The values of KIP-932 and KIP-1222.</summary>
internal enum AcknowledgeType : sbyte
{
    /// <summary>The offset has no record.</summary>
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,
    Renew = 4,
}

/// <summary>The lock on one job, or on a range of offsets that are no jobs. <see cref="HeldLocks"/> owns its state.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The token's source has no timer and no wait handle.")]
internal sealed class RecordLock(TopicIdPartition partition, long first, long last)
{
    private CancellationTokenSource? _lost;
    private TaskCompletionSource<bool>? _confirmed;
    private bool _isLost;

    public TopicIdPartition Partition => partition;

    public long First => first;

    public long Last => last;

    /// <summary>Null until the job is answered.</summary>
    public AcknowledgeType? Answer { get; set; }

    /// <summary>Whether the answer is confirmed, or the lock is lost.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>The latest time at which the broker's lock runs out.</summary>
    public long ExpiresMs { get; set; }

    /// <summary><see cref="long.MaxValue"/> while a renewal is under way, and if there is to be none.</summary>
    public long RenewsMs { get; set; }

    /// <summary>The time from which the lock is not renewed.</summary>
    public long RenewsUntilMs { get; set; }

    /// <summary>The most locks of its partition that may be in a request with it.</summary>
    public int BatchLimit { get; set; } = int.MaxValue;

    public CancellationToken Lost => _isLost ? new CancellationToken(canceled: true) : (_lost ??= new()).Token;

    /// <summary>Tells whether the broker has confirmed the answer.</summary>
    public Task<bool> Confirmed =>
        HasEnded
            ? Task.FromResult(!_isLost)
            : (_confirmed ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    /// <summary>Runs none of the user's code on this thread.</summary>
    public void End(bool isConfirmed)
    {
        (HasEnded, _isLost) = (true, !isConfirmed);
        if (_isLost)
        {
            _ = _lost?.CancelAsync();
        }

        _confirmed?.SetResult(isConfirmed);
    }
}
