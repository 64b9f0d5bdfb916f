using FlyMQ.Protocol;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Decides which requests take turns, and with which others. A request with a million names takes a thread for a second, and so may a small one that asks for everything. In turns they leave the other
/// threads to other clients, and only one of them has its objects at a time. Safe to call from any thread.
/// </summary>
internal sealed class RequestTurns
{
    /// <summary>Requests up to this size are worked on in a tenth of a second. They do not wait for larger ones, which may take seconds.</summary>
    private const int QuickBytes = 512 << 10;

    /// <summary>Ordinary producers send a MiB at most, and must not cause collections of the whole heap.</summary>
    private const int OrdinaryProduceBytes = 2 << 20;

    /// <summary>A small request to one of these costs little, and clients send them all the time. Add an API here only after measuring that it is cheap.</summary>
    private static readonly ApiKey[] WithoutTurns = [ApiKey.Fetch, ApiKey.Heartbeat, ApiKey.OffsetCommit, ApiKey.ApiVersions, ApiKey.SaslHandshake, ApiKey.SaslAuthenticate];

    /// <summary>Their answers grow with what the broker holds, and a client that has gone needs none.</summary>
    private static readonly ApiKey[] Listings =
    [
        ApiKey.Metadata, ApiKey.DescribeTopicPartitions, ApiKey.DescribeProducers, ApiKey.DescribeLogDirs, ApiKey.DescribeConfigs, ApiKey.ListConfigResources, ApiKey.DescribeAcls,
        ApiKey.DescribeClientQuotas, ApiKey.DescribeUserScramCredentials,
    ];

    /// <summary>Requests to these wait for something at each name: a group's shard, a search, the disk. A push of metrics waits once, for its place among the heavy work.</summary>
    private static readonly ApiKey[] WaitingAtNames =
        [ApiKey.DescribeGroups, ApiKey.DeleteGroups, ApiKey.OffsetFetch, ApiKey.ListOffsets, ApiKey.DeleteRecords, ApiKey.Metadata, ApiKey.PushTelemetry];

    private readonly Turns _quick = new(), _slow = new();

    // Produces may wait for room in the tails, and nobody else has to wait with them.
    private readonly Turns _quickProduces = new(), _slowProduces = new();

    // Each API has its own, so that clients who need metadata do not wait behind those who describe everything.
    private readonly Dictionary<ApiKey, Turns> _small = Enum.GetValues<ApiKey>().Except(WithoutTurns).ToDictionary(api => api, _ => new Turns());
    private readonly Dictionary<ApiKey, Turns> _quickAtNames = WaitingAtNames.ToDictionary(api => api, _ => new Turns());

    /// <summary>The line of a request that is not a produce. Null if it starts at once.</summary>
    public Line? LineOf(ApiKey api, long requestBytes)
    {
        if (requestBytes <= BlockPool.BlockBytes)
        {
            return _small.TryGetValue(api, out var turns) ? new Line(turns, LastsUntilStarted: false, EndsWithClient: Listings.Contains(api), LeavesMuch: false) : null;
        }

        // Those that wait at their names keep the whole question and all answers in memory meanwhile. A consumer of thousands of partitions may commit and go.
        return new Line(
            IsQuick(requestBytes) ? _quickAtNames.GetValueOrDefault(api, _quick) : _slow,
            LastsUntilStarted: _quickAtNames.ContainsKey(api),
            EndsWithClient: api != ApiKey.OffsetCommit || !IsQuick(requestBytes),
            LeavesMuch: !IsQuick(requestBytes));
    }

    /// <summary>The line of a produce whose answer takes more memory than its own bytes, which are all that it is charged for. A producer without acks sends its last records and goes.</summary>
    public Line LineOfWideProduce(long requestBytes) =>
        new(IsQuick(requestBytes) ? _quickProduces : _slowProduces, LastsUntilStarted: true, EndsWithClient: false, LeavesMuch: requestBytes > OrdinaryProduceBytes);

    private static bool IsQuick(long requestBytes) => requestBytes <= QuickBytes;

    /// <summary>The place where a request waits for its turn.</summary>
    /// <param name="Turns">Gives the turn.</param>
    /// <param name="LastsUntilStarted">The request keeps its turn while its handler waits. Others give it up at their first wait.</param>
    /// <param name="EndsWithClient">The request is dropped if its client goes before it has its turn.</param>
    /// <param name="LeavesMuch">Its objects are worth a collection (<see cref="Leftovers"/>).</param>
    internal readonly record struct Line(Turns Turns, bool LastsUntilStarted, bool EndsWithClient, bool LeavesMuch);
}
