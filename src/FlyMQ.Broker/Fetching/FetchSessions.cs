using FlyMQ.Broker.Limits;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Broker.Fetching;

/// <summary>
/// The fetch sessions of this node (KIP-227). If there are too many sessions, or too many partitions in them, a new session replaces the one that has been unused for
/// longest, but only after two minutes without use. Otherwise the client works without a session. Safe to call from any thread.
/// </summary>
public sealed class FetchSessions(int maxSessions, TimeProvider time, Random ids)
{
    private const int FinalEpoch = -1, InitialEpoch = 0;

    /// <summary>About as many partitions as a fetch without a turn can name. A fetch of a few bytes reads all that its session has.</summary>
    internal const int SmallSession = 1024;

    private static readonly TimeSpan EvictableAfter = TimeSpan.FromMinutes(2);

    private readonly Lock _lock = new();
    private readonly Dictionary<int, FetchSession> _sessions = [];

    /// <summary>
    /// The most partitions that all sessions remember together, some hundred bytes each. Sessions outlive their connections, and a client may name partitions that do not
    /// exist. A partition with an impossibly long name counts as several.
    /// </summary>
    public int MaxPartitions { get; init; } = WorkLimits.Plenty.SessionPartitions;

    public int Count
    {
        get
        {
            lock (_lock)
            {
                return _sessions.Count;
            }
        }
    }

    /// <summary>Finds or begins the session of a request, and the partitions to read for it.</summary>
    public FetchContext Enter(FetchRequest request, bool usesTopicIds)
    {
        if (request.SessionEpoch is InitialEpoch or FinalEpoch)
        {
            return Begin(request, usesTopicIds);
        }

        FetchSession? session;
        lock (_lock)
        {
            _sessions.TryGetValue(request.SessionId, out session);
        }

        if (session is null)
        {
            return FetchContext.Failed(ErrorCode.FetchSessionIdNotFound);
        }

        if (request.Topics.Sum(static t => t.Partitions.Count) + request.ForgottenTopicsData.Sum(static t => t.Partitions.Count) > MaxPartitions)
        {
            // The update would hold the session's lock for long, and another connection may wait for it on the thread of the sockets.
            End(session.Id);
            return FetchContext.Failed(ErrorCode.FetchSessionIdNotFound);
        }

        FetchContext context;
        bool grew;
        lock (session.Lock)
        {
            if (session.HasEnded)
            {
                return FetchContext.Failed(ErrorCode.FetchSessionIdNotFound);
            }

            if (session.UsesTopicIds != usesTopicIds)
            {
                return FetchContext.Failed(ErrorCode.FetchSessionTopicIdError);
            }

            if (session.Epoch != request.SessionEpoch)
            {
                return FetchContext.Failed(ErrorCode.InvalidFetchSessionEpoch);
            }

            session.Advance();
            session.LastUsed = time.GetTimestamp();
            var before = session.Weight;
            session.Update(request);
            grew = session.Weight > before;
            context = new FetchContext(ErrorCode.None, session, IsIncremental: true, []) { IsLargeSession = true };
            context = session.Weight > SmallSession ? context : context.WithSessionPartitions();
        }

        if (context is { IsLargeSession: false, Partitions.Count: 0 })
        {
            // As in Kafka, a session ends with its last partition.
            End(session.Id);
            return context with { Session = null };
        }

        if (grew && AreTooLarge())
        {
            // With this error the client sends a full fetch, which may get a new session.
            End(session.Id);
            return FetchContext.Failed(ErrorCode.FetchSessionIdNotFound);
        }

        return context;
    }

    private FetchContext Begin(FetchRequest request, bool usesTopicIds)
    {
        var all = Named(request);
        var wanted = all.Sum(p => (long)p.Key.Weight);
        // Every fetch needs the lock, so the session is filled before it is taken.
        var session = request.SessionEpoch == InitialEpoch && wanted <= MaxPartitions ? new FetchSession(usesTopicIds) { LastUsed = time.GetTimestamp() } : null;
        session?.Update(request);
        End(request.SessionId);
        if (session is not null && !TryAdd(session))
        {
            session = null;
        }

        return new FetchContext(ErrorCode.None, session, IsIncremental: false, all);
    }

    /// <summary>The answer to a client that was too fast (KIP-219). It tells nothing of the partitions. As in Kafka, a client without a session gets none from it.</summary>
    public FetchResponse AnswerWithoutRecords(in FetchContext fetch)
    {
        if (fetch is { Session: { } begun, IsIncremental: false })
        {
            End(begun.Id);
        }

        return new FetchResponse { SessionId = fetch is { Session: { } session, IsIncremental: true } ? session.Id : 0 };
    }

    /// <summary>The partitions of a request, each once. The last entry of a partition counts, as in Kafka.</summary>
    private static List<(FetchKey Key, FetchRequest.FetchPartition Request)> Named(FetchRequest request)
    {
        // Otherwise a partition that the request names a million times would be read and watched a million times.
        var named = new OrderedDictionary<FetchKey, FetchRequest.FetchPartition>();
        foreach (var topic in request.Topics)
        {
            foreach (var partition in topic.Partitions)
            {
                named[new FetchKey(topic.TopicId, topic.Topic, partition.Partition)] = partition;
            }
        }

        return [.. named.Select(n => (n.Key, n.Value))];
    }

    private void End(int id)
    {
        FetchSession? session;
        lock (_lock)
        {
            _sessions.Remove(id, out session);
        }

        // Outside of the lock that every fetch needs: a large request may hold the session's.
        session?.End();
    }

    private bool AreTooLarge()
    {
        lock (_lock)
        {
            return TotalWeight > MaxPartitions;
        }
    }

    private long TotalWeight => _sessions.Values.Sum(s => (long)s.Weight);

    private bool TryAdd(FetchSession session)
    {
        while (true)
        {
            FetchSession? oldest;
            lock (_lock)
            {
                if (_sessions.Count < maxSessions && TotalWeight + session.Weight <= MaxPartitions)
                {
                    session.Id = NewId();
                    _sessions.Add(session.Id, session);
                    return true;
                }

                oldest = _sessions.Values.MinBy(s => s.LastUsed);
            }

            if (oldest is null || time.GetElapsedTime(oldest.LastUsed) < EvictableAfter)
            {
                return false;
            }

            End(oldest.Id);
        }
    }

    private int NewId()
    {
        while (true)
        {
            var id = ids.Next(1, int.MaxValue);
            if (!_sessions.ContainsKey(id))
            {
                return id;
            }
        }
    }
}

/// <param name="Session">Null when the client has no session.</param>
/// <param name="IsIncremental">The answer has only partitions that have changed.</param>
/// <param name="Partitions">In the order in which to serve them.</param>
public readonly record struct FetchContext(
    ErrorCode Error, FetchSession? Session, bool IsIncremental, IReadOnlyList<(FetchKey Key, FetchRequest.FetchPartition Request)> Partitions)
{
    /// <summary>The session is large, and <see cref="Partitions"/> is empty until the fetch has its turn.</summary>
    public bool IsLargeSession { get; init; }

    public static FetchContext Failed(ErrorCode error) => new(error, null, IsIncremental: false, []);

    /// <summary>The same with the partitions that the session has now.</summary>
    public FetchContext WithSessionPartitions()
    {
        lock (Session!.Lock)
        {
            return this with { IsLargeSession = false, Partitions = [.. Session.Partitions.Select(p => (p.Key, p.Request))] };
        }
    }
}
