using System.Net;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Leaders;

namespace FlyMQ.ShareGroups.Sessions;

/// <summary>
/// The share sessions of this node (KIP-932): one for each member that fetches here. A session ends with the epoch −1,
/// or with its connection. Safe to use from any thread: one lock guards all sessions.
/// </summary>
/// <remarks>At a limit, the address that holds the most gives way to one that holds less.</remarks>
/// <param name="maxPartitions">Of all sessions together.</param>
public sealed class ShareSessions(LedShares shares, int maxSessions, int maxPartitions)
{
    public const int FirstEpoch = 0,
        LastEpoch = -1;

    private readonly Lock _gate = new();
    private readonly Dictionary<(string Group, string Member), ShareSession> _sessions = [];
    private readonly Dictionary<ClientInfo, HashSet<ShareSession>> _ofClient = [];
    private int _partitions,
        _lastHolder;

    /// <summary>Finds a request's session, or begins one, and changes its partitions. After an error nothing has changed.</summary>
    /// <param name="session">Null after an error. With the last epoch the caller has to <see cref="Close"/> it.</param>
    public ErrorCode Enter(
        (string Group, string Member) names,
        int epoch,
        IReadOnlyCollection<TopicIdPartition> added,
        IEnumerable<TopicIdPartition> forgotten,
        ClientInfo client,
        out ShareSession? session
    )
    {
        while (true)
        {
            ShareSession? displaced;
            lock (_gate)
            {
                var known = _sessions.GetValueOrDefault(names);
                var growth = epoch switch
                {
                    FirstEpoch => added.Count - (known?.Partitions.Count ?? 0),
                    LastEpoch => 0,
                    _ => added.Count(id => known?.Partitions.ContainsKey(id) != true),
                };
                var lacksPartitions = _partitions + growth > maxPartitions;
                var error =
                    known is null && epoch != FirstEpoch ? ErrorCode.ShareSessionNotFound
                    : epoch is not (FirstEpoch or LastEpoch) && epoch != known!.NextEpoch
                        ? ErrorCode.InvalidShareSessionEpoch
                    : (known is null && _sessions.Count >= maxSessions) || lacksPartitions
                        ? ErrorCode.ShareSessionLimitReached
                    : ErrorCode.None;
                session =
                    error != ErrorCode.None
                        ? null
                        : known ?? (_sessions[names] = new ShareSession(names, unchecked(++_lastHolder)));
                if (session is not null && epoch != LastEpoch)
                {
                    _partitions -= session.Partitions.Count;
                    session.Change(epoch, added, forgotten);
                    _partitions += session.Partitions.Count;
                    MoveTo(session, client);
                }

                displaced =
                    error != ErrorCode.ShareSessionLimitReached ? null
                    : lacksPartitions ? DisplacedBy(client.Network, growth, static one => one.Partitions.Count)
                    : DisplacedBy(client.Network, wanted: 1, static _ => 1);
                if (displaced is null)
                {
                    return error;
                }
            }

            Close(displaced);
        }
    }

    /// <summary>A session's partitions. Each call begins with another one, so that all get their turn.</summary>
    public SessionPartition[] PartitionsOf(ShareSession session)
    {
        lock (_gate)
        {
            SessionPartition[] all = [.. session.Partitions.Values];
            var first = all.Length == 0 ? 0 : session.Turn = (session.Turn + 1) % all.Length;
            return [.. all.AsSpan(first), .. all.AsSpan(0, first)];
        }
    }

    /// <summary>A group's sessions, by their numbers in windows.</summary>
    public Dictionary<int, ShareSession> Of(string group)
    {
        lock (_gate)
        {
            return _sessions.Values.Where(session => session.Group == group).ToDictionary(session => session.Holder);
        }
    }

    /// <summary>Ends a session, and releases the records that it holds.</summary>
    public void Close(ShareSession session)
    {
        lock (_gate)
        {
            if (session.IsClosed)
            {
                return;
            }

            session.IsClosed = true;
            _sessions.Remove(session.Names);
            _partitions -= session.Partitions.Count;
            _ofClient.GetValueOrDefault(session.Client!)?.Remove(session);
        }

        foreach (var id in session.Partitions.Keys)
        {
            var share = shares.Find(new ShareKey(session.Group, id));
            share?.Change(window => window.ReleaseAll(session.Holder, share.Now()));
        }
    }

    /// <summary>The largest session of the address that holds the most, if that is more than the asking one would have.</summary>
    private ShareSession? DisplacedBy(IPAddress asking, int wanted, Func<ShareSession, int> sizeOf)
    {
        var ofAddress = _sessions.Values.ToLookup(session => session.Client!.Network);
        var largest = ofAddress.MaxBy(sessions => sessions.Sum(sizeOf));
        return largest?.Sum(sizeOf) > ofAddress[asking].Sum(sizeOf) + wanted ? largest!.MaxBy(sizeOf) : null;
    }

    // A member that has connected anew keeps its records, whenever its old connection ends.
    private void MoveTo(ShareSession session, ClientInfo client)
    {
        if (session.Client == client)
        {
            return;
        }

        if (session.Client is { } former)
        {
            _ofClient.GetValueOrDefault(former)?.Remove(session);
        }

        if (!_ofClient.TryGetValue(client, out var own))
        {
            _ofClient.Add(client, own = []);
            client.Ended += () => CloseAll(client);
        }

        own.Add(session);
        session.Client = client;
    }

    private void CloseAll(ClientInfo client)
    {
        HashSet<ShareSession>? own;
        lock (_gate)
        {
            _ofClient.Remove(client, out own);
        }

        foreach (var session in own ?? [])
        {
            Close(session);
        }
    }
}

/// <summary>One member's session with this node. Changed under the lock of <see cref="ShareSessions"/>.</summary>
/// <param name="holder">Stands for the session in windows.</param>
public sealed class ShareSession((string Group, string Member) names, int holder)
{
    private volatile bool _isClosed;

    public (string Group, string Member) Names => names;

    public string Group => names.Group;

    public int Holder => holder;

    public WorkerActivity Activity { get; } = new();

    public int NextEpoch { get; private set; }

    public Dictionary<TopicIdPartition, SessionPartition> Partitions { get; } =
        new(SeededComparer<TopicIdPartition>.Instance);

    /// <summary>The place of the partition that the last fetch began with.</summary>
    public int Turn { get; set; } = -1;

    public ClientInfo? Client { get; set; }

    public bool IsClosed
    {
        get => _isClosed;
        set => _isClosed = value;
    }

    public void Change(int epoch, IEnumerable<TopicIdPartition> added, IEnumerable<TopicIdPartition> forgotten)
    {
        NextEpoch = epoch == int.MaxValue ? 1 : epoch + 1;
        if (epoch == ShareSessions.FirstEpoch)
        {
            Partitions.Clear();
        }

        foreach (var id in added.Where(id => !Partitions.ContainsKey(id)))
        {
            Partitions.Add(id, new SessionPartition(id));
        }

        foreach (var id in forgotten)
        {
            Partitions.Remove(id);
        }

        Partitions.ShrinkIfSparse();
    }
}

public sealed class SessionPartition(TopicIdPartition id)
{
    public TopicIdPartition Id => id;

    /// <summary>False until the session's first fetch of it has had the state confirmed.</summary>
    public bool IsConfirmed { get; set; }
}
