using System.Text;
using FlyMQ.Coordination.Groups;
using FlyMQ.Coordination.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Offsets;

/// <summary>
/// The committed offsets of all groups of a shard, whatever protocol a group speaks. Decisions say which records to append; only <see cref="Apply"/> and
/// <see cref="Forget"/> change what is kept. Touched by the shard's owner only.
/// </summary>
public sealed class CommittedOffsets(GroupOptions options, MemoryAccount memory)
{
    /// <summary>The numbers of a committed offset, in its key and its value.</summary>
    private const int MinRecordBytes = 40;

    /// <summary>The memory of an offset without its text, and that of a group that has some. Offsets keep a whole group in memory, with its tables and its last record.</summary>
    private const int OffsetBytes = 200, GroupBytes = 2600;

    /// <summary>The memory of a topic that a group has offsets of, without its name. Each group pays, because it may be the only one of its shard with that topic.</summary>
    private const int TopicBytes = 400;

    private static readonly Dictionary<(string Topic, int Partition), OffsetCommitValue> None = [];

    /// <summary>Each record brings its own copy of the group's id. One copy is kept here, for all that is remembered of the group.</summary>
    private readonly Dictionary<string, GroupOffsets> _byGroup = new(StringComparer.Ordinal);

    /// <summary>
    /// The groups that have offsets of a topic, with the number of them. So nobody looks through all offsets when a topic is deleted. The topic's name is the one copy for all offsets.
    /// </summary>
    private readonly Dictionary<(string Topic, Guid Id), (string Name, Dictionary<GroupOffsets, int> Groups)> _groupsOf = [];

    /// <summary>The <see cref="ShardContext.Timestamp"/> of the last deletion of offsets, groups or topics. One value serves all groups, so that a deletion leaves nothing in memory.</summary>
    private long _deletedAt;

    /// <summary>The <see cref="OffsetRecord.Bytes"/> of all offsets.</summary>
    public long RecordBytes { get; private set; }

    /// <summary>The memory that all groups are charged for.</summary>
    public long MemoryBytes { get; private set; }

    public PendingOffsets Pending { get; } = new(memory);

    /// <summary>True if a group has no offset, neither a committed nor a pending one.</summary>
    public bool HasNone(string group) => !_byGroup.ContainsKey(group) && !Pending.Has(group);

    public IReadOnlyDictionary<(string Topic, int Partition), OffsetCommitValue> Of(string group) => Find(group)?.All ?? None;

    /// <summary>Null when the group has committed nothing.</summary>
    public GroupOffsets? Find(string group) => _byGroup.GetValueOrDefault(group);

    /// <summary>Whether a group has offsets that belong to a topic, as <see cref="IsOf"/> says.</summary>
    public bool Has(GroupOffsets group, string topic, Guid current) => IsCounted(group, topic, current) || IsCounted(group, topic, Guid.Empty);

    /// <summary>Whether a group has offsets, or there is memory for its first one. That memory is reserved only until the decision ends.</summary>
    public bool TryReserveFirst(string group, MemoryClaim claim, string clientHost) =>
        _byGroup.ContainsKey(group) || memory.TryReserve(SizeOf(group) + TopicBytes + OffsetBytes, claim, GroupMemory.PayerOf(clientHost));

    /// <param name="group">The group's id.</param>
    /// <param name="clientHost">Pays for the group's memory if these are its first offsets, or the first since it was loaded.</param>
    /// <param name="sender">The connection of the commit.</param>
    /// <param name="isMember">False for a consumer that assigns its partitions itself.</param>
    /// <param name="offsets">The offsets to commit.</param>
    /// <param name="problems">
    /// One for each offset: an offset that is refused does not keep the others from being committed. COORDINATOR_NOT_AVAILABLE, which clients try again, when there is no memory for an
    /// offset of another partition. A group can go on where it has committed before, also with longer metadata.
    /// </param>
    /// <param name="effects">Takes the records.</param>
    /// <param name="context">The time, and the topics: one may have been deleted since the request came.</param>
    /// <param name="producer">Set for offsets that count only when this producer's transaction commits.</param>
    /// <returns>
    /// UNKNOWN_SERVER_ERROR, as in Kafka, when the offsets fit no batch. Then there are no records: a request may name one partition a million times.
    /// </returns>
    public ErrorCode Commit(
        string group, string clientHost, CommitSender sender, bool isMember, IReadOnlyList<OffsetToCommit> offsets, ErrorCode[] problems, Effects effects, ShardContext context,
        ProducerIdentity? producer = null)
    {
        var bytes = 0L;
        var ofGroup = Find(group);
        var ofNewGroup = ofGroup is null ? SizeOf(group) : 0;
        var payer = ofGroup is { Payer: not "" and var known } ? known : GroupMemory.PayerOf(clientHost);
        var committed = Of(group);
        for (var i = 0; i < offsets.Count; i++)
        {
            var offset = offsets[i];
            if (offset.Metadata.Length > options.OffsetMetadataMaxBytes)
            {
                problems[i] = ErrorCode.OffsetMetadataTooLarge;
                continue;
            }

            if (IsOrphan(offset.Topic, offset.TopicId, context.Topics))
            {
                problems[i] = ErrorCode.UnknownTopicOrPartition;
                continue;
            }

            bytes += MinRecordBytes + group.Length + offset.Topic.Length + offset.Metadata.Length;
            if (bytes > context.MaxRecordBytes)
            {
                effects.Records.Clear();
                return ErrorCode.UnknownServerError;
            }

            var before = committed.GetValueOrDefault((offset.Topic, offset.Partition));
            if (sender.HasGone && IsOvertaken(sender, offset, before))
            {
                problems[i] = ErrorCode.CoordinatorNotAvailable;
                continue;
            }

            var value = new ReceivedOffset(sender.ConnectionId, sender.HasGone ? sender.BusySince : context.Timestamp)
            {
                Offset = offset.Offset, LeaderEpoch = offset.LeaderEpoch, Metadata = offset.Metadata, TopicId = offset.TopicId, IsMirrored = offset.IsMirrored,
                CommitTimestamp = TimeOfCommit(group, offset, producer is null ? null : before, context.UnixMs),
                ExpiresAtMs = offset.RetentionMs < 0 ? -1 : context.UnixMs + Math.Min(offset.RetentionMs, long.MaxValue - context.UnixMs),
            };
            // A request names the partitions of a topic in a row.
            var isNewTopic = before is null && (i == 0 || offsets[i - 1].Topic != offset.Topic) && (ofGroup is null || !Has(ofGroup, offset.Topic, offset.TopicId));
            var more = ofNewGroup + SizeOf(value) - SizeOf(before) + (isNewTopic ? SizeOfTopic(offset.Topic) : 0);
            more += producer is null ? 0 : PendingOffsets.SizeOf(group, offset.Topic, value);
            // Room that an entry frees does not count. The request may name its partition again, and take it back.
            if (!memory.TryReserve(more, before is not null ? MemoryClaim.Known : isMember ? MemoryClaim.Admitted : MemoryClaim.New, payer))
            {
                problems[i] = ErrorCode.CoordinatorNotAvailable;
                continue;
            }

            ofNewGroup = 0;
            var record = new OffsetRecord(group, offset.Topic, offset.Partition, value) { Payer = payer };
            effects.Records.Add(producer is { } inTransaction ? new TransactionalRecord(inTransaction, record) : record);
        }

        return ErrorCode.None;
    }

    /// <summary>Takes in an offset whose transaction has committed, unless a later commit has replaced it.</summary>
    public void ApplyPending(OffsetRecord record)
    {
        if (!(Of(record.Group).GetValueOrDefault((record.Topic, record.Partition))?.CommitTimestamp > record.Value!.CommitTimestamp))
        {
            Apply(record);
        }
    }

    // The times of commits say which of them holds after a marker. Their places in the log cannot, because compaction appends records again.
    private long TimeOfCommit(string group, in OffsetToCommit offset, OffsetCommitValue? replaced, long unixMs) =>
        Math.Max(unixMs, Math.Max(replaced?.CommitTimestamp ?? 0, Pending.LatestTimestamp(group, offset.Topic, offset.Partition) + 1 ?? 0));

    /// <summary>KIP-496. Offsets of topics that the group still reads stay.</summary>
    public void Delete(string group, IReadOnlyList<(string Topic, int Partition)> offsets, HashSet<string> subscribed, ErrorCode[] problems, Effects effects, ShardContext context)
    {
        _deletedAt = context.Timestamp;
        var committed = Of(group);
        // One that is named often is deleted once.
        var deleted = new HashSet<(string, int)>();
        for (var i = 0; i < offsets.Count; i++)
        {
            var (topic, partition) = offsets[i];
            if (subscribed.Contains(topic))
            {
                problems[i] = ErrorCode.GroupSubscribedToTopic;
            }
            else if ((committed.ContainsKey((topic, partition)) || Pending.Has(group, topic, partition)) && deleted.Add((topic, partition)))
            {
                effects.Records.Add(new OffsetRecord(group, topic, partition, null));
            }
        }
    }

    public void DeleteAll(string group, Effects effects, ShardContext context)
    {
        _deletedAt = context.Timestamp;
        foreach (var (topic, partition) in Of(group).Keys)
        {
            effects.Records.Add(new OffsetRecord(group, topic, partition, null));
        }
    }

    /// <summary>
    /// KIP-211: offsets expire some time after their commit, and no sooner than that time after their group became empty. An old client may have set the time itself.
    /// Offsets of deleted topics go at once. A copied offset does not expire: once its topic is promoted, it is committed anew as this cluster's own.
    /// </summary>
    /// <param name="group">The group's id.</param>
    /// <param name="emptySinceMs">When the group lost its last member, ms since 1970; 0 when it has members or never had any.</param>
    /// <param name="isRead">Whether the group may still read a topic: its offsets stay.</param>
    /// <param name="effects">Takes the records.</param>
    /// <param name="context">The time and the topics.</param>
    /// <returns>The number of offsets that have not expired. Those of deleted topics count: a group outlives its topics until the next look, as in Kafka.</returns>
    public int Expire(string group, long emptySinceMs, Func<string, bool> isRead, Effects effects, ShardContext context)
    {
        var committed = Of(group);
        var left = committed.Count;
        foreach (var ((topic, partition), value) in committed)
        {
            if (Pending.Has(group, topic, partition))
            {
                continue;
            }

            var isExpired = context.EarliestUnixMs >= ExpiryOf(value, emptySinceMs) && !isRead(topic);
            if (isExpired || IsOrphan(topic, value.TopicId, context.Topics))
            {
                effects.Records.Add(new OffsetRecord(group, topic, partition, null));
                left -= isExpired ? 1 : 0;
                _deletedAt = isExpired ? _deletedAt : context.Timestamp;
            }
            else if (value.IsMirrored && !context.Topics.IsMirrored(topic))
            {
                var own = new OffsetCommitValue { Offset = value.Offset, Metadata = value.Metadata, TopicId = value.TopicId, CommitTimestamp = context.UnixMs };
                effects.Records.Add(new OffsetRecord(group, topic, partition, own));
            }
        }

        return left;
    }

    /// <summary>When the first offset of a group without members expires, in ms since 1970. Null if none does.</summary>
    public long? FirstExpiry(string group, long emptySinceMs) => Of(group).Values.Min(value => ExpiryOf(value, emptySinceMs));

    /// <summary>Whether the topic that an offset was committed for is gone. A later topic of the same name has another id.</summary>
    /// <param name="topic">The topic's name.</param>
    /// <param name="topicId"><see cref="Guid.Empty"/> when the record does not say: then the name decides.</param>
    /// <param name="topics">The topics that exist now.</param>
    public static bool IsOrphan(string topic, Guid topicId, ITopicLookup topics)
        => topics.IdOf(topic) is not { } current || !IsOf(current, topicId);

    /// <summary>Whether an offset belongs to the topic that has the name now.</summary>
    /// <param name="current">The topic's id.</param>
    /// <param name="topicId">The id that the offset was committed with; <see cref="Guid.Empty"/> when its record does not say.</param>
    public static bool IsOf(Guid current, Guid topicId) => topicId == Guid.Empty || topicId == current;

    /// <summary>The groups that have offsets of topics that are gone.</summary>
    public IReadOnlyCollection<string> GroupsWithOrphans(ITopicLookup topics)
        => _groupsOf.Where(t => IsOrphan(t.Key.Topic, t.Key.Id, topics)).SelectMany(t => t.Value.Groups.Keys).Select(group => group.Id).ToHashSet(StringComparer.Ordinal);

    /// <summary>Takes in a record that was appended or loaded.</summary>
    public void Apply(OffsetRecord record)
    {
        if (record.IsTombstone)
        {
            Pending.Forget(record.Group, record.Topic, record.Partition);
        }

        if (record.Value is { } value)
        {
            if (!_byGroup.TryGetValue(record.Group, out var group))
            {
                _byGroup.Add(record.Group, group = new GroupOffsets(record.Group, this) { Payer = record.Payer });
                Charge(group, SizeOf(record.Group));
            }

            if (group.Payer.Length == 0 && record.Payer.Length > 0)
            {
                memory.Move(group.Bytes, group.Payer, record.Payer);
                group.Payer = record.Payer;
            }

            var before = group.All.GetValueOrDefault((record.Topic, record.Partition));
            if (before?.TopicId != value.TopicId)
            {
                Count(group, record.Topic, value.TopicId, 1);
                Count(group, record.Topic, before?.TopicId, -1);
            }

            group.All[(_groupsOf[(record.Topic, value.TopicId)].Name, record.Partition)] = value;
            NoteSizes(group, record.Topic, before, value);
        }
        else if (_byGroup.TryGetValue(record.Group, out var group) && group.All.Remove((record.Topic, record.Partition), out var deleted))
        {
            Count(group, record.Topic, deleted.TopicId, -1);
            NoteSizes(group, record.Topic, deleted, null);
            group.All.ShrinkIfSparse();
            if (group.All.Count == 0)
            {
                _byGroup.Remove(record.Group);
                Charge(group, -SizeOf(record.Group));
            }
        }
    }

    /// <summary>The group was deleted.</summary>
    public void Forget(string group)
    {
        Pending.Forget(group);
        if (_byGroup.Remove(group, out var known))
        {
            Charge(known, -SizeOf(group));
            foreach (var ((topic, _), value) in known.All)
            {
                Count(known, topic, value.TopicId, -1);
                NoteSizes(known, topic, value, null);
            }
        }
    }

    /// <summary>Gives back the room of groups and topics that are gone, and of commits that were not appended. Called between decisions.</summary>
    public void FreeUnused()
    {
        memory.Release();
        _byGroup.ShrinkIfSparse();
        _groupsOf.ShrinkIfSparse();
    }

    /// <summary>The shard ends here.</summary>
    public void Clear()
    {
        foreach (var group in _byGroup.Values)
        {
            Charge(group, -group.Bytes);
        }

        Pending.Clear();
        _byGroup.Clear();
        _groupsOf.Clear();
        RecordBytes = 0;
    }

    // A closed connection may have left thousands of commits. They must not undo what other clients have done, and were told, in the meantime.
    private bool IsOvertaken(CommitSender sender, OffsetToCommit offset, OffsetCommitValue? before) =>
        before is null ? _deletedAt > sender.BusySince : !IsOf(offset.TopicId, before.TopicId) || (before is ReceivedOffset received && received.HasOvertaken(sender));

    private long? ExpiryOf(OffsetCommitValue value, long emptySinceMs) =>
        value.IsMirrored ? null : value.ExpiresAtMs >= 0 ? value.ExpiresAtMs : long.CreateSaturating((Int128)Math.Max(emptySinceMs, value.CommitTimestamp) + options.OffsetsRetentionMs);

    private void NoteSizes(GroupOffsets group, string topic, OffsetCommitValue? before, OffsetCommitValue? after)
    {
        Charge(group, SizeOf(after) - SizeOf(before));
        RecordBytes += (after is null ? 0 : OffsetRecord.SizeOf(group.Id, topic, after)) - (before is null ? 0 : OffsetRecord.SizeOf(group.Id, topic, before));
    }

    private void Charge(GroupOffsets group, long bytes)
    {
        group.Bytes += bytes;
        MemoryBytes += bytes;
        memory.Change(bytes, group.Payer);
    }

    // An answer to OffsetFetch repeats the metadata in UTF-8, which may take more than the string.
    private static long SizeOf(OffsetCommitValue? value) =>
        value is null ? 0 : OffsetBytes + Math.Max(sizeof(char) * (long)value.Metadata.Length, Encoding.UTF8.GetByteCount(value.Metadata));

    private static long SizeOf(string group) => GroupBytes + (sizeof(char) * (long)group.Length);

    private static long SizeOfTopic(string topic) => TopicBytes + (sizeof(char) * (long)topic.Length);

    private bool IsCounted(GroupOffsets group, string topic, Guid topicId) => _groupsOf.TryGetValue((topic, topicId), out var known) && known.Groups.ContainsKey(group);

    private void Count(GroupOffsets group, string topic, Guid? topicId, int change)
    {
        if (topicId is not { } id)
        {
            return;
        }

        if (!_groupsOf.TryGetValue((topic, id), out var known))
        {
            _groupsOf.Add((topic, id), known = (topic, []));
        }

        var groups = known.Groups;
        var before = groups.GetValueOrDefault(group);
        var count = before + change;
        Charge(group, (Math.Sign(count) - Math.Sign(before)) * SizeOfTopic(topic));
        if (count > 0)
        {
            groups[group] = count;
        }
        else if (groups.Remove(group) && groups.Count == 0)
        {
            _groupsOf.Remove((topic, id));
        }
        else
        {
            groups.ShrinkIfSparse();
        }
    }
}
