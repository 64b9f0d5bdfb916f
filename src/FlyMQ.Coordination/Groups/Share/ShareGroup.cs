using FlyMQ.Coordination.Groups.Consumer;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Share;

/// <summary>
/// One share group (KIP-932): what its records say, and what only this process knows. Touched by its shard's owner only.
/// </summary>
/// <param name="optionsOf">Gives the settings that hold for a group now.</param>
public sealed class ShareGroup(
    string id,
    Func<string, ShareGroupOptions> optionsOf,
    ITopicLookup topics,
    Func<string, GroupCounters> countersOf,
    MemoryAccount assignmentMemory
) : Group(id, countersOf, assignmentMemory)
{
    public const string Name = "share";

    /// <summary>About the memory of a member and of a name with its backlogs, without their texts.</summary>
    private const int MemberBytes = 800,
        NameBytes = 256;

    /// <summary>The least time between two reports of delayed records that have become due.</summary>
    private const int ReportIntervalMs = 1000;

    private readonly Dictionary<string, ShareMember> _members = new(StringComparer.Ordinal);
    private ShareEpochRecord? _epoch;
    private long _memberBytes,
        _recordBytes,
        _reportedAtUnixMs;

    /// <summary>When a position was last stored, or loaded from the log. Alerts take it for the last commit.</summary>
    private long? _storedAtUnixMs;

    public IReadOnlyDictionary<string, ShareMember> Members => _members;

    public SharePositions Positions { get; } = new();

    public MemberSessions Sessions { get; } = new();

    public ShareSeats Seats => field ??= new ShareSeats(this);

    public ShareGroupOptions Options => optionsOf(Id);

    public int Epoch => _epoch?.Value!.Epoch ?? 0;

    public long MetadataHash => _epoch?.Value!.MetadataHash ?? 0;

    /// <summary>A <see cref="ITopicLookup.Version"/> for which the <see cref="MetadataHash"/> is known to be right.</summary>
    public long? CheckedTopics { get; set; }

    /// <summary>When the shard's listener is to hear of the group, because delayed records may have joined its lag.</summary>
    public long ReportsAtMs { get; private set; } = long.MaxValue;

    /// <summary>When leaders are to be reminded of records that wait for their dead letters.</summary>
    public long RemindsAtMs { get; private set; } = long.MaxValue;

    public IEnumerable<string> SubscribedNames => _members.Values.SelectMany(m => m.Metadata.SubscribedTopicNames);

    public override string Kind => Name;

    public override bool IsIdle => IsEmpty && Positions.Partitions.Count == 0;

    public override int MemberCount => _members.Count;

    public override long Bytes => _memberBytes;

    public override long RecordBytes => _recordBytes + Positions.RecordBytes;

    public override IEnumerable<CoordinatorRecord> Records => _epoch is null ? Parts : Parts.Prepend(_epoch);

    public override IEnumerable<CoordinatorRecord> Tombstones =>
        Parts.Select(record => record.ToTombstone()).Append(new ShareEpochRecord(Id, null));

    public override long NextDeadlineMs =>
        Math.Max(Math.Min(Sessions.EarliestDeadlineMs, Math.Min(ReportsAtMs, RemindsAtMs)), PausedUntilMs);

    private IEnumerable<ShareRecord> Parts => _members.Values.Select(member => member.Record).Concat(Positions.Records);

    /// <summary>The memory of a member, about.</summary>
    public static long BytesOf(ShareMemberRecord? record) =>
        record?.Value is { } value
            ? MemberBytes + (sizeof(char) * record.Bytes) + (NameBytes * value.SubscribedTopicNames.Count)
            : 0;

    /// <summary>The stored record with the same key.</summary>
    public ShareRecord? Find(ShareRecord record) =>
        record switch
        {
            ShareEpochRecord => _epoch,
            ShareMemberRecord member => _members.GetValueOrDefault(member.MemberId)?.Record,
            _ => Positions.Find(record),
        };

    /// <summary>Takes in a record that was appended or loaded, but not the tombstone of the group itself.</summary>
    public void Apply(ShareRecord record, ShardContext context)
    {
        switch (record)
        {
            case ShareEpochRecord epoch:
                _recordBytes += epoch.Bytes - (_epoch?.Bytes ?? 0);
                _epoch = epoch;
                CheckedTopics = null;
                Seats.NoteOutdated();
                break;
            case ShareMemberRecord member:
                Apply(member, context);
                break;
            default:
                Positions.Put(record);
                _storedAtUnixMs = context.UnixMs;
                _reportedAtUnixMs = context.UnixMs;
                if (
                    record is SharePageRecord { Value: { } page }
                    && (
                        page.Runs.Exists(run => run.DueMs > context.UnixMs)
                        || (page.Cold.Length > 0 && page.Figures().LastDueMs > context.UnixMs)
                    )
                )
                {
                    ReportsAtMs = Math.Min(ReportsAtMs, context.NowMs + ReportIntervalMs);
                }

                if (
                    RemindsAtMs == long.MaxValue
                    && record is SharePageRecord { Value: { } listing }
                    && SharePosition.ListsDying(listing)
                )
                {
                    RemindsAtMs = context.NowMs + Options.HeartbeatIntervalMs.Value;
                }

                break;
        }
    }

    /// <summary>Finds the next time at which the group's lag grows without a new record.</summary>
    public void PlanReport(ShardContext context)
    {
        _reportedAtUnixMs = context.UnixMs;
        var dueMs = Positions.Partitions.Values.Min(p => p.ProgressAt(context.UnixMs)?.NextDueMs) ?? long.MaxValue;
        ReportsAtMs =
            dueMs == long.MaxValue ? dueMs : context.NowMs + Math.Max(ReportIntervalMs, dueMs - context.UnixMs);
    }

    /// <summary>The partitions in which records wait for their letters. While there are any, this is due again.</summary>
    public List<TopicIdPartition> TakeReminders(long nowMs)
    {
        List<TopicIdPartition> waiting = [.. Positions.Partitions.Where(p => p.Value.AwaitsLetters).Select(p => p.Key)];
        RemindsAtMs = waiting.Count == 0 ? long.MaxValue : nowMs + Options.HeartbeatIntervalMs.Value;
        return waiting;
    }

    public void Seen(string memberId, long nowMs)
    {
        Sessions.Renew(memberId, nowMs, Options.SessionTimeoutMs.Value);
        _members[memberId].SeenMs = nowMs;
    }

    /// <remarks>
    /// The figures have the offset that a consumer with the same lag would have committed. Records that are not due yet
    /// are no lag.
    /// </remarks>
    protected override GroupFigures WithPositions(GroupFigures figures)
    {
        List<CommittedFigure> offsets = [];
        Dictionary<TopicIdPartition, OldestRecords> oldest = [];
        Dictionary<TopicIdPartition, QueueStanding> standings = [];
        foreach (var (id, position) in Positions.Partitions)
        {
            if (topics.NameOf(id.TopicId) is { } name && position.ProgressAt(_reportedAtUnixMs) is { } progress)
            {
                offsets.Add(
                    new CommittedFigure(
                        name,
                        id.TopicId,
                        id.Partition,
                        progress.NextOffset - progress.Unfinished + progress.Delayed
                    )
                );
                oldest.Add(id, progress.Oldest);
                standings.Add(id, progress.Standing);
            }
        }

        return figures with
        {
            Committed = offsets,
            Oldest = oldest,
            Standings = standings,
            LastCommitMs = offsets.Count > 0 ? _storedAtUnixMs : null,
        };
    }

    public override bool HasMember(string name) => _members.ContainsKey(name);

    public override HashSet<string> SubscribedAmong(IEnumerable<string> topics) =>
        topics.Intersect(SubscribedNames, StringComparer.Ordinal).ToHashSet(StringComparer.Ordinal);

    public override void BeginSessions(ShardContext context)
    {
        foreach (var memberId in _members.Keys)
        {
            Seen(memberId, context.NowMs);
        }

        PlanReport(context);
    }

    public override void FindEarliestDeadline() => Sessions.FindEarliestDeadline();

    public override void ShrinkTables()
    {
        _members.ShrinkIfSparse();
        Sessions.ShrinkTable();
    }

    public override bool NoteCommit(string memberId, long nowMs) => false;

    protected override IEnumerable<MemberActivity> MemberActivities(long nowMs) =>
        _members.Keys.Select(id => new MemberActivity(
            id,
            (nowMs - Sessions[id].JoinedMs) / 1000.0,
            null,
            IsAwaited: false
        ));

    // Share fetches name their group, so nobody has to guess it from assignments.
    protected override IEnumerable<AssignedPartition> ReadAssigned() => [];

    private void Apply(ShareMemberRecord record, ShardContext context)
    {
        Seats.NoteOutdated();
        _members.Remove(record.MemberId, out var before);
        _memberBytes += BytesOf(record) - BytesOf(before?.Record);
        _recordBytes += (record.IsTombstone ? 0 : record.Bytes) - (before?.Record.Bytes ?? 0);
        if (record.Value is null)
        {
            Sessions.End(record.MemberId);
        }
        else
        {
            _members.Add(record.MemberId, new ShareMember(record) { Seat = before?.Seat ?? Seat.None });
            Seen(record.MemberId, context.NowMs);
            Payer = Payer.Length == 0 ? GroupMemory.PayerOf(record.Value.ClientHost) : Payer;
        }

        if ((_members.Count == 0) != IsEmpty)
        {
            MoveTo(_members.Count == 0 ? GroupState.Empty : GroupState.Stable, context);
        }
    }
}

/// <summary>A member of a share group. Its epochs are not stored, and are 0 until its first heartbeat here.</summary>
public sealed class ShareMember(ShareMemberRecord record)
{
    public ShareMemberRecord Record => record;

    public ShareGroupMemberMetadataValue Metadata => record.Value!;

    /// <summary>The epoch that it was told last.</summary>
    public int Epoch { get; set; }

    /// <summary>The epoch that it has named last. It names that again if the answer was lost.</summary>
    public int NamedEpoch { get; set; }

    public long SeenMs { get; set; }

    /// <summary>Is cancelled when the connection of its last heartbeat ends.</summary>
    public CancellationToken Connection { get; set; }

    /// <summary>True if the last plan has counted on others for its partitions.</summary>
    public bool IsAbsent { get; set; }

    public Seat Seat { get; set; } = Seat.None;

    /// <summary>A hash of the partitions that it was told last over its connection.</summary>
    public long? ToldHash { get; set; }
}
