using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Coordination.Offsets;

/// <summary>The committed offsets of one group. Touched by its shard's owner only.</summary>
public sealed class GroupOffsets
{
    private readonly CommittedOffsets _shard;

    internal GroupOffsets(string id, CommittedOffsets shard) => (Id, _shard) = (id, shard);

    internal string Id { get; }

    /// <summary>The <see cref="OffsetRecord.Payer"/> of the group's first offset that has one.</summary>
    internal string Payer { get; set; } = "";

    /// <summary>The memory that the payer is charged for.</summary>
    internal long Bytes { get; set; }

    internal Dictionary<(string Topic, int Partition), OffsetCommitValue> All { get; } = [];

    /// <summary>Finds the offsets of a topic by their partitions. A request may name a million, so the topic is looked up once for all of them.</summary>
    /// <returns>Null when the group has committed nothing there, or only to an earlier topic of that name.</returns>
    public Func<int, OffsetCommitValue?>? Of(string topic, ShardContext context)
    {
        if (context.Topics.IdOf(topic) is not { } current || !_shard.Has(this, topic, current))
        {
            return null;
        }

        return partition => All.GetValueOrDefault((topic, partition)) is { } value && CommittedOffsets.IsOf(current, value.TopicId) ? value : null;
    }
}
