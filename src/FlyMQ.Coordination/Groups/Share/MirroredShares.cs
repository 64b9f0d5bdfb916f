using FlyMQ.Coordination.Offsets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Share;

/// <summary>A share group's position at a mirror's source, with its jobs in a range of offsets.</summary>
/// <param name="TopicId">The id of the topic here.</param>
/// <param name="ReadAtMs">The stamp of the reading. A later one has a higher stamp.</param>
/// <param name="NextOffset">Not beyond what is copied.</param>
/// <param name="Jobs">
/// A <see cref="ShareJobsValue"/> with the ids of this cluster. Null if the position may not move forward yet: it then
/// only moves back to <paramref name="From"/> if it is beyond <paramref name="NextOffset"/>.
/// </param>
/// <param name="Start">Without jobs: where a group begins that has no position.</param>
public sealed record MirroredShare(
    string Topic,
    Guid TopicId,
    int Partition,
    long ReadAtMs,
    long NextOffset,
    long From,
    byte[]? Jobs = null,
    long Start = 0
);

/// <summary>
/// Decides which of a source's positions a share group takes. Each offset below the head has the state that it once had
/// at the source, also between two ranges and after a crash. So a job may run again, and is never skipped.
/// </summary>
/// <param name="memory">Of offsets.</param>
public sealed class MirroredShares(ShareGroup group, MemoryAccount memory, Func<long> newStateEpoch)
{
    /// <summary>The stamp of a copied position that any reading may replace.</summary>
    public const long OldestReading = 1;

    private readonly List<ShareRecord> _records = [];

    /// <param name="shares">Each partition once.</param>
    /// <returns>FENCED_STATE_EPOCH if a newer reading has been taken. It names the positions that were changed here.</returns>
    public MirroredCommit Take(IEnumerable<MirroredShare> shares, Effects effects)
    {
        var error = ErrorCode.None;
        long? overtakenBy = null;
        List<OffsetAhead> own = [];
        HashSet<Guid> topics = [];
        foreach (var share in shares)
        {
            var partition = new TopicIdPartition(share.TopicId, share.Partition);
            var position = group.Positions.Partitions.GetValueOrDefault(partition);
            var head = position?.Head;
            if (head is { MirroredAtMs: 0, NextOffset: >= 0 })
            {
                own.Add(new OffsetAhead(share.Topic, share.Partition, head.NextOffset, IsMirrored: false));
                continue;
            }

            if (topics.Add(share.TopicId) && group.Positions.TopicOrNull(share.TopicId) is not { Partitions: 0 })
            {
                // A partition whose position has not come yet is then read from its start, whatever the group's keys say.
                _records.Add(new ShareTopicRecord(group.Id, share.TopicId, new ShareTopicValue()));
            }

            var isOvertaken = head?.MirroredAtMs > share.ReadAtMs;
            overtakenBy = isOvertaken ? Math.Max(overtakenBy ?? 0, head!.MirroredAtMs) : overtakenBy;
            if (share.Jobs is null)
            {
                Hold(share, partition, head, isOvertaken);
            }
            else if (isOvertaken || !TryReplace(share, partition, position))
            {
                error = ErrorCode.FencedStateEpoch;
            }
        }

        return new MirroredCommit(
            group.Id,
            TryAppend(effects) ? error : ErrorCode.CoordinatorNotAvailable,
            own,
            overtakenBy
        );
    }

    /// <summary>The positions that a group would take if it had no members.</summary>
    public static List<OffsetAhead> Missed(ShareGroup here, IEnumerable<MirroredShare> shares) =>
        [
            .. from share in shares
            let head = here.Positions.Partitions.GetValueOrDefault(new(share.TopicId, share.Partition))?.Head
            where head is not { NextOffset: >= 0 } || (head.MirroredAtMs != 0 && head.NextOffset != share.NextOffset)
            select new OffsetAhead(share.Topic, share.Partition, share.NextOffset, IsMirrored: false),
        ];

    private static byte[] BytesOf(SharePageValue page) => VersionPrefixed.Encode(page, version: 0);

    private static (Guid, int, long, long) FieldsOf(ShareHeadValue.LetterRange range) =>
        (range.TopicId, range.Partition, range.Start, range.End);

    private void Hold(MirroredShare share, TopicIdPartition partition, ShareHeadValue? head, bool isOvertaken)
    {
        if (head is not { NextOffset: >= 0 })
        {
            AddHead(
                partition,
                head,
                head?.StateEpoch ?? newStateEpoch(),
                share.Start,
                OldestReading,
                new() { UnlistedBelow = 0 }
            );
        }
        else if (share.NextOffset < head.NextOffset && !isOvertaken)
        {
            AddHead(partition, head, head.StateEpoch, Math.Min(share.From, share.NextOffset), share.ReadAtMs, head);
        }
    }

    /// <returns>False if the range before this one is missing.</returns>
    private bool TryReplace(MirroredShare share, TopicIdPartition partition, SharePosition? position)
    {
        var head = position?.Head;
        var known = Math.Max(0, head?.NextOffset ?? 0);
        if (known < Math.Min(share.From, share.NextOffset))
        {
            return false;
        }

        var range = VersionPrefixed.Decode<ShareJobsValue>(share.Jobs.AsMemory());
        var stateEpoch = head?.StateEpoch ?? newStateEpoch();
        var stale = (position?.PageRecords ?? [])
            .Where(page => JobRanges.StartOf(page.Key) is var start && share.From <= start && start < range.Until)
            .ToDictionary();
        List<SharePageRecord> changes = [];
        foreach (var page in range.Pages.Select(page => VersionPrefixed.Decode<SharePageValue>(page.Value.AsMemory())))
        {
            page.StateEpoch = stateEpoch;
            if (!stale.Remove(page.Number, out var before) || !BytesOf(before.Value!).SequenceEqual(BytesOf(page)))
            {
                changes.Add(new SharePageRecord(group.Id, partition, page.Number, page));
            }
        }

        changes.AddRange(stale.Values.Select(page => page with { Value = null }));
        var theirs = VersionPrefixed.Decode<ShareHeadValue>(range.Head.AsMemory());
        var next = Math.Min(share.NextOffset, Math.Max(known, range.Until));

        // Which gaps were jobs is known only from the source's position on.
        var counted = next == share.NextOffset && theirs.CompactedBelow >= 0 ? theirs : null;
        if (
            changes.Count == 0
            && next == head?.NextOffset
            && (counted is null || counted.CompactedBelow == head.CompactedBelow)
            && theirs.UnlistedBelow == head.UnlistedBelow
            && theirs.UsedLetters.Select(FieldsOf).SequenceEqual(head.UsedLetters.Select(FieldsOf))
        )
        {
            return true;
        }

        // If only some batches are kept, a job that moves may be in no page. So the head is below the changes meanwhile.
        if (changes.Count > 0 && changes.Min(page => JobRanges.StartOf(page.Page)) is var first && first < known)
        {
            AddHead(partition, head, stateEpoch, Math.Min(first, next), share.ReadAtMs, theirs);
        }

        _records.AddRange(changes);
        AddHead(partition, head, stateEpoch, next, share.ReadAtMs, theirs, counted);
        return true;
    }

    // The new load epoch fences a leader that has loaded the state.
    private void AddHead(
        TopicIdPartition partition,
        ShareHeadValue? before,
        long stateEpoch,
        long nextOffset,
        long readAtMs,
        ShareHeadValue ofLetters,
        ShareHeadValue? counted = null
    )
    {
        var head = new ShareHeadValue
        {
            StateEpoch = stateEpoch,
            LeaderEpoch = before?.LeaderEpoch ?? 0,
            LoadEpoch = unchecked((before?.LoadEpoch ?? 0) + 1),
            NextOffset = nextOffset,
            UsedLetters = ofLetters.UsedLetters,
            UnlistedBelow = ofLetters.UnlistedBelow,
            MirroredAtMs = readAtMs,
        };
        head.TakeCompactedPart(counted ?? head);
        _records.Add(new ShareHeadRecord(group.Id, partition, head));
    }

    private bool TryAppend(Effects effects)
    {
        if (_records.Count == 0)
        {
            return true;
        }

        var payer = group.Payer.Length > 0 ? group.Payer : GroupMemory.PayerOf("");
        var growth = _records.Sum(record =>
            SharePositions.BytesOf(record) - (group.Find(record) is { } before ? SharePositions.BytesOf(before) : 0)
        );
        if (growth > 0 && !memory.TryReserve(growth, MemoryClaim.New, payer))
        {
            return false;
        }

        effects.MaySplit = true;
        if (group.Epoch == 0)
        {
            effects.Records.Add(new ShareEpochRecord(group.Id, new() { Epoch = 1 }));
        }

        effects.Records.AddRange(_records);
        effects.WhenApplied = applied => applied.Payer = payer;
        return true;
    }
}
