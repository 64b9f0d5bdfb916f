using FlyMQ.Base.Jobs;
using FlyMQ.Client.Brokers;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Queues.Sessions;
using FlyMQ.Records;

namespace FlyMQ.Queues.Consuming;

/// <summary>
/// The loop that finds the leaders of the assigned partitions, and gives each leader's session its part. It owns the
/// sessions: one for each broker that has led such a partition.
/// </summary>
internal sealed class Router(ConsumerSettings settings, ClusterClient cluster, Inbox inbox, Lifetime lifetime)
{
    /// <summary>A leader that is cut off cannot say that it has been replaced, so metadata is also read this often.</summary>
    private const int RefreshMs = 30_000;

    /// <summary>Doubts that follow each other within this time are one trouble, and its pauses grow.</summary>
    private const int TroubleMs = 2000;

    /// <summary>In a trouble, the router asks another broker after so many answers. This one may be out of date.</summary>
    private const int AnswersPerBroker = 4;

    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Signal _doubt = new(TimeProvider.System);
    private readonly Setbacks _setbacks = new(settings.Events, lifetime);
    private readonly Dictionary<int, ShareSession> _sessions = [];
    private readonly List<Task> _loops = [];
    private readonly HashSet<string> _missing = [];
    private volatile TopicIdPartition[] _assigned = [];

    /// <summary>Completes when a broker has accepted the topics' names.</summary>
    public Task Started => _started.Task;

    /// <summary>Safe to call from any thread.</summary>
    public void Assign(TopicIdPartition[] partitions)
    {
        _assigned = partitions;
        _doubt.Set();
    }

    public async Task RunAsync()
    {
        // A failure stops the sessions, so it has to be known before they are awaited.
        await lifetime.Start(RouteAsync).ConfigureAwait(false);
        await Task.WhenAll(_loops).ConfigureAwait(false);
    }

    private async Task RouteAsync()
    {
        for (var tries = 1; ; tries++)
        {
            var isComplete = await RefreshAsync(elsewhere: tries % AnswersPerBroker == 0).ConfigureAwait(false);
            var refreshedMs = Environment.TickCount64;
            await Task.Delay(_setbacks.NextMs(), lifetime.Stopping).ConfigureAwait(false);
            await _doubt
                .WaitAsync(TimeSpan.FromMilliseconds(isComplete ? RefreshMs : 0), lifetime.Stopping)
                .ConfigureAwait(false);
            if (Environment.TickCount64 - refreshedMs > TroubleMs)
            {
                tries = 0;
                _setbacks.Reset();
            }
        }
    }

    /// <returns>Whether each assigned partition has a leader.</returns>
    private async Task<bool> RefreshAsync(bool elsewhere)
    {
        try
        {
            var metadata = await cluster
                .MetadataAsync(settings.Topics, elsewhere, lifetime.Stopping)
                .ConfigureAwait(false);
            var isComplete = Route(metadata);
            metadata.Topics.ForEach(Check);
            _started.TrySetResult();
            return isComplete;
        }
        catch (IOException e)
        {
            _setbacks.Report(e);
            return false;
        }
    }

    private void Check(MetadataResponse.MetadataResponseTopic topic)
    {
        var name = topic.Name ?? "";
        if (topic.ErrorCode != ErrorCode.UnknownTopicOrPartition)
        {
            _missing.Remove(name);
            RefusedException.ThrowIfError(topic.ErrorCode, $"read the topic {name}");
        }
        else if (_missing.Add(name))
        {
            settings.Events.TopicMissing(name);
        }
    }

    private bool Route(MetadataResponse metadata)
    {
        var assigned = _assigned.ToHashSet();
        var led = (
            from topic in metadata.Topics
            from partition in topic.Partitions
            let id = new TopicIdPartition(topic.TopicId, partition.PartitionIndex)
            where assigned.Contains(id)
            select (partition.LeaderId, Entry: KeyValuePair.Create(id, topic.Name ?? ""))
        ).ToLookup(one => one.LeaderId, one => one.Entry);
        var routes = metadata
            .Brokers.Where(broker => led.Contains(broker.NodeId))
            .ToDictionary(
                b => b.NodeId,
                b => new Route(new BrokerAddress(b.Host, b.Port), led[b.NodeId].ToDictionary())
            );
        foreach (var node in routes.Keys.Except(_sessions.Keys).ToList())
        {
            var session = _sessions[node] = new ShareSession(settings, inbox, _doubt, lifetime);
            inbox.Register(session.Fetcher);
            _loops.Add(lifetime.Start(session.RunAsync));
        }

        foreach (var (node, session) in _sessions)
        {
            session.Follow(routes.GetValueOrDefault(node));
        }

        return routes.Values.Sum(route => route.Topics.Count) == assigned.Count;
    }
}
