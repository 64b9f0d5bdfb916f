using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Tracing;
using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using PartitionData = FlyMQ.Protocol.Messages.Data.FetchResponse.PartitionData;

namespace FlyMQ.Broker.Fetching;

/// <summary>
/// One fetch: reads its partitions in the order of the request, waits while there is less than the client wants, and makes the answer. While it waits it keeps only
/// the sizes of the records, because producers need the memory that holds them. It reads the records again before it answers.
/// </summary>
internal sealed class FetchRound(FetchServices services, FetchRequest request, FetchContext fetch, RequestContext context, RequestTracing? tracing)
{
    private const short BatchesSince = 4, TopicIdsSince = 13;

    /// <summary>The maximum number of unknown partitions in a fetch that waits. With more, the fetch is answered at once, because their names would stay in memory.</summary>
    private const int MaxMissing = 1000;

    /// <summary>An answer with so many batches of the tails is full, however few bytes they have.</summary>
    private const int MaxHeldBatches = 16_384;

    /// <summary>A fetch without any record waits this long for the bucket, even if its client asks for less. Tools take an empty answer for the end.</summary>
    private const int BucketWaitMs = 2000;

    /// <summary>A fetch looks this often whether its client may still wait.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(5);

    private readonly Slot[] _slots = new Slot[fetch.Partitions.Count];
    private readonly int _maxBytes = Math.Clamp(request.MaxBytes, 0, Math.Min(services.Limits.MaxBytes, IsOfReplica(request) ? int.MaxValue : context.Quotas.MaxFetchBytes(context)));
    private readonly int _weight = fetch.Partitions.Sum(static p => p.Key.Weight) + FetchKey.WeightOf(context.ClientId ?? "");
    private readonly long _began = services.Time.GetTimestamp();
    private readonly ClientRack? _rack = IsOfReplica(request) ? null : services.Racks?.RackOf(request.RackId);
    private FetchTrace? _trace = tracing?.Fetch(context, fetch.Partitions.Count);
    private int _bytes;
    private int _heldBatches;
    private long _readableBytes;
    private bool _mustAnswerNow;
    private bool _foundPartitions;
    private int _missing;
    private int _loading;

    /// <summary>True while the client wants to wait for more bytes than there are, and has a partition that may bring them.</summary>
    public bool ShouldWait => LackingBytes > 0 && !_mustAnswerNow && _foundPartitions && context.Client.MayWait && TimeLeft > TimeSpan.Zero;

    /// <summary>The bytes of the records that were read last.</summary>
    public int Bytes => _bytes;

    /// <summary>A broker fetches for its replica.</summary>
    public bool IsReplica => IsOfReplica(request);

    // A client may ask for more bytes than an answer may hold. Then a full answer is enough.
    private long LackingBytes => AwaitsBucket && (request.MinBytes <= 0 || LeftOf(request.MaxWaitMs) == TimeSpan.Zero) ? 1 : Math.Min(request.MinBytes, _maxBytes) - _readableBytes;

    private bool AwaitsBucket => _loading > 0 && _bytes == 0;

    private TimeSpan TimeLeft => LeftOf(request.MaxWaitMs) is var left && left == TimeSpan.Zero && AwaitsBucket ? LeftOf(BucketWaitMs) : left;

    // Whole milliseconds, rounded up, and never negative: timers cut fractions off, and take -1 for a wait without an end.
    private TimeSpan LeftOf(int waitMs) => TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling(waitMs - services.Time.GetElapsedTime(_began).TotalMilliseconds)));

    private static bool IsOfReplica(FetchRequest request) => request.ReplicaId >= 0 || request.ReplicaState is { ReplicaId: >= 0 };

    private static bool IsInFile(Partition? partition, long offset) => partition is not null && offset < partition.Log.TailStartOffset.Value && offset < partition.View.HighWatermark.Value;

    /// <summary>Reads all partitions for the first time.</summary>
    /// <returns>False if nothing was read, because too many partitions are queued for the disk.</returns>
    public async ValueTask<bool> TryReadAsync()
    {
        if (context.Client.Threads.FileReaders.IsCurrent || !ReadsFiles())
        {
            ReadAll();
            return true;
        }

        // Without the cap, a fetch that is larger than the limit could never read, even when alone.
        using var queued = services.Reading.TryEnter(context.Client.Network, Math.Min(_weight, services.Reading.MaxPerFetch));
        if (queued is null)
        {
            return false;
        }

        await OnFileReaderAsync(static round => round.ReadAll()).ConfigureAwait(false);
        return true;
    }

    /// <summary>Waits and reads again, as long as <see cref="ShouldWait"/> is true.</summary>
    /// <returns>False if the fetch may not wait, because it has too many unknown partitions, or other fetches already wait for too many partitions.</returns>
    public async ValueTask<bool> TryWaitAsync()
    {
        using var wait = _missing > MaxMissing ? null : services.Waiting.TryEnter(context.Client.Network, _weight);
        if (wait is null)
        {
            return false;
        }

        do
        {
            await WaitForMoreAsync().ConfigureAwait(false);
        }
        while (ShouldWait && wait.MayGoOn);
        return true;
    }

    private async ValueTask OnFileReaderAsync(Action<FetchRound> read)
    {
        await context.Client.Threads.ReaderShares.YieldAsync(context.Client.Network);
        // A client may disconnect with thousands of fetches still queued. Once one of them throws here, the connection skips the rest.
        context.Aborted.ThrowIfCancellationRequested();
        read(this);
    }

    private bool ReadsFiles()
    {
        for (var i = 0; i < _slots.Length; i++)
        {
            var (key, asked) = fetch.Partitions[i];
            services.Lookup.Find(context.Version >= TopicIdsSince, key.TopicId, key.Topic, key.Partition, out var partition);
            if (IsInFile(partition, asked.FetchOffset))
            {
                return true;
            }
        }

        return false;
    }

    private void ReadAll()
    {
        context.Client.Fetching.BeginsFetch(_began, request.MaxWaitMs, readsCommitted: request.IsolationLevel == 1);
        for (var i = 0; i < _slots.Length; i++)
        {
            Read(i);
            // Also without records: a group that waits at the end is not behind.
            if (!IsReplica && _slots[i] is { Partition: { } partition, Answer.ErrorCode: ErrorCode.None })
            {
                _slots[i].Trail = services.Attribution.Fetches(partition.Topic, partition.Id, context.ClientId, context.Client.Host, context.Client.Fetching, new Offset(fetch.Partitions[i].Request.FetchOffset));
            }
        }
    }

    /// <summary>Waits until there are enough bytes, a partition has other news, or some seconds are over. Then reads the partitions again that have records or have changed.</summary>
    private async ValueTask WaitForMoreAsync()
    {
        ReleaseRecords();
        var began = services.Time.GetTimestamp();
        using var waiter = new FetchWaiter(_slots.Length, LackingBytes);
        for (var i = 0; i < _slots.Length; i++)
        {
            ref readonly var slot = ref _slots[i];
            if (slot.Partition is { } partition)
            {
                waiter.Watch(i, partition, slot.Seen!, new Offset(fetch.Partitions[i].Request.FetchOffset), slot.Room);
            }
        }

        var timeLeft = TimeLeft;
        try
        {
            await waiter.WaitAsync(timeLeft < LongestWait ? timeLeft : LongestWait, services.Time, context.Aborted).ConfigureAwait(false);
        }
        finally
        {
            // Also when the client has gone: the wait was no work of the broker.
            context.Times.Add(RequestStage.Purgatory, services.Time.GetElapsedTime(began));
        }

        // Before anything is read: records of the tail hold memory that producers need.
        if (!context.Client.Threads.FileReaders.IsCurrent && ReadsFilesAgain())
        {
            await OnFileReaderAsync(static round => round.ReadAgain()).ConfigureAwait(false);
        }
        else
        {
            ReadAgain();
        }
    }

    private void ReadAgain()
    {
        (_bytes, _heldBatches, _readableBytes, _loading) = (0, 0, 0, 0);
        for (var i = 0; i < _slots.Length; i++)
        {
            if (HasToBeReadAgain(_slots[i]))
            {
                Read(i);
            }
        }
    }

    // Compares the partition's state instead of asking the waiter: more partitions may have changed since one of them woke this fetch.
    private static bool HasToBeReadAgain(in Slot slot) => slot.HasRecords || slot.IsLoading || (slot.Partition is { } partition && !ReferenceEquals(partition.View, slot.Seen));

    private bool ReadsFilesAgain()
    {
        for (var i = 0; i < _slots.Length; i++)
        {
            if (HasToBeReadAgain(_slots[i]) && IsInFile(_slots[i].Partition, fetch.Partitions[i].Request.FetchOffset))
            {
                return true;
            }
        }

        return false;
    }

    public FetchResponse Answer()
    {
        var response = new FetchResponse { SessionId = fetch.Session?.Id ?? 0 };
        FetchResponse.FetchableTopicResponse? topic = null;
        for (var i = 0; i < _slots.Length; i++)
        {
            var (key, asked) = fetch.Partitions[i];
            var answer = _slots[i].Answer;
            if (!IsReturned(key, answer))
            {
                answer.Records?.Dispose();
                continue;
            }

            CountConsumed(_slots[i], asked.FetchOffset, out var group);
            Trace(i, key, asked.FetchOffset, group);

            if (topic is null || topic.Topic != key.Topic || topic.TopicId != key.TopicId)
            {
                topic = new FetchResponse.FetchableTopicResponse { Topic = key.Topic, TopicId = key.TopicId };
                response.Responses.Add(topic);
            }

            topic.Partitions.Add(answer);
        }

        return response;
    }

    /// <summary>Gives back all records that were read.</summary>
    public void ReleaseRecords()
    {
        foreach (ref readonly var slot in _slots.AsSpan())
        {
            if (slot.Answer is { } answer)
            {
                answer.Records?.Dispose();
                answer.Records = SourceOf(null);
            }
        }
    }

    // Called once, when the answer is made, because records that were read and released did not reach the client. A client that fetches the same records twice is counted twice.
    private void CountConsumed(in Slot slot, long fetchOffset, out string? group)
    {
        group = null;
        // A broker that fetches for its replica consumes nothing, and neither does a search.
        if (IsReplica || context.Client.IsAdminApi || slot is not { Partition: { } partition, Answer.Records: { Length: > 0 } records })
        {
            return;
        }

        slot.Trail?.Delivered(fetchOffset, slot.Records, services.Time);
        var whose = services.Attribution.Of(partition.Topic, partition.Id.Partition, context.ClientId, context.Client.Host, context.Client.Fetching);
        group = whose.Group;
        var consumed = partition.Traffic.ConsumedBy(whose.Group);
        consumed.Fetched(slot.Records, records.Length);
        if (whose.Group is null)
        {
            partition.Traffic.CountUnattributed(whose.Reason, slot.Records);
        }

        context.Latency.Add(consumed.Latency);
    }

    private void Trace(int index, FetchKey key, long fetchOffset, string? group)
    {
        if (_trace is not { } trace)
        {
            return;
        }

        ref readonly var slot = ref _slots[index];
        var topic = slot.Partition?.Topic ?? key.Topic;
        if (slot.Answer.ErrorCode != ErrorCode.None)
        {
            trace.Failed(index, topic, key.Partition, fetchOffset, slot.Answer.ErrorCode);
        }
        else if (slot.Answer.Records is { Length: > 0 } records)
        {
            trace.Delivered(index, topic, slot.Partition!.Id, fetchOffset, records.Length, (int)slot.Records, group);
        }
    }

    private bool IsReturned(FetchKey key, PartitionData answer)
    {
        if (fetch.Session is not { } session)
        {
            return true;
        }

        lock (session.Lock)
        {
            var news = session.Find(key)?.IsNews(answer) ?? true;
            if (answer.Records is { Length: > 0 })
            {
                session.MoveToEnd(key);
            }

            return news || !fetch.IsIncremental;
        }
    }

    private void Read(int index)
    {
        var (key, asked) = fetch.Partitions[index];
        ref var slot = ref _slots[index];
        var answer = new PartitionData { PartitionIndex = key.Partition, HighWatermark = -1, Records = SourceOf(null) };
        slot.Answer = answer;
        answer.ErrorCode = context.Version < BatchesSince
            ? ErrorCode.UnsupportedForMessageFormat
            : services.Lookup.FindFor(context, IsReplica ? AclOperation.ClusterAction : AclOperation.Read, context.Version >= TopicIdsSince, key.TopicId, key.Topic, key.Partition, out slot.Partition);
        if (answer.ErrorCode != ErrorCode.None || slot.Partition is not { } partition)
        {
            answer.AbortedTransactions = [];
            // As in Kafka, a fetch waits for its other partitions. Otherwise a consumer of a deleted topic would ask again at once until it has new metadata.
            // A partition that disappears during the wait ends it.
            _missing += key.Weight;
            _mustAnswerNow |= slot.Seen is not null;
            return;
        }

        _foundPartitions = true;
        var readingSince = tracing?.Time.GetTimestamp() ?? 0;
        // Taken before the read: records that arrive in between may count twice, which wakes the fetch early. Taken after it, they could be missed.
        slot.Seen = partition.View;
        var maxBytes = _heldBatches >= MaxHeldBatches ? 0 : Math.Max(0, Math.Min(asked.PartitionMaxBytes, _maxBytes - _bytes));
        var wanted = new PartitionReadRequest(
            new Offset(asked.FetchOffset),
            maxBytes,
            AtLeastOneBatch: _bytes == 0,
            ReadCommitted: request.IsolationLevel == 1,
            new LeaderEpoch(asked.CurrentLeaderEpoch),
            new LeaderEpoch(asked.LastFetchedEpoch));
        if (TrySendToFollower(ref slot, partition, wanted))
        {
            return;
        }

        var read = _rack is { IsHere: true } ? partition.ReadAnyReplica(wanted) : partition.Read(wanted);
        if (read.Records is not null && !IsReplica)
        {
            _trace ??= tracing?.FetchOfSampled(context, _slots.Length, partition.Id, new Offset(asked.FetchOffset), read.NextOffset);
        }

        _trace?.Read(index, readingSince);
        context.Topic ??= partition.Topic;
        slot.Records = read.Records is null ? 0 : RecordsIn(partition, new Offset(asked.FetchOffset), read);
        Fill(answer, read);
        Count(ref slot, read, new Offset(asked.FetchOffset), maxBytes);
        _heldBatches += read.Records?.HeldBatches ?? 0;
        _mustAnswerNow |= read.Error != ErrorCode.None || read.Diverging is not null || _heldBatches >= MaxHeldBatches;
    }

    /// <summary>Answers with the follower in the client's rack instead of records (KIP-392), unless the leader has to tell of an error.</summary>
    private bool TrySendToFollower(ref Slot slot, Partition partition, in PartitionReadRequest wanted)
    {
        if (_rack is not { IsHere: false } rack || services.Racks!.FollowerFor(partition, rack.Name, context.Client.Listener, wanted.Offset) is not { } follower)
        {
            return false;
        }

        var read = partition.Read(wanted with { MaxBytes = 0, AtLeastOneBatch = false });
        read.Records?.Dispose();
        if (read.Error != ErrorCode.None || read.Diverging is not null)
        {
            return false;
        }

        Fill(slot.Answer, read with { Records = null });
        (slot.Answer.PreferredReadReplica, slot.HasRecords, _mustAnswerNow) = (follower, false, true);
        return true;
    }

    /// <summary>A partition that has more than the answer may hold counts as full, as in Kafka: waiting would not make it give more.</summary>
    private void Count(ref Slot slot, in PartitionRead read, Offset asked, int maxBytes)
    {
        var bytes = read.Records?.Length ?? 0;
        // Full means that the partition has more records, but the answer has no room for them. If nothing was read, other partitions have taken the room: the first batch of an answer is returned whatever
        // its size.
        var isFull = read.Records is null ? _bytes > 0 && asked < UpTo(read) : read.NextOffset < UpTo(read);
        (slot.HasRecords, slot.IsLoading) = (bytes > 0, read.IsLoading);
        _loading += read.IsLoading ? 1 : 0;
        slot.Room = isFull ? 0 : Math.Max(0, maxBytes - bytes);
        _bytes += bytes;
        _readableBytes += isFull ? Math.Max(bytes, maxBytes) : bytes;
    }

    // Only a cleaned log pays for a second look at the headers.
    private static long RecordsIn(Partition partition, Offset from, in PartitionRead read) =>
        read.TieredRecords ?? (read.ReadsFiles && from < partition.Log.GapsBelow ? partition.Log.CountRecords(from, read.NextOffset) : read.NextOffset - from);

    private Offset UpTo(in PartitionRead read) => request.IsolationLevel == 1 ? read.LastStableOffset : read.HighWatermark;

    private void Fill(PartitionData answer, in PartitionRead read)
    {
        answer.ErrorCode = read.Error;
        answer.Records = SourceOf(read.Records);
        if (read.Error != ErrorCode.None)
        {
            return;
        }

        answer.HighWatermark = read.HighWatermark.Value;
        answer.LastStableOffset = read.LastStableOffset.Value;
        answer.LogStartOffset = read.LogStartOffset.Value;
        answer.DivergingEpoch = read.Diverging is { } diverging
            ? new FetchResponse.EpochEndOffset { Epoch = diverging.Epoch.Value, EndOffset = diverging.EndOffset.Value }
            : null;
        // As in Kafka, null for a client that reads uncommitted records too.
        answer.AbortedTransactions = request.IsolationLevel != 1 ? null :
        [
            .. read.Aborted.Select(a => new FetchResponse.AbortedTransaction { ProducerId = a.ProducerId, FirstOffset = a.FirstOffset.Value }),
        ];
    }

    // Old clients do not take null for "nothing".
    private static IRecordsSource SourceOf(IRecordsSource? records) => records ?? Protocol.Messages.SequenceRecordsSource.Empty;

    private record struct Slot
    {
        /// <summary>Null when it was not found.</summary>
        public Partition? Partition;

        /// <summary>The state of the partition when it was read.</summary>
        public ReadView? Seen;

        public PartitionData Answer;

        /// <summary>Null unless the fetch is known to be a group's.</summary>
        public FetchTrail? Trail;

        /// <summary>The number of records in the answer from the fetch offset on.</summary>
        public long Records;

        public bool HasRecords;

        /// <summary>Its records are on their way from the bucket.</summary>
        public bool IsLoading;

        /// <summary>How many more bytes the answer may hold of this partition.</summary>
        public int Room;
    }
}
