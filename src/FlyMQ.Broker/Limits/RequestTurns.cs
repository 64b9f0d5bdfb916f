using System.Net;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Limits;

/// <summary>
/// Decides which requests take turns, and with which others. A request with a million names takes a thread for a second, and so may a small one that asks for everything. In turns they leave the other
/// threads to other clients, and only one request of a line has uncounted objects at a time. Safe to call from any thread.
/// </summary>
/// <remarks>
/// A request keeps its objects while its handler waits, for instance for a shard or the disk. So it gives up its turn then only if a budget has room for them. Otherwise its line stands still until there
/// is room or it is done. A request of up to 512 KiB that finds no room moves to a second line first, so that it holds up only others without room.
/// The large requests in such lines have a budget too, because they must not take the memory that produces need.
/// </remarks>
/// <param name="requestMemoryBytes">The memory of all large requests. The budgets are parts of it.</param>
public sealed class RequestTurns(long requestMemoryBytes)
{
    /// <summary>A request up to this size waits for no larger one.</summary>
    private const int TinyBytes = 1 << 10;

    /// <summary>The objects of a tiny request are counted only if they take more than this. It has about 75 elements then, and could have a thousand.</summary>
    private const int FreeBytesOfTiny = ConnectionMemory.BytesOfConnection;

    /// <summary>A fetch of this size names about 500 partitions. Thousands of wider ones would keep the thread of the sockets for seconds.</summary>
    private const int NarrowFetchBytes = 16 << 10;

    /// <summary>Passwords and ordinary tokens are smaller. A login waits for its check, so a larger one has to be counted.</summary>
    private const int SmallLoginBytes = 4 << 10;

    /// <summary>Requests up to this size are worked on in a tenth of a second. They do not wait for larger ones, which may take seconds.</summary>
    public const int QuickBytes = 512 << 10;

    /// <summary>Ordinary producers send a MiB at most, and must not cause collections of the whole heap.</summary>
    public const int OrdinaryProduceBytes = 2 << 20;

    /// <summary>Their answers grow with what the broker holds, and a client that has gone needs none.</summary>
    private static readonly ApiKey[] Listings =
    [
        ApiKey.Metadata, ApiKey.DescribeTopicPartitions, ApiKey.DescribeProducers, ApiKey.DescribeLogDirs, ApiKey.DescribeConfigs, ApiKey.ListConfigResources, ApiKey.DescribeAcls,
        ApiKey.DescribeClientQuotas, ApiKey.DescribeUserScramCredentials,
    ];

    /// <summary>Requests to these wait for other clients, so they must not keep a turn. Their handlers count what they keep.</summary>
    private static readonly ApiKey[] WaitingForClients = [ApiKey.Fetch, ApiKey.ShareFetch, ApiKey.JoinGroup, ApiKey.SyncGroup];

    // Each API has its own, so that clients who need metadata do not wait behind those who describe everything.
    private readonly Dictionary<ApiKey, (Turns Tiny, Turns Small, Turns Quick)> _ofApi = Enum.GetValues<ApiKey>().ToDictionary(api => api, _ => (new Turns(), new Turns(), new Turns()));
    private readonly Dictionary<ApiKey, (Turns Tiny, Turns Small, Turns Quick)> _uncounted = Enum.GetValues<ApiKey>().ToDictionary(api => api, _ => (new Turns(), new Turns(), new Turns()));
    private readonly Turns _slow = new(), _slowWaitingForClients = new(), _slowProduces = new();
    private readonly MemoryBudget _ofWaitingHandlers = new(requestMemoryBytes / 4, takesLargerAlone: false);
    private readonly MemoryBudget _ofQuickLines = new(requestMemoryBytes / 4), _ofSlowLine = new(requestMemoryBytes / 4);

    /// <summary>Requests that start at once take turns here, when a connection has many of them.</summary>
    public ThreadShares Busy { get; } = new(Math.Max(2, Environment.ProcessorCount));

    /// <summary>Requests take turns here if they may have many partitions or tagged fields, but are too small for a line.</summary>
    public ThreadShares Wide { get; } = new(Math.Max(2, Environment.ProcessorCount));

    /// <summary>Whether a request without a line has to start through <see cref="Wide"/>. A large one never does, because others may be waiting for its memory.</summary>
    /// <param name="api">The request's API.</param>
    /// <param name="requestBytes">Its size.</param>
    /// <param name="answerBytes">The estimated answer of a produce.</param>
    public static bool IsWide(ApiKey api, long requestBytes, long answerBytes) =>
        requestBytes <= BlockPool.BlockBytes && (api == ApiKey.Produce ? answerBytes > ProduceMemory.UncountedBytes : requestBytes > TinyBytes);

    /// <summary>Whether a request is good for nothing but its answer.</summary>
    public static bool OnlyAsks(ApiKey api) =>
        api is ApiKey.Fetch or ApiKey.ListOffsets or ApiKey.OffsetFetch or ApiKey.DescribeGroups or ApiKey.ListGroups or ApiKey.DescribeTransactions or ApiKey.ListTransactions || Listings.Contains(api);

    /// <summary>Whether clients send such a request last, and may close without waiting for its answer.</summary>
    public static bool OutlastsClient(ApiKey api) => api is ApiKey.Produce or ApiKey.OffsetCommit or ApiKey.Heartbeat or ApiKey.LeaveGroup;

    /// <summary>Whether the answer grows with what the broker holds.</summary>
    public static bool IsListing(ApiKey api) => Listings.Contains(api);

    /// <summary>The line of a request that is not a produce. Null if it starts at once.</summary>
    public Line? LineOf(ApiKey api, long requestBytes)
    {
        if (!_ofApi.TryGetValue(api, out var turns))
        {
            return null;
        }

        var handlers = WaitingForClients.Contains(api) ? null : _ofWaitingHandlers;
        var (tiny, small, quick) = handlers is null ? default : _uncounted[api];
        // A consumer of thousands of partitions may commit and go.
        return requestBytes switch
        {
            _ when requestBytes <= BytesWithoutTurn(api) => null,
            <= TinyBytes when api is ApiKey.OffsetCommit or ApiKey.ShareAcknowledge => null,
            <= TinyBytes => new Line(turns.Tiny, EndsWithClient: Listings.Contains(api)) { WaitingHandlers = handlers, Uncounted = tiny, FreeBytes = FreeBytesOfTiny },
            <= BlockPool.BlockBytes => new Line(turns.Small, EndsWithClient: api == ApiKey.Fetch || Listings.Contains(api)) { WaitingHandlers = handlers, Uncounted = small },
            <= QuickBytes => new Line(turns.Quick, EndsWithClient: api != ApiKey.OffsetCommit) { WaitingHandlers = handlers, Uncounted = quick, Frames = handlers is null ? null : _ofQuickLines },
            _ when handlers is null => new Line(_slowWaitingForClients, EndsWithClient: true) { LeavesMuch = true },
            _ => new Line(_slow, EndsWithClient: true) { WaitingHandlers = handlers, Frames = _ofSlowLine, LeavesMuch = true },
        };
    }

    /// <summary>The line of a produce whose answer takes more memory than its own bytes, which are all that it is charged for. A producer without acks sends its last records and goes.</summary>
    public Line LineOfWideProduce(long requestBytes) => new(requestBytes <= QuickBytes ? _ofApi[ApiKey.Produce].Quick : _slowProduces, EndsWithClient: false)
    {
        WaitingHandlers = _ofWaitingHandlers,
        LeavesMuch = requestBytes > OrdinaryProduceBytes,
    };

    /// <summary>A request up to this size costs little, and clients send such requests all the time. Add an API here only after measuring that it is cheap, also while its handler waits.</summary>
    private static int BytesWithoutTurn(ApiKey api) => api switch
    {
        ApiKey.Heartbeat or ApiKey.ApiVersions or ApiKey.SaslHandshake => BlockPool.BlockBytes,
        ApiKey.Fetch or ApiKey.ShareFetch => NarrowFetchBytes,
        ApiKey.SaslAuthenticate => SmallLoginBytes,
        _ => -1,
    };

    /// <summary>The place where a request waits for its turn.</summary>
    /// <param name="Turns">Gives the turn.</param>
    /// <param name="EndsWithClient">The request is dropped if its client goes before it has its turn.</param>
    public readonly record struct Line(Turns Turns, bool EndsWithClient)
    {
        /// <summary>Counts the request's objects while its handler waits. Null if it gives up its turn then without being counted.</summary>
        public MemoryBudget? WaitingHandlers { get; init; }

        /// <inheritdoc cref="RequestTurn.FreeBytes"/>
        public int FreeBytes { get; init; }

        /// <summary>Gives the turn to a request whose objects find no room. Null if that request keeps the first turn, because decoding it twice would cost too much.</summary>
        public Turns? Uncounted { get; init; }

        /// <summary>Counts the request's bytes while it waits for its turn. Null if the line never stands still, or the bytes are few.</summary>
        public MemoryBudget? Frames { get; init; }

        /// <summary>The request's objects are worth a collection (<see cref="Leftovers"/>).</summary>
        public bool LeavesMuch { get; init; }

        /// <summary>Counts a request that is about to wait for its turn. Dispose the result when its bytes are given back.</summary>
        /// <exception cref="CloseConnectionException">Too many others wait already. Those of one address to one API leave room for others.</exception>
        public MemoryBudget.Share? Enter(long requestBytes, IPAddress client, ApiKey api) => Frames is null
            ? null
            : Frames.TryHold(requestBytes, (client, api))
                ?? throw new CloseConnectionException($"No memory for a request of {requestBytes} bytes: too many large ones wait for their turn (network.request_memory_bytes).");
    }
}
