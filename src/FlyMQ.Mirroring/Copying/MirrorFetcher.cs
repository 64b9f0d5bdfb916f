using FlyMQ.Client.Brokers;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Mirroring;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Mirroring.Copying;

/// <summary>
/// Copies the partitions of one mirror that this node leads from one broker of the source: makes the fetches of a
/// session (KIP-227), and applies their answers. It has no connection, thread or timer. One loop owns it; any thread may
/// call <see cref="Add"/> and <see cref="Remove"/>.
/// </summary>
internal sealed class MirrorFetcher(
    BrokerAddress address,
    MirroredProducers producers,
    MirrorLimits limits,
    TimeProvider time
)
{
    public const string DiskIsFull = "The disk here is full.";

    /// <summary>The first version that tells of a diverging epoch, and the last that names topics. Kafka 2.8 has no later one.</summary>
    public const short EpochsVersion = 12;

    /// <summary>With its envelope such an answer fits a pooled buffer.</summary>
    public const int MaxBytes = (2 << 20) - (128 << 10);

    private const int MinBytes = 64 << 10;
    private const int LongWaitMs = 500,
        ShortWaitMs = 50;

    /// <summary>An append counts for so much more than its own bytes, which bounds their number too.</summary>
    private const int BytesOfAppend = 256;

    // Guards itself.
    private readonly List<MirrorCursor> _changed = [];

    private readonly Dictionary<Key, Entry> _entries = [];
    private readonly Dictionary<Guid, string> _names = [];
    private readonly HashSet<Entry> _toTell = [];

    // The entries whose start may be behind the source's.
    private readonly HashSet<Entry> _deleting = [];
    private readonly Queue<(MirrorCursor Cursor, Offset End, int Bytes)> _uncommitted = [];
    private long _uncommittedBytes;
    private int _sessionId;
    private int _sessionEpoch;
    private bool _usesIds;
    private int _maxBytes = MaxBytes;
    private long _answers;
    private long _answeredAtMs = -1;

    public BrokerAddress Address => address;

    public MirroredProducers Producers => producers;

    public MirrorLimits Limits => limits;

    /// <summary>Whether the source tells if its log parts from the epoch that a fetch names.</summary>
    public bool JudgesEpochs { get; private set; }

    /// <summary>Hears of a new cursor.</summary>
    public Action? Added { get; set; }

    /// <summary>The time of day of the last answer that has told of all news. Any thread.</summary>
    public long AnsweredAtMs => Volatile.Read(ref _answeredAtMs);

    /// <summary>The partitions that an answer can name.</summary>
    public int Count => _entries.Count;

    public bool HasWork
    {
        get
        {
            lock (_changed)
            {
                return _changed.Exists(cursor => !cursor.HasEnded)
                    || _entries.Values.Any(entry => !entry.Cursor.HasEnded);
            }
        }
    }

    public void Add(MirrorCursor cursor)
    {
        Remove(cursor);
        Added?.Invoke();
    }

    /// <summary>Has the next fetch forget a cursor that another thread has ended.</summary>
    public void Remove(MirrorCursor cursor)
    {
        lock (_changed)
        {
            _changed.Add(cursor);
        }
    }

    /// <summary>The request for the first offsets that cursors need; null if none does.</summary>
    public ListOffsetsRequest? NextListing()
    {
        var asking = _toTell.Where(entry => entry.Cursor is { NeedsStart: true, HasEnded: false });
        var topics = asking
            .GroupBy(entry => entry.Key.Topic, StringComparer.Ordinal)
            .Select(topic => new ListOffsetsRequest.ListOffsetsTopic
            {
                Name = topic.Key,
                Partitions =
                [
                    .. topic.Select(entry => new ListOffsetsRequest.ListOffsetsPartition
                    {
                        PartitionIndex = entry.Key.Partition,
                        CurrentLeaderEpoch = entry.Cursor.LeaderEpoch,
                        Timestamp = ListOffsetsTimestamp.Earliest,
                    }),
                ],
            });
        return asking.Any()
            ? new ListOffsetsRequest
            {
                ReplicaId = -1,
                TimeoutMs = 10_000,
                Topics = [.. topics],
            }
            : null;
    }

    public void Apply(ListOffsetsResponse answer)
    {
        foreach (var topic in answer.Topics)
        {
            foreach (var found in topic.Partitions)
            {
                if (
                    _entries.GetValueOrDefault(new(topic.Name, found.PartitionIndex))?.Cursor is { NeedsStart: true } at
                )
                {
                    at.OnStart(found.ErrorCode, new Offset(found.Offset));
                }
            }
        }

        foreach (var entry in _toTell.Where(entry => entry.Cursor.NeedsStart))
        {
            entry.Cursor.Fail("The source does not tell its first offset.");
        }
    }

    /// <summary>Makes the next fetch. Its answer, or <see cref="Fail"/>, has to follow.</summary>
    /// <param name="newestVersion">The newest that both sides know.</param>
    /// <param name="allowedBytes">What the throttle allows.</param>
    /// <returns>Null if there is nothing to fetch.</returns>
    public (FetchRequest Request, short Version)? NextFetch(short newestVersion, int allowedBytes)
    {
        JudgesEpochs = newestVersion >= EpochsVersion;
        _deleting.RemoveWhere(FollowStart);
        var gone = TakeChanges();
        if (_entries.Count == 0)
        {
            ResetSession();
            _names.Clear();
            return null;
        }

        if (_usesIds && _toTell.Any(entry => entry.Cursor.TopicId == Guid.Empty))
        {
            ResetSession();
        }

        var isFull = _sessionEpoch == 0;
        if (isFull)
        {
            _usesIds = newestVersion > EpochsVersion && _entries.Values.All(e => e.Cursor.TopicId != Guid.Empty);
        }

        var request = new FetchRequest
        {
            MaxWaitMs = _deleting.Count > 0 ? ShortWaitMs : LongWaitMs,
            MinBytes = 1,
            MaxBytes = Math.Min(_maxBytes, allowedBytes),
            SessionId = _sessionId,
            SessionEpoch = _sessionEpoch,
            ForgottenTopicsData = isFull ? [] : Forgotten(gone),
        };
        // A source without a session for this client serves the partitions in this order.
        foreach (var entry in isFull ? _entries.Values.OrderBy(entry => entry.ServedIn) : _toTell.AsEnumerable())
        {
            Tell(entry, request.Topics);
        }

        _toTell.Clear();
        return (request, _usesIds ? newestVersion : Math.Min(newestVersion, EpochsVersion));
    }

    /// <summary>Applies the answer to the last fetch, and changes its records in place. May read files.</summary>
    /// <param name="tookMs">The time from the request to the end of the answer.</param>
    /// <returns>The bytes that were appended.</returns>
    public int Apply(FetchResponse answer, long tookMs)
    {
        if (answer.ErrorCode != ErrorCode.None)
        {
            // Without topic ids, the next fetch could not tell a topic that was created again meanwhile.
            Fail($"The source answers {answer.ErrorCode.KafkaName()}.", isSlow: false);
            return 0;
        }

        var (bytes, wasFull) = (0, _sessionEpoch == 0);
        _answers++;
        using (AppendGroup.Begin())
        {
            foreach (var topic in answer.Responses)
            {
                var name = _usesIds ? _names.GetValueOrDefault(topic.TopicId, "") : topic.Topic;
                foreach (var data in topic.Partitions)
                {
                    bytes += _entries.TryGetValue(new(name, data.PartitionIndex), out var entry)
                        ? Apply(entry, data)
                        : 0;
                }
            }
        }

        // A source that throttles this client leaves its news out.
        var isThrottled = answer is { ThrottleTimeMs: > 0, Responses.Count: 0 };
        if (!isThrottled)
        {
            Volatile.Write(ref _answeredAtMs, time.GetUtcNow().ToUnixTimeMilliseconds());
        }

        var hasSession = answer.SessionId != 0 && !(wasFull && isThrottled);
        (_sessionId, _sessionEpoch) = (answer.SessionId, hasSession ? (_sessionEpoch % int.MaxValue) + 1 : 0);
        _maxBytes = tookMs < 2 * LongWaitMs ? Math.Min(MaxBytes, 2 * _maxBytes) : _maxBytes;
        return bytes;
    }

    /// <summary>Stops the partition that has made the last answer too large. <see cref="Fail"/> has to follow.</summary>
    public void Refuse(OversizedBatch batch, int largestBatch)
    {
        var name = _usesIds ? _names.GetValueOrDefault(batch.TopicId, "") : batch.Topic;
        _entries.GetValueOrDefault(new(name, batch.Partition))?.Cursor.OnOversized(batch.Bytes, largestBatch);
    }

    /// <summary>Ends all cursors.</summary>
    /// <param name="isSlow">No answer has come, perhaps because it was too large for the link.</param>
    public void Fail(string error, bool isSlow)
    {
        TakeChanges();
        foreach (var entry in _entries.Values)
        {
            entry.Cursor.Fail(error);
            _toTell.Add(entry);
        }

        TakeChanges();
        ResetSession();
        _maxBytes = isSlow ? Math.Max(MinBytes, _maxBytes / 4) : _maxBytes;
    }

    /// <summary>
    /// The append that has to be committed before the next fetch; null if there is room. The caller ends its cursor if
    /// that takes long, so that one partition does not hold up the others.
    /// </summary>
    public (MirrorCursor Cursor, Offset End)? Backlog()
    {
        while (_uncommitted.TryPeek(out var oldest))
        {
            if (!oldest.Cursor.HasEnded && oldest.Cursor.Copy.Partition.View.HighWatermark < oldest.End)
            {
                return _uncommittedBytes > limits.WindowBytes ? (oldest.Cursor, oldest.End) : null;
            }

            _uncommittedBytes -= _uncommitted.Dequeue().Bytes;
        }

        return null;
    }

    /// <summary>Ends a cursor whose records are not committed in time.</summary>
    public void GiveUpOn(MirrorCursor cursor)
    {
        cursor.Fail("Too few replicas here have the records that were copied last.");
        Remove(cursor);
    }

    private static List<FetchRequest.ForgottenTopic> Forgotten(List<Entry> gone) =>
        [
            .. gone.GroupBy(entry => (entry.Key.Topic, entry.Cursor.TopicId))
                .Select(topic => new FetchRequest.ForgottenTopic
                {
                    Topic = topic.Key.Topic,
                    TopicId = topic.Key.TopicId,
                    Partitions = [.. topic.Select(entry => entry.Key.Partition)],
                }),
        ];

    private void Tell(Entry entry, List<FetchRequest.FetchTopic> topics)
    {
        if (topics.Count == 0 || topics[^1].Topic != entry.Key.Topic)
        {
            topics.Add(new FetchRequest.FetchTopic { Topic = entry.Key.Topic, TopicId = entry.Cursor.TopicId });
        }

        entry.Told = entry.Cursor.Position;
        topics[^1]
            .Partitions.Add(
                new FetchRequest.FetchPartition
                {
                    Partition = entry.Key.Partition,
                    CurrentLeaderEpoch = entry.Cursor.LeaderEpoch,
                    FetchOffset = entry.Told.Offset.Value,
                    LastFetchedEpoch = JudgesEpochs ? entry.Told.LastEpoch : -1,
                    PartitionMaxBytes = MaxBytes,
                }
            );
    }

    private void ResetSession() => _sessionEpoch = 0;

    private int Apply(Entry entry, FetchResponse.PartitionData data)
    {
        var cursor = entry.Cursor;
        var bytes = cursor.HasEnded || entry.AnsweredIn == _answers ? 0 : cursor.OnAnswer(data);
        entry.AnsweredIn = _answers;
        if (bytes > 0)
        {
            entry.ServedIn = _answers;
            _uncommitted.Enqueue((cursor, cursor.End, bytes + BytesOfAppend));
            _uncommittedBytes += bytes + BytesOfAppend;
        }

        _deleting.Add(entry);
        if (cursor.HasEnded || cursor.NeedsStart || cursor.Position != entry.Told)
        {
            _toTell.Add(entry);
        }

        return bytes;
    }

    /// <returns>True if nothing is left to do.</returns>
    private bool FollowStart(Entry entry)
    {
        var isDone = entry.Cursor.HasEnded || !entry.Cursor.FollowStart();
        if (entry.Cursor.HasEnded)
        {
            _toTell.Add(entry);
        }

        return isDone;
    }

    /// <returns>The entries whose cursors have ended.</returns>
    private List<Entry> TakeChanges()
    {
        lock (_changed)
        {
            foreach (var cursor in _changed)
            {
                var key = new Key(cursor.Copy.Partition.Topic, cursor.Copy.Partition.Id.Partition);
                var known = _entries.GetValueOrDefault(key);
                if (known?.Cursor == cursor)
                {
                    _toTell.Add(known);
                }
                else if (!cursor.HasEnded)
                {
                    Replace(known, new Entry(key, cursor));
                }
            }

            _changed.Clear();
            List<Entry> gone = [.. _toTell.Where(entry => entry.Cursor.HasEnded)];
            foreach (var entry in gone)
            {
                _toTell.Remove(entry);
                if (_entries.GetValueOrDefault(entry.Key) == entry)
                {
                    _entries.Remove(entry.Key);
                }
            }

            gone.RemoveAll(entry => _entries.ContainsKey(entry.Key));
            return gone;
        }
    }

    private void Replace(Entry? known, Entry entry)
    {
        if (known is not null)
        {
            // A session tells nothing of a partition that it has already, unless something has changed.
            ResetSession();
        }

        _entries[entry.Key] = entry;
        _names[entry.Cursor.TopicId] = entry.Key.Topic;
        _toTell.Add(entry);
    }

    private readonly record struct Key(string Topic, int Partition);

    private sealed class Entry(Key key, MirrorCursor cursor)
    {
        public Key Key => key;

        public MirrorCursor Cursor => cursor;

        /// <summary>The position that the source has.</summary>
        public (Offset Offset, int LastEpoch) Told { get; set; }

        /// <summary>The number of the last answer that has named it.</summary>
        public long AnsweredIn { get; set; }

        /// <summary>The number of the last answer with records for it.</summary>
        public long ServedIn { get; set; }
    }
}

/// <param name="MaxOpenedBytes">Bounds each batch that a proof decompresses.</param>
/// <param name="WindowBytes">What one fetcher may have appended that is not committed yet.</param>
internal sealed record MirrorLimits(int MaxOpenedBytes, int WindowBytes = 8 << 20);
