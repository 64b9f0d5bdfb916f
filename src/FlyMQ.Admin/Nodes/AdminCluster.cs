using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Json;
using FlyMQ.Admin.Http;
using FlyMQ.Admin.Registry;
using FlyMQ.Broker;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Metadata.Nodes;
using FlyMQ.Observability.Health;

namespace FlyMQ.Admin.Nodes;

/// <summary>
/// Lets the admin API ask any node, this one included, and answers the other nodes. Safe to call from any thread.
/// </summary>
internal sealed class AdminCluster : IAsyncDisposable
{
    /// <summary>How long a list waits for a node. One that is fenced may hang, and leads nothing.</summary>
    private static readonly TimeSpan ActiveWait = TimeSpan.FromSeconds(5),
        FencedWait = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan TrailWait = TimeSpan.FromMinutes(5);

    private readonly History _history;
    private readonly NodeReporter _reporter;
    private readonly AdminEvents _events;
    private readonly ConcurrentDictionary<int, IMultiplexedConnection> _peers = [];
    private readonly IAsyncDisposable? _sweeper;

    /// <param name="trail">Null without an audit trail.</param>
    /// <param name="startSweeper">Starts what tidies up after moves. Only a node of a cluster calls it.</param>
    public AdminCluster(
        AdminBackend backend,
        BrokerWatch watch,
        TrailChecker? trail,
        Func<BrokerParts, AdminEvents, IAsyncDisposable> startSweeper,
        AdminEvents events
    )
    {
        (Backend, _events, HasTrail) = (backend, events, trail is not null);
        _history = new History(backend, events);
        _reporter = new NodeReporter(backend, watch, _history, trail);
        if (backend.Parts.Nodes is { } nodes)
        {
            _sweeper = startSweeper(backend.Parts, events);
            nodes.Serve(NodeApi.AdminRequest, new ForwardedRequests(backend).HandleAsync);
            nodes.Serve(NodeApi.AdminReport, HandleReportAsync);
        }
    }

    public required CodecCache Codecs { get; init; }

    /// <summary>Mirrors use it also on a node that serves no schemas.</summary>
    public required Lazy<RegistryServices> Registry { get; init; }

    public AdminBackend Backend { get; }

    /// <summary>This node's samples.</summary>
    public History History => _history;

    public bool HasTrail { get; }

    public int NodeId => Backend.Parts.NodeId;

    /// <summary>The ids of all nodes, in order. Nodes come and go.</summary>
    public IReadOnlyList<int> Nodes => [.. (Backend.Parts.Nodes?.Peers ?? []).Append(NodeId).Order()];

    /// <inheritdoc cref="AdminBackend.ServeAsync"/>
    /// <exception cref="IOException">The node did not answer. It may have acted on the request.</exception>
    public Task<byte[]> SendAsync(
        int node,
        ClientInfo caller,
        ReadOnlyMemory<byte> request,
        CancellationToken aborted
    ) =>
        node == NodeId
            ? Backend.ServeAsync(caller, request, aborted)
            : AskAsync(node, NodeApi.AdminRequest, ForwardedRequests.Encode(caller, request), aborted);

    public Task<(List<NodeReport> Answers, List<int> Missing)> ReportsAsync(
        ReportRequest request,
        CancellationToken aborted,
        TimeSpan? wait = null
    ) =>
        AskEachAsync(
            (node, bound) => AskForReportAsync(node, request, bound),
            aborted,
            request.Kind == ReportKind.Trail ? TrailWait : wait
        );

    /// <returns>Null if the node is too slow, or cannot be reached.</returns>
    public async Task<NodeReport?> ReportAsync(int node, ReportRequest request, CancellationToken aborted)
    {
        var (answers, _) = await AskEachAsync(
            (_, bound) => AskForReportAsync(node, request, bound),
            aborted,
            only: node
        );
        return answers.SingleOrDefault();
    }

    /// <summary>Asks all nodes at once. Another node is missing if it is too slow, or cannot be reached.</summary>
    public async Task<(List<T> Answers, List<int> Missing)> AskEachAsync<T>(
        Func<int, CancellationToken, Task<T>> ask,
        CancellationToken aborted,
        TimeSpan? wait = null,
        int? only = null
    )
        where T : class
    {
        var asked = only is { } one ? [one] : Nodes;
        var answers = await Task.WhenAll(asked.Select(TryAsync));
        return ([.. answers.OfType<T>()], [.. asked.Where((_, i) => answers[i] is null)]);

        async Task<T?> TryAsync(int node)
        {
            if (node == NodeId)
            {
                return await ask(node, aborted);
            }

            using var bound = CancellationTokenSource.CreateLinkedTokenSource(aborted);
            bound.CancelAfter(IsFenced(node) ? FencedWait : wait ?? ActiveWait);
            try
            {
                return await ask(node, bound.Token);
            }
            catch (Exception error) when (error is IOException or OperationCanceledException)
            {
                aborted.ThrowIfCancellationRequested();
                _events.NodeDoesNotAnswer(node, error.Message);
                return null;
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_sweeper?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _history.DisposeAsync();
        await Backend.DisposeAsync();
        foreach (var peer in _peers.Values)
        {
            peer.Dispose();
        }
    }

    private async Task<NodeReport> AskForReportAsync(int node, ReportRequest request, CancellationToken bound)
    {
        if (node == NodeId)
        {
            return await _reporter.ReportAsync(request, bound);
        }

        var bytes = JsonSerializer.SerializeToUtf8Bytes(request, NodeJson.Default.ReportRequest);
        var answer = await AskAsync(node, NodeApi.AdminReport, bytes, bound);
        return JsonSerializer.Deserialize(answer, NodeJson.Default.NodeReport)!;
    }

    private async Task<byte[]> AskAsync(
        int node,
        NodeApi api,
        ReadOnlyMemory<byte> request,
        CancellationToken cancellation
    )
    {
        var peer = _peers.GetOrAdd(node, Backend.Parts.Nodes!.Multiplex);
        using var bound = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        // A node that hangs keeps its connections open, and others lead its partitions once it is fenced.
        await using var watch = TimeProvider.System.CreateTimer(
            _ => GiveUpIfFenced(),
            state: null,
            IsFenced(node) ? ActiveWait : FencedWait,
            FencedWait
        );
        try
        {
            // The answer may arrive on a thread that polls sockets.
            var answer = await peer.AskAsync(api, request, bound.Token)
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            return answer.ToArray();
        }
        catch (OperationCanceledException error) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException("The cluster has fenced it.", error);
        }

        void GiveUpIfFenced()
        {
            if (IsFenced(node))
            {
                bound.Cancel();
            }
        }
    }

    private bool IsFenced(int node) => Backend.Parts.Metadata.Image.BrokerOrNull(node) is not { Fenced: false };

    private async ValueTask HandleReportAsync(INodePeer peer, ReadOnlyMemory<byte> bytes, IBufferWriter<byte> answer)
    {
        // The caller may be a thread that polls sockets.
        await Task.Yield();
        var request = JsonSerializer.Deserialize(bytes.Span, NodeJson.Default.ReportRequest)!;
        var report = await _reporter.ReportAsync(request, peer.Closed);
        answer.Write(JsonSerializer.SerializeToUtf8Bytes(report, NodeJson.Default.NodeReport));
    }
}
