using System.Buffers.Binary;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Share;

/// <summary>
/// Decides on changes to the positions of share groups. A partition's leader decides what becomes of records, and this
/// class only whether that leader may still store it.
/// </summary>
/// <param name="memory">Of offsets.</param>
internal sealed class ShareStore(MemoryAccount memory, Func<Guid> newId)
{
    /// <summary>Gives a leader the state, and fences all that have loaded it before.</summary>
    public LoadedShare Load(
        ShareGroup group,
        TopicIdPartition partition,
        int leaderEpoch,
        Effects effects,
        ShardContext context
    )
    {
        if (context.Topics.NameOf(partition.TopicId) is not { } name)
        {
            return new LoadedShare(ErrorCode.UnknownTopicId);
        }

        var position = group.Positions.Partitions.GetValueOrDefault(partition);

        // A subscribed topic without a record was created since the last heartbeat. Clients fetch it by its name.
        var isAdded = group.Positions.TopicOrNull(partition.TopicId) is { } topic
            ? partition.Partition >= topic.Partitions
            : group.SubscribedNames.Contains(name);
        var before = position?.Head ?? NewHead(isAdded ? 0 : -1, leaderEpoch);
        if (position?.Head is null && isAdded)
        {
            before.BeginsAtStart = group.Positions.TopicOrNull(partition.TopicId) is null or { Partitions: 0 };
        }

        if (leaderEpoch < before.LeaderEpoch)
        {
            return new LoadedShare(ErrorCode.FencedLeaderEpoch);
        }

        var head = Fenced(before, leaderEpoch, unchecked(before.LoadEpoch + 1), sequence: 0);
        var record = new ShareHeadRecord(group.Id, partition, head);
        if (
            position?.Head is null
            && !memory.TryReserve(SharePositions.BytesOf(record), MemoryClaim.Admitted, group.Payer)
        )
        {
            return new LoadedShare(ErrorCode.CoordinatorNotAvailable);
        }

        effects.MaySplit = true;
        effects.Records.Add(record);
        var inherited = Inherited(position, head);
        effects.Records.AddRange(inherited);
        return new LoadedShare(
            ErrorCode.None,
            head,
            [.. position?.Pages ?? [], .. inherited.Select(page => page.Value).OfType<SharePageValue>()]
        );
    }

    /// <summary>Replaces pages, and then the head. Lack of memory refuses nothing, because members wait for it.</summary>
    /// <param name="pages">They are written in this order. An empty one is deleted.</param>
    /// <returns>FENCED_STATE_EPOCH after a reset, another load, a later store, or the loss of an earlier one.</returns>
    public static ErrorCode Store(
        ShareGroup group,
        TopicIdPartition partition,
        ShareHeadValue head,
        IReadOnlyList<SharePageValue> pages,
        Effects effects
    )
    {
        if (
            group.Positions.Partitions.GetValueOrDefault(partition) is not { Head: { } before } position
            || (before.StateEpoch, before.LoadEpoch) != (head.StateEpoch, head.LoadEpoch)
            || head.Sequence <= before.Sequence
            || head.BaseSequence > before.Sequence
        )
        {
            return ErrorCode.FencedStateEpoch;
        }

        if (
            pages.Count == 0
            && (head.NextOffset, head.Redrives, head.CompactedBelow)
                == (before.NextOffset, before.Redrives, before.CompactedBelow)
        )
        {
            return ErrorCode.None;
        }

        if (head.Sequence > before.Sequence + 1)
        {
            // An earlier store may still come. It must not replace these pages, even if a crash takes the last record.
            var fence = Fenced(before, before.LeaderEpoch, before.LoadEpoch, head.Sequence - 1);
            effects.Records.Add(new ShareHeadRecord(group.Id, partition, fence));
        }

        // A leader that has only looked at a mirror's position does not take it from the mirror.
        var isSame = pages.Count == 0 && (head.NextOffset, head.Redrives) == (before.NextOffset, before.Redrives);
        head.MirroredAtMs = isSame ? before.MirroredAtMs : 0;

        // The head comes last. Without it, the records that only the new pages list count as unread.
        effects.MaySplit = true;
        foreach (var page in pages.Where(page => !page.IsEmpty() || position.PageRecords.ContainsKey(page.Number)))
        {
            effects.Records.Add(new SharePageRecord(group.Id, partition, page.Number, page.IsEmpty() ? null : page));
        }

        effects.Records.Add(new ShareHeadRecord(group.Id, partition, head));
        return ErrorCode.None;
    }

    /// <summary>Has a group without members begin anew at some offsets. Its dead jobs below them stay.</summary>
    /// <returns>False if memory is short.</returns>
    public bool TryReset(
        ShareGroup group,
        IReadOnlyList<(TopicIdPartition Partition, long Offset)> starts,
        string payer,
        Effects effects
    )
    {
        List<ShareRecord> records = group.Epoch == 0 ? [new ShareEpochRecord(group.Id, new() { Epoch = 1 })] : [];
        foreach (var (partition, offset) in starts)
        {
            var position = group.Positions.Partitions.GetValueOrDefault(partition);
            var head = NewHead(offset, position?.Head?.LeaderEpoch ?? 0);
            head.UsedLetters = position?.Head?.UsedLetters ?? [];
            head.UnlistedBelow = position?.Head?.UnlistedBefore(offset) ?? 0;
            records.Add(new ShareHeadRecord(group.Id, partition, head));
            records.AddRange(Inherited(position, head));
        }

        if (
            !memory.TryReserve(
                records.Where(r => group.Find(r) is null).Sum(SharePositions.BytesOf),
                MemoryClaim.New,
                payer
            )
        )
        {
            return false;
        }

        effects.MaySplit = true;
        effects.Records.AddRange(records);
        effects.WhenApplied = applied => applied.Payer = payer;
        return true;
    }

    /// <summary>It is random, because one that counts would begin again after a deletion.</summary>
    public long NewStateEpoch()
    {
        var id = newId().ToByteArray();
        return BinaryPrimitives.ReadInt64LittleEndian(id) ^ BinaryPrimitives.ReadInt64LittleEndian(id.AsSpan(8));
    }

    /// <summary>The same position with other numbers that fence.</summary>
    private static ShareHeadValue Fenced(ShareHeadValue head, int leaderEpoch, int loadEpoch, long sequence) =>
        new()
        {
            StateEpoch = head.StateEpoch,
            LeaderEpoch = leaderEpoch,
            LoadEpoch = loadEpoch,
            Sequence = sequence,
            NextOffset = head.NextOffset,
            NextOffsetEpoch = head.NextOffsetEpoch,
            Redrives = head.Redrives,
            UsedLetters = head.UsedLetters,
            UnlistedBelow = head.UnlistedBelow,
            CompactedBelow = head.CompactedBelow,
            CompactedFrom = head.CompactedFrom,
            RemovedAtFirst = head.RemovedAtFirst,
            RemovalEra = head.RemovalEra,
            CompactedJobsLeft = head.CompactedJobsLeft,
            BeginsAtStart = head.BeginsAtStart,
            MirroredAtMs = head.MirroredAtMs,
        };

    /// <summary>Replaces the pages of earlier state epochs with their dead jobs. Without a head, they were being deleted.</summary>
    private static List<SharePageRecord> Inherited(SharePosition? position, ShareHeadValue head) =>
        [
            .. from page in position?.PageRecords.Values.AsEnumerable() ?? []
            where page.Value!.StateEpoch != head.StateEpoch
            select page with
            {
                Value = position!.Head is null ? null : DeadPages.Below(page.Value!, head.NextOffset, head.StateEpoch),
            },
        ];

    private ShareHeadValue NewHead(long nextOffset, int leaderEpoch) =>
        new()
        {
            StateEpoch = NewStateEpoch(),
            LeaderEpoch = leaderEpoch,
            NextOffset = nextOffset,
        };
}

/// <summary>The answer to a load. Head and pages are null after an error.</summary>
public readonly record struct LoadedShare(
    ErrorCode Error,
    ShareHeadValue? Head = null,
    IReadOnlyList<SharePageValue>? Pages = null
);
