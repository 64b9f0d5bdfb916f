using System.Collections.Concurrent;
using FlyMQ.Admin.Contracts;
using FlyMQ.Client.Brokers;
using FlyMQ.Metadata;
using FlyMQ.Mirroring.Control;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using ListedTopic = FlyMQ.Protocol.Messages.Cluster.MetadataResponse.MetadataResponseTopic;

namespace FlyMQ.Mirroring.Source;

/// <summary>
/// The connections to a mirror's source, one to each broker. It has one owner, who may ask different brokers at once.
/// Its calls throw an <see cref="IOException"/> for what may pass, and a <see cref="RefusedException"/> for what lasts.
/// </summary>
public sealed class SourceCluster : IDisposable
{
    /// <summary>The metadata of some 500,000 partitions.</summary>
    private const int MaxAnswerBytes = 32 << 20;

    private const int BrokersAtOnce = 8;

    /// <summary>A broker that is cut off from its cluster tells of no change. So another is asked after this many.</summary>
    private const int RefreshesOfBroker = 10;

    private readonly ConnectionSettings _settings;
    private readonly BrokerAddress[] _given;
    private readonly ClusterClient _bootstrap;
    private readonly ConcurrentDictionary<int, BrokerConnection> _connections = [];
    private Dictionary<int, BrokerAddress> _brokers = [];
    private int _any;
    private long _refreshes;

    /// <param name="clusterId">The id that the source must have. Null to take the first one that it tells.</param>
    /// <exception cref="FormatException">The settings cannot be used.</exception>
    public SourceCluster(MirrorSource source, string mirror, string? clusterId, MirrorCluster cluster)
    {
        (MaxTopics, MaxOffsetBytes) = (
            cluster.Node.Metadata.Limits.Partitions,
            cluster.Core.Settings.Groups.OffsetMemoryBytes / 2
        );
        _settings = SourceSettings.ConnectionOf(source, mirror) with { MaxAnswerBytes = MaxAnswerBytes };
        _given = BrokerAddress.ParseList(source.Bootstrap);
        _bootstrap = new ClusterClient(_given, _settings);
        ClusterId = clusterId;
    }

    /// <summary>The most topics that are described. This cluster could not hold more.</summary>
    public int MaxTopics { get; }

    /// <summary>The memory that the offsets of one reading may take.</summary>
    public long MaxOffsetBytes { get; }

    public string? ClusterId { get; private set; }

    /// <summary>The topics that the mirror's user may describe, as of the last <see cref="RefreshAsync"/>.</summary>
    public Dictionary<string, ListedTopic> Topics { get; private set; } = [];

    /// <summary>Those that a FlyMQ mirrors from the cluster that the last <see cref="RefreshAsync"/> has named.</summary>
    public IReadOnlyList<string> Copies { get; private set; } = [];

    public IReadOnlyCollection<int> Brokers => _brokers.Keys;

    /// <summary>Reads the brokers and topics again. Call it before anything else.</summary>
    /// <param name="withRights">Also asks what the user may do with each topic.</param>
    /// <param name="copiesOf">A cluster's id, to ask for <see cref="Copies"/>.</param>
    public async Task RefreshAsync(CancellationToken cancellation, bool withRights = false, string copiesOf = "")
    {
        var request = new MetadataRequest
        {
            Topics = null,
            AllowAutoTopicCreation = false,
            IncludeTopicAuthorizedOperations = withRights,
            IncludeOriginIds = true,
            CopiesOf = copiesOf,
        };
        var answer = await _bootstrap
            .MetadataAsync(request, elsewhere: ++_refreshes % RefreshesOfBroker == 0, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        if (string.IsNullOrEmpty(answer.ClusterId) || answer.Brokers.Count == 0)
        {
            throw new IOException("The source names no brokers or no cluster id yet.");
        }

        if (answer.ClusterId != (ClusterId ??= answer.ClusterId))
        {
            throw new RefusedException(
                Refusal.Request,
                $"The cluster at this address has the id {answer.ClusterId}, and the mirror's source has {ClusterId}. "
                    + "Another cluster needs a mirror of its own."
            );
        }

        Topics = answer.Topics.Where(t => t.Name is not null).DistinctBy(t => t.Name).ToDictionary(t => t.Name!);
        Copies = answer.Copies;
        _brokers = answer
            .Brokers.DistinctBy(b => b.NodeId)
            .ToDictionary(b => b.NodeId, b => new BrokerAddress(b.Host, b.Port));
        foreach (var (broker, _) in _connections.Where(c => c.Value.Address != _brokers.GetValueOrDefault(c.Key)))
        {
            Disconnect(broker);
        }
    }

    /// <summary>
    /// Throws unless every broker names the brokers and leaders of the last <see cref="RefreshAsync"/>. One that is cut off
    /// from its cluster still answers as the leader that it was, and only the others know better.
    /// </summary>
    /// <param name="matters">Chooses the topics.</param>
    public async Task RequireAgreementAsync(Func<string, bool> matters, CancellationToken cancellation)
    {
        var request = new MetadataRequest { Topics = null, AllowAutoTopicCreation = false };
        var leaders = LeadersOf(Topics.Values);
        await AskEachAsync(Brokers, CompareAsync, failed: null, cancellation);

        async Task<bool> CompareAsync(int broker, BrokerConnection connection)
        {
            var answer = await connection
                .AskAsync(request, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return
                answer.ClusterId == ClusterId
                && answer.Brokers.Select(b => b.NodeId).ToHashSet().SetEquals(Brokers)
                && LeadersOf(answer.Topics).SetEquals(leaders)
                ? true
                : throw new IOException(
                    $"The source's brokers do not agree on who leads: {connection.Address} says otherwise than another. "
                        + "One may be cut off from its cluster."
                );
        }

        HashSet<(string, Guid, int, int, int)> LeadersOf(IEnumerable<ListedTopic> topics) =>
            [
                .. from topic in topics
                where topic.Name is TopicNames.ConsumerOffsets || (topic.Name is { } name && matters(name))
                from partition in topic.Partitions
                select (
                    topic.Name!,
                    topic.TopicId,
                    partition.PartitionIndex,
                    partition.LeaderId,
                    partition.LeaderEpoch
                ),
            ];
    }

    /// <summary>Asks one broker after the other until one answers.</summary>
    public async Task<TResponse> AskAnyAsync<TRequest, TResponse>(
        IRequestMessage<TRequest, TResponse> request,
        CancellationToken cancellation
    )
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        var brokers = _brokers.Keys.Order().ToArray();
        for (var tries = Math.Min(brokers.Length, 3); ; tries--)
        {
            try
            {
                return await UseAsync(
                    brokers[_any %= brokers.Length],
                    connection => connection.AskAsync(request, cancellation),
                    cancellation
                );
            }
            catch (IOException) when (tries > 1)
            {
                _any++;
            }
        }
    }

    /// <summary>Asks several brokers at once.</summary>
    /// <param name="failed">Takes a broker's failure, so that the others count. Null to throw it.</param>
    public async Task<List<T>> AskEachAsync<T>(
        IEnumerable<int> brokers,
        Func<int, BrokerConnection, Task<T>> ask,
        Action<Exception>? failed,
        CancellationToken cancellation
    )
    {
        List<T> answers = [];
        foreach (var together in brokers.Chunk(BrokersAtOnce))
        {
            var asked = Array.ConvertAll(together, broker => UseAsync(broker, c => ask(broker, c), cancellation));
            await ((Task)Task.WhenAll(asked)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach (var answer in asked)
            {
                try
                {
                    answers.Add(await answer);
                }
                catch (Exception error) when (failed is not null && Findings.IsOfSource(error))
                {
                    failed(error);
                }
            }
        }

        return answers;
    }

    /// <summary>No call may be under way.</summary>
    public void Dispose()
    {
        _bootstrap.Dispose();
        foreach (var broker in _connections.Keys)
        {
            Disconnect(broker);
        }
    }

    private async Task<T> UseAsync<T>(int broker, Func<BrokerConnection, Task<T>> use, CancellationToken cancellation)
    {
        if (!_brokers.TryGetValue(broker, out var address))
        {
            throw new IOException($"The source's broker {broker} is away.");
        }

        try
        {
            if (!_connections.TryGetValue(broker, out var connection))
            {
                connection = _connections[broker] = await OpenAsync(broker, address, cancellation);
            }

            // The answer may arrive on a thread that polls sockets.
            return await use(connection).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        }
        catch
        {
            Disconnect(broker);
            throw;
        }
    }

    private async Task<BrokerConnection> OpenAsync(int broker, BrokerAddress address, CancellationToken cancellation)
    {
        try
        {
            return await BrokerConnection.OpenAsync(address, _settings, cancellation);
        }
        catch (IOException error) when (!_given.Contains(address))
        {
            throw new IOException(
                $"The source advertises {address} for its broker {broker}, and every node here must reach that. {error.Message}",
                error
            );
        }
    }

    private void Disconnect(int broker)
    {
        if (_connections.TryRemove(broker, out var connection))
        {
            connection.Dispose();
        }
    }
}
