using FlyMQ.Client.Brokers;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Source;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Mirroring.Copying;

/// <summary>
/// The partitions of one mirror that this node leads. It decides which of them are fetched from which broker of the
/// source, and what to report. It has no connection, thread or timer. Any thread; its lock guards the tables.
/// </summary>
/// <param name="wake">Told that a copy needs a cursor, or has something to report.</param>
internal sealed class LedMirror(
    MirrorImage mirror,
    PartitionSet partitions,
    ITailMemory disk,
    MirrorLimits limits,
    TimeProvider time,
    Action wake
)
{
    /// <summary>Each broker of the source costs a connection.</summary>
    private const int MaxFetchers = 256;

    private readonly Lock _gate = new();
    private readonly MirroredProducers _producers = MirroredProducers.Of(mirror.SourceClusterId);
    private readonly Dictionary<BrokerAddress, MirrorFetcher> _fetchers = [];
    private Dictionary<TopicIdPartition, MirroredCopy> _copies = [];

    // The copies that are neither paused, stopped nor being promoted.
    private List<MirroredCopy> _active = [];

    /// <summary>This node's share of the mirror's throttle, by the partitions that it leads.</summary>
    public ReplicationThrottle Throttle { get; } = new(time);

    public bool HasFailures => Volatile.Read(ref _active).Exists(copy => copy.HasFailed);

    /// <summary>Follows an image and the leaderships, and aborts the transactions of topics that are being promoted.</summary>
    /// <param name="reported">The reports that the quorum has taken since the last call. The image shows them.</param>
    /// <param name="reports">Gets what the quorum has to be told.</param>
    /// <returns>True if a promotion is under way, so that the call has to be repeated soon.</returns>
    public bool Follow(ClusterImage image, IEnumerable<MirrorReport> reported, List<MirrorReport> reports)
    {
        var (current, all, isPromoting) = (image.Mirrors[mirror.Name], 0, false);
        var (copies, active) = (new Dictionary<TopicIdPartition, MirroredCopy>(), new List<MirroredCopy>());
        foreach (var topic in current.TopicIds.Select(id => image.TopicsById[id]))
        {
            var mark = topic.Mirror!;
            for (var index = 0; index < topic.Partitions.Length; index++)
            {
                var (id, known) = (new TopicIdPartition(topic.Id, index), mark[index]);
                var isActive = !current.Settings.IsPaused && !mark.IsPromoting && known.Stop is null;
                all += isActive ? 1 : 0;
                if (CopyOf(id, topic.Partitions[index].LeaderEpoch, mark) is not { } copy)
                {
                    continue;
                }

                copy.IsUnproven = known.Warning == MirroredPartition.Unproven;
                copy.FollowEpoch(known.SourceEpoch, canStore: MetadataVersions.Of(image) >= MetadataVersions.Histories);
                copies.Add(id, copy);
                if (isActive)
                {
                    active.Add(copy);
                }
            }
        }

        var rate = current.Settings.ThrottleBytesPerSecond;
        Throttle.SetRate(rate > 0 ? Math.Max(1, (long)((Int128)rate * active.Count / Math.Max(1, all))) : null);
        Replace(copies, active);
        // Only now, because its own news keep a stopped copy from getting a cursor until it is no longer active.
        foreach (var report in reported)
        {
            if (copies.GetValueOrDefault(report.Id) is { } copy && copy.Epoch == report.LeaderEpoch)
            {
                copy.ForgetNews(report.News with { IsPromoted = false });
            }
        }

        foreach (var copy in copies.Values)
        {
            var mark = image.TopicsById[copy.Partition.Id.TopicId].Mirror!;
            var news = copy.News;
            if (mark.IsPromoting && !mark[copy.Partition.Id.Partition].IsPromoted)
            {
                isPromoting = true;
                news = news with { IsPromoted = TryFinishPromotion(copy, mark.Savepoint) };
            }

            if (news != MirroredPartition.Sound)
            {
                reports.Add(new MirrorReport(copy.Partition.Id, copy.Epoch, news));
            }
        }

        return isPromoting;
    }

    public IEnumerable<MirrorFigures> Figures() => Volatile.Read(ref _copies).Values.Select(copy => copy.Figures());

    /// <summary>What to ask the source's metadata for.</summary>
    /// <param name="all">Also the topics that are being fetched, to notice leaders that have changed in silence.</param>
    public MetadataNeed NeedOf(bool all)
    {
        var active = Volatile.Read(ref _active);
        List<MirroredCopy> asking = [.. active.Where(copy => copy.WantsCursor || (all && copy.Cursor is not null))];
        return new MetadataNeed(
            [.. asking.Select(copy => copy.Partition.Topic).Distinct(StringComparer.Ordinal)],
            IsInDoubt: asking.Exists(copy => copy.HasFailed),
            IsWaiting: active.Exists(copy => copy.Cursor is null)
        );
    }

    /// <summary>The source's metadata cannot be had.</summary>
    public void OnFailure(string error)
    {
        foreach (var copy in Volatile.Read(ref _active).Where(copy => copy.WantsCursor))
        {
            copy.Fail(cursor: null, error);
        }
    }

    /// <summary>Why the broker that has given an answer must not be read; null if it belongs to the mirror's source.</summary>
    public string? RefusalOf(MetadataResponse answer) =>
        answer.ClusterId == mirror.SourceClusterId
            ? null
            : $"The address belongs to another cluster than {mirror.SourceClusterId}, which the mirror was made for.";

    /// <summary>Gives each copy of the answer's topics a cursor at the source's leader.</summary>
    /// <returns>The new fetchers. Each needs a loop.</returns>
    public List<MirrorFetcher> OnMetadata(IReadOnlyCollection<string> asked, MetadataResponse answer)
    {
        if (RefusalOf(answer) is { } refusal)
        {
            OnFailure(refusal);
            return [];
        }

        var source = new SourceLeaders(asked, answer);
        lock (_gate)
        {
            var before = _fetchers.Values.ToHashSet();
            foreach (var copy in _active)
            {
                if (source.Find(copy.Partition.Topic, copy.Partition.Id.Partition) is { } leader)
                {
                    Route(copy, leader);
                }
            }

            return [.. _fetchers.Values.Where(fetcher => !before.Contains(fetcher))];
        }
    }

    /// <summary>Drops a fetcher that has nothing to do. Its loop ends then.</summary>
    public bool TryRetire(MirrorFetcher fetcher)
    {
        lock (_gate)
        {
            return _fetchers.GetValueOrDefault(fetcher.Address) != fetcher
                || (!fetcher.HasWork && _fetchers.Remove(fetcher.Address));
        }
    }

    private static bool TryFinishPromotion(MirroredCopy copy, MirrorSavepoint? savepoint)
    {
        var partition = copy.Partition;
        // The image may be ahead of the partition, which then still takes batches.
        if (partition.Mirror is { IsPromoting: false })
        {
            return false;
        }

        if (copy.Withdrawals is null && savepoint?.Kept is not null && partition.HasTransactions)
        {
            try
            {
                // The last batches can be read only when they are flushed.
                if (partition.Log.FlushedOffset < partition.Log.EndOffset)
                {
                    return false;
                }

                copy.Withdrawals = WithdrawalsOf(partition, savepoint);
            }
            catch (IOException e)
            {
                copy.NoteObstacle($"The last transactions here cannot be read: {e.Message}");
                return false;
            }
        }

        return MirrorAppends.TryFinishPromotion(partition, copy.Epoch, copy.Withdrawals);
    }

    private static List<Withdrawal> WithdrawalsOf(Partition partition, MirrorSavepoint savepoint)
    {
        var saved = savepoint[partition.Id.Partition];
        var lines = savepoint.Kept!.Value.ToDictionary(one => one.ProducerId, one => one.UpTo);
        return CopiedTransactions.Withdrawals(
            CopiedTransactions.From(partition.Log, new Offset(saved.Stable)),
            stays: transaction =>
                transaction.Marker?.Value < saved.End
                || !new MarkerTime(transaction.Epoch, transaction.TimestampMs).IsAfter(
                    lines.GetValueOrDefault(transaction.ProducerId, MarkerTime.None)
                )
        );
    }

    private static void Interrupt(MirroredCopy copy)
    {
        if (copy.Cursor is { } cursor)
        {
            copy.Interrupt();
            cursor.Fetcher.Remove(cursor);
        }
    }

    /// <returns>Null unless this node leads the partition in the epoch, as a mirrored one.</returns>
    private MirroredCopy? CopyOf(TopicIdPartition id, LeaderEpoch epoch, MirroredTopic mark) =>
        partitions.Find(id) is not { View: { IsLeader: true } view } partition || view.LeaderEpoch != epoch ? null
        : _copies.GetValueOrDefault(id) is { } known && known.Partition == partition && known.Epoch == epoch ? known
        : new MirroredCopy(partition, epoch, mark, wake);

    private void Replace(Dictionary<TopicIdPartition, MirroredCopy> copies, List<MirroredCopy> active)
    {
        lock (_gate)
        {
            foreach (var copy in _active.Except(active))
            {
                Interrupt(copy);
            }

            Volatile.Write(ref _copies, copies);
            Volatile.Write(ref _active, active);
        }
    }

    /// <summary>Under the lock.</summary>
    private void Route(MirroredCopy copy, SourceLeader leader)
    {
        var isRecreated =
            copy.SourceTopicId != Guid.Empty && leader.TopicId != Guid.Empty && leader.TopicId != copy.SourceTopicId;
        if (
            copy.Cursor is { } cursor
            && (isRecreated || (leader.Error == ErrorCode.None && leader.Epoch > cursor.LeaderEpoch))
        )
        {
            Interrupt(copy);
        }

        if (!copy.WantsCursor)
        {
            return;
        }

        if (isRecreated)
        {
            var text =
                $"The source's topic was created again. Its id is {KafkaUuid.ToText(leader.TopicId)}, and was {KafkaUuid.ToText(copy.SourceTopicId)}.";
            copy.Suspect(cursor: null, new MirrorStop(MirrorStopKind.TopicRecreated, text));
        }
        else if (ObstacleOf(copy, leader) is { } obstacle)
        {
            copy.Fail(cursor: null, obstacle);
        }
        else
        {
            if (!_fetchers.TryGetValue(leader.Address, out var fetcher))
            {
                fetcher = new MirrorFetcher(leader.Address, _producers, limits, time);
                _fetchers.Add(leader.Address, fetcher);
            }

            var next = new MirrorCursor(copy, fetcher, leader.TopicId, leader.Epoch);
            copy.Begin(next);
            fetcher.Add(next);
        }
    }

    private string? ObstacleOf(MirroredCopy copy, SourceLeader leader) =>
        leader.Error != ErrorCode.None ? $"The source answers {leader.Error.KafkaName()}."
        : copy.Partition.Log.FenceReason is { } reason ? $"The log here takes no records: {reason}"
        : disk.IsFull ? MirrorFetcher.DiskIsFull
        : _fetchers.Count >= MaxFetchers && !_fetchers.ContainsKey(leader.Address)
            ? $"The source has more than {MaxFetchers} brokers."
        : null;
}

/// <param name="Topics">Empty if there is nothing to ask now.</param>
/// <param name="IsInDoubt">The last answer has not helped, so another broker should give the next.</param>
/// <param name="IsWaiting">A copy has no cursor, so the call has to be repeated soon.</param>
internal sealed record MetadataNeed(List<string> Topics, bool IsInDoubt, bool IsWaiting);
