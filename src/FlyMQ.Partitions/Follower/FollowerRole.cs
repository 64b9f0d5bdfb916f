using System.Buffers;
using FlyMQ.Partitions.Leader;
using FlyMQ.Partitions.Replication;
using FlyMQ.Partitions.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Follower;

/// <summary>
/// A partition as a follower in one leader epoch. Once the role has ended its methods change nothing, because an answer
/// may have been on its way while the leader changed. The partition's lock guards the fields that are not volatile.
/// </summary>
/// <param name="former">The last such role of this partition. Its consumers may still be there.</param>
public sealed class FollowerRole(Partition partition, LeaderEpoch epoch, FollowerRole? former)
{
    /// <summary>A follower asks for prompt high watermarks for so long after a consumer's fetch.</summary>
    private const int ReaderLeaseMs = 60_000;

    private PendingAcks? _flushes;
    private string? _obstacle = former?._obstacle;
    private long _hasReadersUntilMs = former?._hasReadersUntilMs ?? 0;
    private long _leadersStart = former?._leadersStart ?? 0;
    private volatile bool _hasLostLeader = former?._hasLostLeader ?? false;
    private bool _hasRefusedCut;
    private (Offset CleanOnAll, Offset Goal, bool IsPlain) _cleaning;

    public LeaderEpoch Epoch => epoch;

    public long BeganAtMs { get; } = partition.MonotonicMs();

    /// <summary>The leader lacks committed records that this replica has. It keeps them, and does not follow.</summary>
    public bool KeepsLostRecords => Volatile.Read(ref _hasRefusedCut) && !partition.MayCutCommitted;

    /// <summary>Below it this log is known to be the leader's too, and committed.</summary>
    public Offset LeadersWatermark { get; private set; } = former?.LeadersWatermark ?? Offset.Zero;

    /// <summary>The leader's last word on how far all replicas have cleaned, and should clean.</summary>
    public (Offset CleanOnAll, Offset Goal) Cleaning =>
        (_cleaning.IsPlain ? _cleaning.CleanOnAll : Offset.Zero, _cleaning.Goal);

    /// <summary>Under the lock. The log reaches a high watermark that the leader has told after its last gap was copied.</summary>
    public bool HasCaughtUp { get; private set; }

    /// <inheritdoc cref="ReplicaPosition.IsPlain"/>
    public bool IsPlain => Log.CleanUpTo > Offset.Zero && Log.IsPlain;

    /// <summary>
    /// Consumers are sent away until the leader answers again. A node that is cut off does not learn that it has left
    /// the ISR, and they would wait there in vain.
    /// </summary>
    public bool HasLostLeader => _hasLostLeader;

    private IPartitionLog Log => partition.Log;

    private bool HasReaders =>
        Volatile.Read(ref _hasReadersUntilMs) is > 0 and var untilMs && partition.MonotonicMs() < untilMs;

    /// <summary>Under the lock.</summary>
    private bool CanFollow =>
        partition.Follower == this && partition.KnowsProducers && partition.Remote?.Bounds.GivesUp(Log) != true;

    /// <summary>What to tell the leader; absent while this replica cannot follow. May read files.</summary>
    public ReplicaPosition Position()
    {
        partition.TryLoadProducers();
        lock (partition.Gate)
        {
            var isBroken = partition.IsFenced || partition.OldCopy is { IsOutdated: true };
            if (!CanFollow || KeepsLostRecords || (!isBroken && ConfirmedLog.IsAwaitedBy(partition)))
            {
                return new ReplicaPosition(partition.Id, FollowerState.Absent);
            }

            var (start, end) = (Log.StartOffset, Log.EndOffset);
            var state = isBroken ? FollowerState.Broken : FollowerState.Fetching;
            var last = end > start ? Log.LatestEpoch : LeaderEpoch.None;
            return new ReplicaPosition(partition.Id, state, epoch, start, Log.FlushedOffset, end, last)
            {
                CleanUpTo = ConfirmedLog.CleanUpToOf(partition),
                IsPlain = IsPlain,
                CleanGoal = Log.CleanGoal,
                HasReaders = HasReaders,
            };
        }
    }

    /// <summary>Appends the leader's batches as they are, and takes what it says of its own log.</summary>
    /// <param name="end">The end of the position that the answer is for.</param>
    /// <returns>False if not all of them were taken.</returns>
    public bool Append(Offset end, in ReplicaAnswer said, ReadOnlyMemory<byte> batches)
    {
        Volatile.Write(ref _leadersStart, said.Start.Value);
        if (BatchChecks.FindFault(batches, end) is { } fault)
        {
            SayCannotFollow($"The leader has sent a damaged batch: {fault}.");
            return false;
        }

        if (partition.OldCopy?.MayAppend(batches, end) == false)
        {
            return false;
        }

        var reader = new RecordBatchReader(batches);
        var nowMs = partition.NowMs();
        var stored = LogFault.None;
        bool advanced;
        bool fits;
        lock (partition.Gate)
        {
            // The first offset falls when a replica begins again with an empty log.
            _cleaning = (said.CleanOnAll, said.CleanGoal, said.IsPlain);
            if (!CanFollow || partition.IsFenced || Log.EndOffset != end)
            {
                return false;
            }

            var gapsBelow = Log.GapsBelow;
            while (stored == LogFault.None && reader.MoveNext() && reader.Header.BaseOffset >= Log.EndOffset)
            {
                var (batch, header) = (new ReadOnlySequence<byte>(reader.Current), reader.Header);
                stored = partition.Store(batch, header, header.BaseOffset, header.LeaderEpoch, default, nowMs);
            }

            LeadersWatermark = Offset.Min(said.Offset, Log.EndOffset);
            HasCaughtUp = said.Offset <= Log.EndOffset && Log.GapsBelow == gapsBelow;
            partition.ProducerKeeper.Expire(nowMs);
            _hasLostLeader = false;
            advanced = partition.PublishChange();
            fits = batches.IsEmpty || Log.EndOffset > end || stored != LogFault.None;
        }

        if (advanced)
        {
            partition.NotifyReaders();
        }

        if (!fits)
        {
            Log.Fence($"It ends at offset {end}, inside a batch of its leader's log.");
        }

        return fits && stored == LogFault.None;
    }

    /// <summary>Completes when the log is flushed up to an offset, when the role ends, or when the time is over.</summary>
    public Task WhenFlushedAsync(Offset end, int timeoutMs)
    {
        lock (partition.Gate)
        {
            // The log may have been cut since.
            end = Offset.Min(end, Log.EndOffset);
            return partition.Flushed >= end || partition.IsFenced || partition.Follower != this
                ? Task.CompletedTask
                : (_flushes ??= partition.NewPendingAcks()).Add(end, timeoutMs, default).Task;
        }
    }

    /// <summary>Cuts the log where it parts from the leader's (KIP-101, KIP-279). May read files.</summary>
    /// <param name="said">Has the leader's last epoch that is not after this log's last, and where it ends there.</param>
    public Task TruncateAsync(in ReplicaAnswer said)
    {
        var offset = Offset.Min(said.Offset, Log.EndOfEpoch(said.Epoch).EndOffset);
        if (!TryGiveUpFrom(Offset.Max(offset, said.Start)))
        {
            return Task.CompletedTask;
        }

        var start = Log.StartOffset;
        var isOutside =
            offset < start
            || offset >= Log.EndOffset
            || (start > Offset.Zero && Log.Locate(offset, mayReadFiles: true)?.BaseOffset < start);
        if (!isOutside)
        {
            return CutAsync(offset, Log.TruncateAsync);
        }

        lock (partition.Gate)
        {
            if (!CanFollow)
            {
                return Task.CompletedTask;
            }
        }

        Log.Fence($"It parts from its leader's log at offset {offset}, where it cannot be cut.");
        return Task.CompletedTask;
    }

    /// <summary>
    /// The last defence against a leader that should not have been elected. Only an unclean election gives up
    /// committed records.
    /// </summary>
    /// <returns>False if this log has such records from an offset on, and has to keep them.</returns>
    public bool TryGiveUpFrom(Offset offset)
    {
        var view = partition.View;
        if (Offset.Max(offset, view.LocalStartOffset) >= view.HighWatermark || partition.MayCutCommitted)
        {
            return true;
        }

        if (partition.Follower == this && !Interlocked.Exchange(ref _hasRefusedCut, true))
        {
            partition.Events.KeepsCommitted(Offset.Max(offset, view.LocalStartOffset), view.HighWatermark);
        }

        return false;
    }

    /// <summary>Has a log that ends at offset 0 begin where the leader's does.</summary>
    public Task SkipToAsync(Offset start) => CutAsync(start, Log.SkipToAsync);

    /// <summary>Has such a log begin where the bucket's records end. It stays as it is if the bucket does not answer.</summary>
    public async Task SkipToTieredEndAsync(IRemoteLog remote)
    {
        var bounds = remote.Bounds;
        var loaded = bounds.HasRecords
            ? await remote.LoadProducersAsync().ConfigureAwait(false)
            : new ProducerSnapshot(bounds.Next, []);
        if (loaded is { } producers && partition.Remote == remote)
        {
            await CutAsync(producers.Offset, _ => Log.SkipToAsync(producers), onlyIfEmpty: true).ConfigureAwait(false);
        }
    }

    /// <summary>Deletes what the leader has deleted, as far as this replica knows it to be committed.</summary>
    public async Task AdoptStartAsync(Offset leadersStart)
    {
        try
        {
            ValueTask advance;
            lock (partition.Gate)
            {
                if (!CanFollow || partition.IsFenced)
                {
                    return;
                }

                advance = Log.AdvanceStartOffsetAsync(Offset.Min(leadersStart, partition.View.HighWatermark));
            }

            await advance.ConfigureAwait(false);
        }
        catch (IOException e)
        {
            SayCannotFollow(e.Message);
        }
    }

    /// <inheritdoc cref="Partition.ReadAnyReplica"/>
    public PartitionRead Read(ReadView view, in PartitionReadRequest request)
    {
        Volatile.Write(ref _hasReadersUntilMs, partition.MonotonicMs() + ReaderLeaseMs);
        var read = partition.Reader.Read(view, request, mayFollow: true);
        if (read.Error == ErrorCode.OffsetOutOfRange && request.Offset.Value < Volatile.Read(ref _leadersStart))
        {
            return read;
        }

        return read.Error is ErrorCode.OffsetOutOfRange or ErrorCode.KafkaStorageError || read.Diverging is not null
            ? read with
            {
                Error = ErrorCode.NotLeaderOrFollower,
                Diverging = null,
            }
            : read;
    }

    public void NoteLeaderLost() => _hasLostLeader = true;

    /// <summary>Under the lock. The log was cut.</summary>
    public void ForgetAbove(Offset end) => LeadersWatermark = Offset.Min(LeadersWatermark, end);

    /// <summary>Under the lock.</summary>
    public void OnFlushed(Offset flushed) => _flushes?.CompleteUpTo(flushed);

    /// <summary>Under the lock.</summary>
    public void FailWaiters(ErrorCode error) => _flushes?.FailAll(error);

    /// <summary>Under the lock.</summary>
    public void End()
    {
        FailWaiters(ErrorCode.NotLeaderOrFollower);
        _flushes?.Dispose();
    }

    private async Task CutAsync(Offset end, Func<Offset, ValueTask> cut, bool onlyIfEmpty = false)
    {
        if (!Log.HasRoomToCut)
        {
            // A leader that hands over for want of room comes here at once. Its next fetch gets the same answer.
            SayCannotFollow("The disk is too full to cut the log.");
            return;
        }

        ReadView before;
        lock (partition.Gate)
        {
            // Only an empty log can skip, and this one may have got records while the bucket was asked.
            if (!CanFollow || (onlyIfEmpty && Log.EndOffset > Offset.Zero))
            {
                return;
            }

            before = partition.View;
            partition.BeginCut(end);
        }

        try
        {
            if (end < before.EndOffset)
            {
                partition.Events.Truncates(before, end);
            }

            await cut(end).ConfigureAwait(false);
        }
        catch (IOException e)
        {
            SayCannotFollow(e.Message);
        }
        finally
        {
            partition.EndCut();
        }
    }

    // Once for each reason, because the fetcher tries again many times a second.
    private void SayCannotFollow(string reason)
    {
        if (Interlocked.Exchange(ref _obstacle, reason) != reason)
        {
            partition.Events.CannotFollow(reason);
        }
    }
}
