using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Records;

namespace FlyMQ.Broker.Fetching;

/// <summary>
/// Lets a fetch wait until its partitions have the bytes that it lacks, or until the client has to know something else about one of them. It holds no records and compares
/// only byte counts. A partition that changes costs one subtraction, however many partitions the fetch watches, and wakes the fetch once at most.
/// </summary>
/// <param name="places">How many partitions the fetch has.</param>
/// <param name="missingBytes">How many bytes the fetch lacks.</param>
internal sealed class FetchWaiter(int places, long missingBytes) : IPartitionWatcher, IDisposable
{
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _woken = new(TaskCreationOptions.RunContinuationsAsynchronously);
    // Rented, because a consumer of thousands of partitions would fill the large object heap. Null once the fetch is over: a partition may still be calling then.
    private WatchedPartition[]? _watched = ArrayPool<WatchedPartition>.Shared.Rent(places);
    private long _missingBytes = missingBytes;

    /// <summary>Watches a partition. Bytes that it has gained since <paramref name="seen"/> count too.</summary>
    /// <param name="place">The partition's place in the fetch.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="seen">The state of the partition when the fetch read it.</param>
    /// <param name="fetchOffset">The offset that the client asked for.</param>
    /// <param name="room">How many more bytes of it the answer may hold.</param>
    public void Watch(int place, Partition partition, ReadView seen, Offset fetchOffset, long room)
    {
        _watched![place] = new WatchedPartition(partition, seen, fetchOffset, room);
        partition.Watch(this, place);
        if (!ReferenceEquals(partition.View, seen))
        {
            OnAdvanced(partition, place);
        }
    }

    public void OnAdvanced(Partition partition, int place)
    {
        lock (_lock)
        {
            if (_watched is null)
            {
                return;
            }

            ref var watched = ref _watched[place];
            var view = partition.View;
            var more = Math.Min(view.ReadableBytes - watched.Seen.ReadableBytes, watched.Room);
            _missingBytes -= Math.Max(0, more - watched.More);
            watched.More = Math.Max(watched.More, more);
            if (_missingBytes > 0 && !watched.HasOtherNews(view))
            {
                return;
            }
        }

        // The fetch goes on elsewhere: this thread is the journal's, or a producer's.
        _woken.TrySetResult();
    }

    /// <summary>Returns when there is enough, when a partition has other news, or when the time is over.</summary>
    public async ValueTask WaitAsync(TimeSpan timeout, TimeProvider time, CancellationToken aborted)
    {
        try
        {
            await _woken.Task.WaitAsync(timeout, time, aborted).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            // The fetch answers with the records there are.
        }
    }

    public void Dispose()
    {
        WatchedPartition[] watched;
        lock (_lock)
        {
            if (_watched is null)
            {
                return;
            }

            watched = _watched;
            _watched = null;
        }

        for (var place = 0; place < places; place++)
        {
            watched[place].Partition?.Unwatch(this, place);
        }

        ArrayPool<WatchedPartition>.Shared.Return(watched, clearArray: true);
    }

    private struct WatchedPartition(Partition partition, ReadView seen, Offset fetchOffset, long room)
    {
        private readonly Offset _fetchOffset = fetchOffset;
        public readonly Partition? Partition = partition;
        public readonly ReadView Seen = seen;
        public readonly long Room = room;
        public long More;

        /// <summary>True when the client has to know at once that the leader epoch or the leader has changed, or that its offset is deleted. Also when a transaction has ended, which frees records that were counted before, and when a download has ended.</summary>
        public readonly bool HasOtherNews(ReadView view) =>
            view.IsLeader != Seen.IsLeader || view.LeaderEpoch != Seen.LeaderEpoch || view.LogStartOffset > _fetchOffset
            || (Seen.LastStableOffset < Seen.HighWatermark && view.LastStableOffset > Seen.LastStableOffset)
            || (view.Tier?.Loads != Seen.Tier?.Loads && _fetchOffset < view.LocalStartOffset);
    }
}
