using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Coordination.Groups.Classic;

/// <summary>A member of a classic group. What it waits for and its deadlines are soft: they are lost with the shard, and the client asks again.</summary>
public sealed class Member
{
    /// <summary>The memory of a member, and that of a protocol it offers, without what they say. The group counts each protocol, too.</summary>
    private const int OverheadBytes = 500, ProtocolOverheadBytes = 100;

    private MemberTotals? _totals;
    private long _protocolBytes;
    private int _minMetadataBytes;
    private CommitTimes _commits;

    public required string Id { get; init; }

    public string? InstanceId { get; init; }

    public required string ClientId { get; init; }

    public required string ClientHost { get; init; }

    /// <summary>When it joined, or when the shard loaded it.</summary>
    public long JoinedMs { get; set; }

    public ref CommitTimes Commits => ref _commits;

    public int RebalanceTimeoutMs { get; set; }

    public int SessionTimeoutMs { get; set; }

    /// <summary>In the order of the member's preference.</summary>
    public IReadOnlyList<(string Name, byte[] Metadata)> Protocols
    {
        get;
        set
        {
            Count(-1);
            field = value;
            (_protocolBytes, _minMetadataBytes) = (value.Sum(p => ProtocolOverheadBytes + (sizeof(char) * (long)p.Name.Length) + p.Metadata.Length), value.Min(p => p.Metadata.Length));
            Count(1);
        }
    } = [];

    /// <summary>The memory that the member takes, about.</summary>
    public long Bytes => OverheadBytes + (sizeof(char) * (long)IdBytes) + _protocolBytes + Assignment.Length;

    /// <summary>The least that the member adds to its group's record: one protocol, and no assignment yet.</summary>
    public long MinRecordBytes => GroupRecord.MemberBytes + IdBytes + _minMetadataBytes;

    public byte[] Assignment
    {
        get;
        set => Change(ref field, value);
    } = [];

    /// <summary>Has not seen the end of its first rebalance yet.</summary>
    public bool IsNew
    {
        get;
        set => Change(ref field, value);
    }

    public Action<JoinGroupResponse>? AwaitingJoin
    {
        get;
        set => Change(ref field, value);
    }

    public Action<SyncGroupResponse>? AwaitingSync
    {
        get;
        set => Change(ref field, value);
    }

    public long DeadlineMs
    {
        get;
        set => Change(ref field, value);
    }

    /// <summary>The time at which the session ends unless the member is heard of. One that waits for the group is not expected to send heartbeats.</summary>
    public long SessionEndsMs => IsNew || (AwaitingJoin is null && AwaitingSync is null) ? DeadlineMs : long.MaxValue;

    private int IdBytes => Id.Length + ClientId.Length + ClientHost.Length + (InstanceId?.Length ?? 0);

    public bool IsStatic => InstanceId is not null;

    public bool IsAlive(long nowMs) => nowMs < SessionEndsMs;

    public void Seen(long nowMs) => DeadlineMs = nowMs + SessionTimeoutMs;

    /// <summary>The member belongs to a group from now on, or with null to none.</summary>
    public void CountIn(MemberTotals? totals)
    {
        Count(-1);
        _totals = totals;
        Count(1);
    }

    public bool Supports(string protocol) => Protocols.Any(p => p.Name == protocol);

    public byte[] MetadataFor(string? protocol)
    {
        foreach (var (name, metadata) in Protocols)
        {
            if (name == protocol)
            {
                return metadata;
            }
        }

        return [];
    }

    public bool Matches(IReadOnlyList<(string Name, byte[] Metadata)> protocols)
    {
        if (protocols.Count != Protocols.Count)
        {
            return false;
        }

        for (var i = 0; i < protocols.Count; i++)
        {
            if (protocols[i].Name != Protocols[i].Name || !protocols[i].Metadata.AsSpan().SequenceEqual(Protocols[i].Metadata))
            {
                return false;
            }
        }

        return true;
    }

    private void Change<T>(ref T place, T value)
    {
        Count(-1);
        place = value;
        Count(1);
    }

    private void Count(int sign)
    {
        if (_totals is null)
        {
            return;
        }

        _totals.Joining += AwaitingJoin is null ? 0 : sign;
        _totals.Bytes += sign * Bytes;
        _totals.MinRecordBytes += sign * MinRecordBytes;
        _totals.EarliestDeadlineMs = Math.Min(_totals.EarliestDeadlineMs, SessionEndsMs);
    }
}
