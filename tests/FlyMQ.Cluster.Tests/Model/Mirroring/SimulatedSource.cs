using System.Buffers;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model.Mirroring;

/// <summary>
/// Two brokers of a mirror's source, which answer as Kafka's do: with sessions, diverging epochs, a last batch that is cut
/// off, and no offsets in an error. A broker's port is its id.
/// </summary>
internal sealed class SimulatedSource(World world, ClusterSettings settings)
{
    public const string ClusterId = "source";

    public static readonly Guid TopicId = new(2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2);

    private readonly Dictionary<int, Session> _sessions = [];
    private readonly (Offset End, long UntilMs)[] _watermarks = new (Offset, long)[settings.Partitions];
    private readonly bool _hasSessions = world.Chance(0.8);
    private readonly int _maxBytes = world.Any(100, 500, 1 << 20);
    private int _lastSession;

    public SourceLog[] Logs { get; } =
    [.. Enumerable.Range(0, settings.Partitions).Select(_ => new SourceLog(world, world.Any(0, 0, 37), keys: 12))];

    /// <summary>Kafka 2.8's, or one with topic ids.</summary>
    public short FetchVersion { get; } = world.Any<short>(12, 17);

    public long DownUntilMs { get; set; }

    public bool IsUp => world.NowMs >= DownUntilMs;

    /// <summary>The new leader's high watermark is behind for a while.</summary>
    public void ChangeLeader(int partition)
    {
        var log = Logs[partition];
        log.ChangeLeader();
        var behind = log.Batches.Count > 3 ? log.Batches[^world.Random.Next(1, 4)].Header.NextOffset : log.End;
        _watermarks[partition] = (behind, world.NowMs + world.Any(0, 100, 1500));
    }

    public void EvictSessions() => _sessions.Clear();

    public MetadataResponse Metadata() =>
        new()
        {
            ClusterId = ClusterId,
            Brokers =
            [
                .. Enumerable
                    .Range(1, 2)
                    .Select(id => new MetadataResponse.MetadataResponseBroker
                    {
                        NodeId = id,
                        Host = "source",
                        Port = id,
                    }),
            ],
            Topics =
            [
                new()
                {
                    Name = SimulatedCluster.TopicName,
                    TopicId = TopicId,
                    Partitions =
                    [
                        .. Logs.Select(
                            (log, index) =>
                                new MetadataResponse.MetadataResponsePartition
                                {
                                    PartitionIndex = index,
                                    LeaderId = log.Leader,
                                    LeaderEpoch = log.Epoch,
                                }
                        ),
                    ],
                },
            ],
        };

    public ListOffsetsResponse List(int broker, ListOffsetsRequest request) =>
        new()
        {
            Topics =
            [
                new()
                {
                    Name = SimulatedCluster.TopicName,
                    Partitions =
                    [
                        .. request
                            .Topics[0]
                            .Partitions.Select(asked => new ListOffsetsResponse.ListOffsetsPartitionResponse
                            {
                                PartitionIndex = asked.PartitionIndex,
                                ErrorCode = ErrorOf(broker, Logs[asked.PartitionIndex], asked.CurrentLeaderEpoch),
                                Offset = Logs[asked.PartitionIndex].Start.Value,
                            }),
                    ],
                },
            ],
        };

    /// <summary>Answers when there are records or errors, or when the request's time is over.</summary>
    public void Fetch(int broker, FetchRequest request, Action<FetchResponse> answer)
    {
        var session = request.SessionEpoch == 0 ? new Session() : _sessions.GetValueOrDefault(request.SessionId);
        if (session is null)
        {
            answer(new FetchResponse { ErrorCode = ErrorCode.FetchSessionIdNotFound });
            return;
        }

        Assert.Equal(session.Epoch++, request.SessionEpoch);
        if (request.SessionEpoch == 0 && _hasSessions)
        {
            _sessions.Remove(request.SessionId);
            _sessions[session.Id = ++_lastSession] = session;
        }

        foreach (var asked in request.Topics.SelectMany(topic => topic.Partitions))
        {
            session.Asked[asked.Partition] = asked;
        }

        foreach (var index in request.ForgottenTopicsData.SelectMany(topic => topic.Partitions))
        {
            session.Asked.Remove(index);
            session.Told.Remove(index);
        }

        var dueMs = world.NowMs + request.MaxWaitMs;
        Poll();

        void Poll()
        {
            var read = Read(broker, session, Math.Min(request.MaxBytes, _maxBytes));
            if (world.NowMs < dueMs && !read.Exists(IsUrgent))
            {
                world.After(25, Poll);
                return;
            }

            var topic = new FetchResponse.FetchableTopicResponse { Partitions = read.FindAll(session.TakeIfNews) };
            (topic.Topic, topic.TopicId) = FetchVersion > 12 ? ("", TopicId) : (SimulatedCluster.TopicName, Guid.Empty);
            answer(new FetchResponse { SessionId = session.Id, Responses = [topic] });
        }
    }

    private static bool IsUrgent(FetchResponse.PartitionData data) =>
        data.ErrorCode != ErrorCode.None || data.DivergingEpoch is not null || data.Records?.Length > 0;

    private static ErrorCode ErrorOf(int broker, SourceLog log, int epoch) =>
        epoch < log.Epoch ? ErrorCode.FencedLeaderEpoch
        : broker != log.Leader ? ErrorCode.NotLeaderOrFollower
        : ErrorCode.None;

    private List<FetchResponse.PartitionData> Read(int broker, Session session, int maxBytes)
    {
        var (read, left) = (new List<FetchResponse.PartitionData>(), maxBytes);
        foreach (var asked in session.Asked.Values)
        {
            read.Add(Read(broker, asked, left, isFirst: left == maxBytes));
            left = Math.Max(0, left - (read[^1].Records?.Length ?? 0));
        }

        return read;
    }

    private FetchResponse.PartitionData Read(int broker, FetchRequest.FetchPartition asked, int maxBytes, bool isFirst)
    {
        var (log, from) = (Logs[asked.Partition], new Offset(asked.FetchOffset));
        var end = asked.LastFetchedEpoch < 0 ? (-1, from) : log.EndOf(asked.LastFetchedEpoch);
        var diverges = end is var (epoch, offset) && (epoch < asked.LastFetchedEpoch || offset < from);
        var error = ErrorOf(broker, log, asked.CurrentLeaderEpoch);
        var isOutside = end is null || from < log.Start || (from > log.End && !diverges);
        var data = new FetchResponse.PartitionData { PartitionIndex = asked.Partition, HighWatermark = -1 };
        if (error != ErrorCode.None || isOutside)
        {
            data.ErrorCode = error != ErrorCode.None ? error : ErrorCode.OffsetOutOfRange;
            return data;
        }

        var (behind, untilMs) = _watermarks[asked.Partition];
        var watermark = world.NowMs < untilMs ? Offset.Max(log.Start, Offset.Min(behind, log.End)) : log.End;
        (data.HighWatermark, data.LogStartOffset) = (watermark.Value, log.Start.Value);
        data.LastStableOffset = Offset.Min(log.StableAt(watermark), watermark).Value;
        if (diverges)
        {
            data.DivergingEpoch = new() { Epoch = end!.Value.Item1, EndOffset = end.Value.Item2.Value };
            return data;
        }

        var batches = log.Batches.FindAll(batch =>
            batch.Header.NextOffset > from && batch.Header.NextOffset <= watermark
        );
        maxBytes = isFirst && batches.Count > 0 ? Math.Max(maxBytes, batches[0].Bytes.Length) : maxBytes;
        byte[] bytes = [.. batches.SelectMany(batch => batch.Bytes).Take(maxBytes)];
        data.Records = new SequenceRecordsSource(new ReadOnlySequence<byte>(bytes));
        return data;
    }

    private sealed class Session
    {
        public int Id { get; set; }

        public int Epoch { get; set; }

        public OrderedDictionary<int, FetchRequest.FetchPartition> Asked { get; } = [];

        public Dictionary<int, (long Watermark, long Start)> Told { get; } = [];

        /// <summary>A partition that has got records goes to the end of the line.</summary>
        public bool TakeIfNews(FetchResponse.PartitionData data)
        {
            var (index, state) = (data.PartitionIndex, (data.HighWatermark, data.LogStartOffset));
            var isNews = IsUrgent(data) || !Told.TryGetValue(index, out var told) || told != state;
            Told[index] = state;
            if (data.Records?.Length > 0 && Asked.Remove(index, out var asked))
            {
                Asked.Add(index, asked);
            }

            return isNews;
        }
    }
}
