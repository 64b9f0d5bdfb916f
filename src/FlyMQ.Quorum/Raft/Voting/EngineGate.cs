namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// The engine holds one lock across its flushes. This tells when a request is stuck there. Later ones are refused
/// then, so that their senders need not wait, and they do not pile up. Safe to call from any thread.
/// </summary>
internal sealed class EngineGate(VoterParts parts)
{
    /// <summary>Also tells a leader that its follower lives.</summary>
    public const string Refusal = "it waits for its disk";

    private readonly Lock _lock = new();
    private int _requests;
    private long _movedAt;

    public bool IsStuck
    {
        get
        {
            lock (_lock)
            {
                return _requests > 0
                    && parts.Time.GetElapsedTime(_movedAt).TotalMilliseconds >= parts.Options.RequestTimeoutMs;
            }
        }
    }

    public async ValueTask<RaftAnswer> PassAsync(Func<ValueTask<RaftAnswer>> handle)
    {
        lock (_lock)
        {
            _movedAt = _requests++ == 0 ? parts.Time.GetTimestamp() : _movedAt;
        }

        try
        {
            return await handle().ConfigureAwait(false);
        }
        finally
        {
            lock (_lock)
            {
                (_requests, _movedAt) = (_requests - 1, parts.Time.GetTimestamp());
            }
        }
    }
}
