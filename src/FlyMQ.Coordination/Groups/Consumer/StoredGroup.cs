using FlyMQ.Coordination.Groups.Consumer.Records;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Consumer;

/// <summary>
/// The last record of each key of a consumer group, and the sums that follow from them. The records may come in any
/// order, because a compaction copies them between newer ones. Touched by the shard's owner only.
/// </summary>
public sealed class StoredGroup(string id)
{
    /// <summary>The memory of a group with its tables, of a member with its session, and of a text in a list and a table.</summary>
    private const int GroupBytes = 4000,
        MemberBytes = 1600,
        TextBytes = 100;

    /// <summary>The memory of a partition in a target, in an assignment and among the owners.</summary>
    private const int PartitionBytes = 250;

    private readonly Dictionary<string, ConsumerMember> _members = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _instances = new(StringComparer.Ordinal);
    private readonly Dictionary<string, PatternRecord> _patterns = new(StringComparer.Ordinal);
    private readonly Dictionary<TopicIdPartition, string> _owners = [];

    // The numbers of members that name a topic, use a pattern, offer a classic protocol, or are stable in an epoch.
    private readonly Dictionary<string, int> _topicUsers = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _patternUsers = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _offers = new(StringComparer.Ordinal);
    private readonly Dictionary<int, int> _stable = [];

    private EpochRecord? _epoch;
    private TargetEpochRecord? _targetEpoch;
    private long _textBytes;
    private long _targeted;

    public int Epoch => _epoch?.Value?.Epoch ?? 0;

    public long MetadataHash => _epoch?.Value?.MetadataHash ?? 0;

    public int TargetEpoch => _targetEpoch?.Value?.AssignmentEpoch ?? 0;

    /// <summary>When the target was made, in ms since 1970.</summary>
    public long TargetUnixMs => _targetEpoch?.Value?.AssignmentTimestamp ?? 0;

    public IReadOnlyDictionary<string, ConsumerMember> Members => _members;

    public int ClassicMembers { get; private set; }

    public int HeldPartitions => _owners.Count;

    /// <summary>True if the group has changed since its target was made.</summary>
    public bool NeedsTarget => Epoch > TargetEpoch;

    /// <summary>True if every member has its part of a current target.</summary>
    public bool IsStable => !NeedsTarget && _stable.GetValueOrDefault(TargetEpoch) == _members.Count;

    /// <summary>The names that members have subscribed to, or that their patterns match. Some may come twice.</summary>
    public IEnumerable<string> SubscribedNames =>
        _topicUsers.Keys.Concat(_patternUsers.Keys.SelectMany(pattern => MatchesOf(pattern) ?? []));

    /// <summary>The memory that the group may take because it has members, about.</summary>
    public long Bytes => BytesWith(_targeted);

    public long RecordBytes { get; private set; }

    public IEnumerable<ConsumerGroupRecord> Records =>
        new ConsumerGroupRecord?[] { _epoch, _targetEpoch }
            .OfType<ConsumerGroupRecord>()
            .Concat(_patterns.Values)
            .Concat(_members.Values.SelectMany(member => member.Records));

    /// <summary>The memory with a target of so many partitions. It pays for holding them too, so no step needs more.</summary>
    public long BytesWith(long targeted) =>
        _members.Count == 0
            ? 0
            : GroupBytes
                + ((long)MemberBytes * _members.Count)
                + _textBytes
                + (PartitionBytes * Math.Max(targeted, _owners.Count));

    public ConsumerMember? MemberOf(string instanceId) =>
        _instances.TryGetValue(instanceId, out var memberId) ? _members[memberId] : null;

    /// <summary>The id of the member that holds a partition; null if it is free.</summary>
    public string? OwnerOf(TopicIdPartition partition) => _owners.GetValueOrDefault(partition);

    /// <summary>The topics that a pattern matches; null if nobody has looked for them.</summary>
    public IReadOnlyList<string>? MatchesOf(string pattern) => _patterns.GetValueOrDefault(pattern)?.Value?.Topics;

    public bool Uses(string pattern) => _patternUsers.ContainsKey(pattern);

    /// <summary>Whether all classic members offer a protocol.</summary>
    public bool IsCommon(string protocol) => _offers.GetValueOrDefault(protocol) == ClassicMembers;

    /// <summary>The stored record with the same key as the given one.</summary>
    public ConsumerGroupRecord? Find(ConsumerGroupRecord record) =>
        record switch
        {
            EpochRecord => _epoch,
            TargetEpochRecord => _targetEpoch,
            PatternRecord pattern => _patterns.GetValueOrDefault(pattern.Pattern),
            MemberRecord member => _members.GetValueOrDefault(member.MemberId)?.MemberRecord,
            TargetRecord target => _members.GetValueOrDefault(target.MemberId)?.TargetRecord,
            CurrentRecord current => _members.GetValueOrDefault(current.MemberId)?.CurrentRecord,
        };

    /// <summary>Stores a record, or deletes the key of a tombstone.</summary>
    /// <returns>The record that takes this back.</returns>
    public ConsumerGroupRecord Put(ConsumerGroupRecord record)
    {
        var (before, after) = (Find(record), record.IsTombstone ? null : record);
        Count(before, -1);
        switch (record)
        {
            case EpochRecord:
                _epoch = (EpochRecord?)after;
                break;
            case TargetEpochRecord:
                _targetEpoch = (TargetEpochRecord?)after;
                break;
            case PatternRecord { Value: null } pattern:
                _patterns.Remove(pattern.Pattern);
                break;
            case PatternRecord pattern:
                _patterns[pattern.Pattern] = pattern;
                break;
            case RecordOfMember ofMember:
                PutOfMember(ofMember, after);
                break;
            default:
                break;
        }

        Count(after, 1);
        return before ?? record.ToTombstone();
    }

    public void ShrinkTables()
    {
        _members.ShrinkIfSparse();
        _instances.ShrinkIfSparse();
        _patterns.ShrinkIfSparse();
        _owners.ShrinkIfSparse();
    }

    private static long BytesOf(string? text) => text is null ? 0 : TextBytes + (sizeof(char) * (long)text.Length);

    private void PutOfMember(RecordOfMember record, ConsumerGroupRecord? after)
    {
        var member = _members.GetValueOrDefault(record.MemberId) ?? new ConsumerMember(record.MemberId);
        member = record switch
        {
            MemberRecord => member with { MemberRecord = (MemberRecord?)after },
            TargetRecord => member with { TargetRecord = (TargetRecord?)after },
            CurrentRecord => member with { CurrentRecord = (CurrentRecord?)after },
        };
        if (member is { MemberRecord: null, TargetRecord: null, CurrentRecord: null })
        {
            _members.Remove(member.Id);
        }
        else
        {
            _members[member.Id] = member;
        }
    }

    private void Count(ConsumerGroupRecord? record, int sign)
    {
        RecordBytes += sign * (record?.Bytes ?? 0);
        switch (record)
        {
            case PatternRecord { Value: { } matches } pattern:
                _textBytes += sign * (BytesOf(id) + BytesOf(pattern.Pattern) + matches.Topics.Sum(BytesOf));
                break;
            case MemberRecord { Value: { } metadata } member:
                CountMetadata(member.MemberId, metadata, sign);
                break;
            case TargetRecord { Value: { } target }:
                _targeted += sign * target.Count;
                break;
            case CurrentRecord { Value: { } current } member:
                CountCurrent(member.MemberId, current, sign);
                break;
            default:
                break;
        }
    }

    private void CountMetadata(string memberId, ConsumerGroupMemberMetadataValue metadata, int sign)
    {
        string?[] texts =
        [
            metadata.InstanceId,
            metadata.RackId,
            metadata.ClientId,
            metadata.SubscribedTopicRegex,
            metadata.ServerAssignor,
        ];
        // Each of the member's records has its own copy of both ids, and the tables may have one more.
        var bytes = (4L * sizeof(char) * (id.Length + memberId.Length)) + texts.Sum(BytesOf);
        foreach (var topic in metadata.SubscribedTopicNames)
        {
            _topicUsers.AddTo(topic, sign);
            bytes += BytesOf(topic);
        }

        if (metadata.SubscribedTopicRegex is { } pattern)
        {
            _patternUsers.AddTo(pattern, sign);
        }

        if (metadata.ClassicMemberMetadata is { SupportedProtocols: var protocols })
        {
            ClassicMembers += sign;
            foreach (var name in protocols.Select(protocol => protocol.Name).Distinct(StringComparer.Ordinal))
            {
                _offers.AddTo(name, sign);
            }

            // A classic group counts them twice, and the way back to it is not refused for memory.
            bytes += 2 * protocols.Sum(protocol => BytesOf(protocol.Name) + protocol.Metadata.Length);
        }

        if (metadata.InstanceId is { } instanceId)
        {
            Index(_instances, instanceId, memberId, sign);
        }

        _textBytes += sign * bytes;
    }

    private void CountCurrent(string memberId, CurrentAssignment current, int sign)
    {
        if (current.State == MemberState.Stable)
        {
            _stable.AddTo(current.Epoch, sign);
        }

        foreach (var partition in current.Held)
        {
            Index(_owners, partition, memberId, sign);
        }
    }

    private static void Index<TKey>(Dictionary<TKey, string> members, TKey key, string memberId, int sign)
        where TKey : notnull
    {
        if (sign > 0)
        {
            members[key] = memberId;
        }
        else if (members.GetValueOrDefault(key) == memberId)
        {
            members.Remove(key);
        }
    }
}
