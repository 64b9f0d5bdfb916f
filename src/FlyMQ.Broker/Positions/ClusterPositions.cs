using System.Collections.Concurrent;
using FlyMQ.Base.Jobs;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Groups;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Replication;

namespace FlyMQ.Broker.Positions;

/// <summary>
/// Lets a partition's leader measure groups that other nodes coordinate. Each coordinator tells every node, itself
/// included, what has changed: once a second, and at once when somebody needs it.
/// </summary>
public sealed class ClusterPositions : IAsyncDisposable
{
    public static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    /// <summary>How long a scrape or a member waits for a node that hangs and is not fenced yet.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(2);

    /// <summary>Without a message it only tries whether the node answers.</summary>
    private static readonly NodeCall<PositionsMessage?, ReadOnlyMemory<byte>> Tell = new(
        NodeApi.GroupPositions,
        new(message => message?.Encode(), bytes => bytes.IsEmpty ? null : PositionsMessage.Decode(bytes.ToArray())),
        NodeEncoding.Raw
    )
    {
        Limit = AnswerLimit,
        RunsInPool = true,
    };

    private static readonly NodeCall<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> Refresh = NodeCall.Raw(
        NodeApi.RefreshPositions,
        AnswerLimit
    );

    private readonly int _nodeId;
    private readonly INodeNetwork _nodes;
    private readonly NodeCalls _calls;
    private readonly IMetadataQuorum _metadata;
    private readonly KnownGroups _known;
    private readonly TimeProvider _time;
    private readonly PositionEvents _events;
    private readonly Job _job;
    private readonly ArrivalExchange _arrivals;
    private readonly GroupCoordinator _groups;
    private readonly JobBoard _jobs;

    // Only the rounds of _linking change the links.
    private readonly ConcurrentDictionary<int, Link> _links = [];
    private readonly Rounds _linking;

    public ClusterPositions(
        int nodeId,
        INodeNetwork nodes,
        IMetadataQuorum metadata,
        GroupCoordinator groups,
        KnownGroups known,
        Arrivals arrivals,
        JobBoard jobs,
        PositionEvents events
    )
    {
        (_nodeId, _nodes, _metadata, _known, _time, _events) = (nodeId, nodes, metadata, known, jobs.Time, events);
        _job = jobs.NewVital("positions of groups");
        _calls = new NodeCalls(nodeId, nodes, _time);
        _arrivals = new ArrivalExchange(nodeId, arrivals, _calls, events);
        (_groups, _jobs, _linking) = (groups, jobs, new Rounds(_time));
        groups.Metrics.Relay = OnChanged;
        _calls.Serve(Tell, (message, _) =>
        {
            if (message is not null)
            {
                known.Apply(message);
            }

            return default;
        });
        _calls.Serve(Refresh, async (_, caller) =>
        {
            await NextRoundAsync(caller.NodeId, link => link.Sending).WaitAsync(caller.Abandoned).ConfigureAwait(false);
            return default;
        });
        _arrivals.Serve();
    }

    /// <summary>Called before this node can be in sync again.</summary>
    public void Start()
    {
        _arrivals.Note(_metadata.Image);
        _job.Start("exchange of arrival times", ending =>
            new Rounds(_time).RunAsync(token => _arrivals.LookAsync(_metadata.Image, token), Interval, ending)
        );
        _job.Start("following the cluster's nodes", ending => _linking.RunAsync(_ => LinkAsync(), Interval, ending));
        _ = _linking.NextAsync();
    }

    /// <summary>All groups of the cluster, with every commit before this call whose coordinator answers.</summary>
    public async ValueTask<IReadOnlyList<GroupFigures>> GroupsAsync(CancellationToken cancellation)
    {
        var image = _metadata.Image;
        var rounds = _nodes
            .Peers.Where(peer => image.BrokerOrNull(peer) is { IsActive: true })
            .Select(peer => NextRoundAsync(peer, link => link.Refreshing))
            .Append(NextRoundAsync(_nodeId, link => link.Sending));
        await WaitAsync(rounds, cancellation).ConfigureAwait(false);
        cancellation.ThrowIfCancellationRequested();
        return _known.Figures();
    }

    /// <summary>Completes when the nodes that answer know this node's groups as they are now.</summary>
    public Task TellAllAsync(CancellationToken cancellation) =>
        WaitAsync(
            _links.Values.Where(link => link.Sender.IsReachable).Select(link => link.Sending.NextAsync()),
            cancellation
        );

    /// <summary>May be called again.</summary>
    public async ValueTask DisposeAsync()
    {
        await _job.DisposeAsync().ConfigureAwait(false);
        foreach (var link in _links.Values)
        {
            await link.Job.DisposeAsync().ConfigureAwait(false);
        }

        _calls.Dispose();
    }

    private async Task LinkAsync()
    {
        var nodes = _nodes.Peers.Add(_nodeId);
        foreach (var node in nodes.Where(node => !_links.ContainsKey(node)))
        {
            var sender = new PositionSender(
                node,
                _groups,
                _metadata,
                (message, ending) => _calls.AskAsync(Tell, node, message, ending).AsTask(),
                _events
            );
            var link = _links[node] = new Link(
                sender,
                new Rounds(_time),
                new Rounds(_time),
                _jobs.NewVital($"positions with node {node}")
            );
            link.Job.Start("sending", ending => link.Sending.RunAsync(sender.SendAsync, Interval, ending));
            if (node != _nodeId)
            {
                link.Job.Start("asking", ending => RefreshAsync(node, link.Refreshing, ending));
            }
        }

        foreach (var gone in _links.Keys.Except(nodes))
        {
            await _links[gone].Job.DisposeAsync().ConfigureAwait(false);
            _links.TryRemove(gone, out _);
        }
    }

    private async Task NextRoundAsync(int node, Func<Link, Rounds> roundsOf)
    {
        if (!_links.ContainsKey(node))
        {
            await _linking.NextAsync().ConfigureAwait(false);
        }

        if (_links.TryGetValue(node, out var link))
        {
            await roundsOf(link).NextAsync().ConfigureAwait(false);
        }
    }

    // Metrics are no reason to fail a request, so the caller goes on with what is known.
    private async Task WaitAsync(IEnumerable<Task> rounds, CancellationToken cancellation) =>
        await Task.WhenAll(rounds)
            .WaitAsync(LongestWait, _time, cancellation)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private void OnChanged(string group)
    {
        foreach (var (_, link) in _links)
        {
            link.Sender.OnChanged(group);
        }
    }

    private async Task RefreshAsync(int node, Rounds rounds, CancellationToken ending)
    {
        await rounds.RunAsync(AskOnceAsync, Timeout.InfiniteTimeSpan, ending).ConfigureAwait(false);

        async Task AskOnceAsync(CancellationToken token)
        {
            try
            {
                await _calls.AskAsync(Refresh, node, default, token).ConfigureAwait(false);
            }
            catch (Exception error) when (!token.IsCancellationRequested)
            {
                _events.Tell(error, node);
            }
        }
    }

    /// <param name="Sending">The rounds in which this node tells the other.</param>
    /// <param name="Refreshing">The rounds in which it asks the other to tell.</param>
    private sealed record Link(PositionSender Sender, Rounds Sending, Rounds Refreshing, Job Job);
}
