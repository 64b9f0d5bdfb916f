using System.Diagnostics;
using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Metadata;
using FlyMQ.Testing.Faults;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Testing.Nodes;

/// <summary>The nodes of one broker or cluster. It owns their folder and ports.</summary>
internal sealed class NodeSet : IAsyncDisposable
{
    private readonly TimeSpan _timeout;
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("flymq-");
    private readonly Ports _ports = new();
    private readonly CancellationTokenSource _disposed = new();
    private readonly Lazy<Task> _ending;

    private NodeSet(TimeSpan timeout) => (_timeout, _ending) = (timeout, new(() => Task.Run(EndAsync)));

    /// <summary>In the order of their ids, which begin at 1.</summary>
    public IReadOnlyList<Node> All { get; private set; } = [];

    public ProduceFaults Faults { get; } = new();

    /// <exception cref="InvalidOperationException">No node runs, or one has failed.</exception>
    public IReadOnlyList<RunningNode> Running
    {
        get
        {
            if (All.Select(node => node.Failure).FirstOrDefault(failure => failure is not null) is { } failed)
            {
                throw new InvalidOperationException(failed.Message);
            }

            List<RunningNode> running = [.. All.Select(node => node.Running).OfType<RunningNode>()];
            return running.Count > 0 ? running : throw new InvalidOperationException("No broker is running.");
        }
    }

    public static async Task<NodeSet> StartAsync(int count, FlyMQOptions options, CancellationToken cancellation)
    {
        if (options.Timeout != Timeout.InfiniteTimeSpan && options.Timeout.TotalMilliseconds is <= 0 or > int.MaxValue)
        {
            throw new ArgumentException(
                $"The timeout is {options.Timeout}; accepted: above zero and up to 24 days, or infinite."
            );
        }

        List<FlyMQTopic> topics = [.. options.Topics.Select(t => t ?? throw new ArgumentException("A topic is null."))];
        List<FlyMQGroup> groups = [.. options.Groups.Select(g => g ?? throw new ArgumentException("A group is null."))];
        var nodes = new NodeSet(options.Timeout);
        try
        {
            var loggers = options.LoggerFactory ?? NullLoggerFactory.Instance;
            nodes.All = NodeSettings
                .Of(count, options.Settings, nodes._folder.FullName, nodes._ports)
                .ConvertAll(config => new Node(config, loggers, nodes.Faults));
            nodes._ports.HandOver();
            await nodes.RunAsync(wait => nodes.FoundAsync(topics, groups, wait), cancellation).ConfigureAwait(false);
            return nodes;
        }
        catch
        {
            await nodes._ending.Value.ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Runs a user's call within the timeout, apart from the caller's synchronization context, culture and trace.</summary>
    public async Task RunAsync(Func<Wait, Task> call, CancellationToken cancellation)
    {
        ObjectDisposedException.ThrowIf(_disposed.IsCancellationRequested, typeof(FlyMQInstance));
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _disposed.Token);
        bound.CancelAfter(_timeout);
        var wait = new Wait(bound.Token);
        try
        {
            await Task.Run(
                    async () =>
                    {
                        (CultureInfo.CurrentCulture, Activity.Current) = (CultureInfo.InvariantCulture, null);
                        await call(wait);
                    },
                    bound.Token
                )
                .ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (bound.IsCancellationRequested)
        {
            cancellation.ThrowIfCancellationRequested();
            ObjectDisposedException.ThrowIf(_disposed.IsCancellationRequested, typeof(FlyMQInstance));
            throw new TimeoutException($"{wait.Reason} The timeout is {_timeout}.");
        }
    }

    public Task StartAsync(Node node, CancellationToken cancellation) =>
        RunAsync(
            async wait =>
            {
                await node.StartAsync(wait);
                await wait.UntilAsync(() => LagOf(node.Id));
            },
            cancellation
        );

    public Task StopAsync(Node node, CancellationToken cancellation) => RunAsync(node.StopAsync, cancellation);

    /// <exception cref="InvalidOperationException">No running node knows the topic.</exception>
    public TopicImage TopicOf(string name) =>
        Running.Select(node => node.Image.TopicOrNull(name)).FirstOrDefault(topic => topic is not null)
        ?? throw new InvalidOperationException($"There is no topic {name}.");

    /// <exception cref="NotYetException">No running node leads the partition.</exception>
    public RunningNode LeaderOf(string topic, int partition)
    {
        _ = TopicOf(topic).PartitionOrNull(partition)
            ?? throw new InvalidOperationException($"The topic {topic} has no partition {partition}.");
        // Nodes learn of a change at different times.
        var newest = Running
            .Select(node => node.Image.TopicOrNull(topic)?.PartitionOrNull(partition))
            .MaxBy(state => state?.LeaderEpoch.Value);
        return Running.FirstOrDefault(node => node.NodeId == newest?.Leader)
            ?? throw new NotYetException($"Partition {partition} of {topic} has no leader.");
    }

    public async ValueTask DisposeAsync()
    {
        var isFirst = !_ending.IsValueCreated;
        await _ending.Value.ConfigureAwait(false);
        var failures = All.Select(node => node.Failure).Concat(All.Select(node => node.LoggerFailure));
        if (isFirst && failures.FirstOrDefault(failure => failure is not null) is { } first)
        {
            throw first;
        }
    }

    private async Task FoundAsync(List<FlyMQTopic> topics, List<FlyMQGroup> groups, Wait wait)
    {
        await Task.WhenAll(All.Select(node => Task.Run(() => StartOrEndAllAsync(node, wait))));
        await wait.UntilAsync(() => All.Select(node => LagOf(node.Id)).FirstOrDefault(lag => lag is not null));
        if (All.Count > 1)
        {
            await TopicSetup.CreateInternalAsync(this, wait);
        }

        foreach (var topic in topics)
        {
            await TopicSetup.CreateAsync(this, topic, wait);
        }

        foreach (var group in groups)
        {
            await GroupSetup.ConfigureAsync(this, group, wait);
        }
    }

    // The other nodes would wait for one that cannot start.
    private async Task StartOrEndAllAsync(Node node, Wait wait)
    {
        try
        {
            await node.StartAsync(wait);
        }
        catch (InvalidOperationException)
        {
            await _disposed.CancelAsync();
            throw;
        }
    }

    /// <summary>What a node that has started still lacks in the eyes of a running one; null if nothing.</summary>
    private string? LagOf(int id)
    {
        var own = All[id - 1].Running?.Image.BrokerOrNull(id)
            ?? throw new InvalidOperationException($"Node {id} was stopped.");
        foreach (var image in Running.Select(node => node.Image))
        {
            if (image.BrokerOrNull(id) is not { IsActive: true } known || known.Epoch != own.Epoch)
            {
                return $"Node {id} has not joined the cluster.";
            }

            foreach (var topic in image.Topics.Values)
            {
                if (topic.Partitions.Any(p => p.HasLeader && p.Replicas.Contains(id) && !p.Isr.Contains(id)))
                {
                    return $"Node {id} is not in sync in {topic.Name}.";
                }
            }
        }

        return null;
    }

    private async Task EndAsync()
    {
        await _disposed.CancelAsync();
        try
        {
            await Task.WhenAll(All.Select(node => Task.Run(() => node.StopAsync(inOrder: null))));
        }
        finally
        {
            _ports.Dispose();
            OsFiles.Instance.DeleteFolder(_folder.FullName);
        }
    }
}
