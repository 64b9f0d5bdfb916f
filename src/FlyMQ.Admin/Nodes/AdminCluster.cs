using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using FlyMQ.Broker;
using FlyMQ.Broker.Requests;
using FlyMQ.Http;
using FlyMQ.Mirroring.Control;
using FlyMQ.Observability.Health;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Registry;
using FlyMQ.Registry.RecordChecks;

namespace FlyMQ.Admin.Nodes;

/// <summary>
/// Lets the admin API ask any node, this one included, and answers the other nodes. Safe to call from any thread.
/// </summary>
public sealed class AdminCluster : IAsyncDisposable
{
    /// <summary>How long a list waits for a node. One that is fenced may hang, and leads nothing.</summary>
    private static readonly TimeSpan ActiveWait = TimeSpan.FromSeconds(5),
        FencedWait = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan TrailWait = TimeSpan.FromMinutes(5);

    // These calls end when the node is fenced, or the caller gives up.
    private static readonly NodeCall<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> Forward = NodeCall.Raw(
        NodeApi.AdminRequest,
        Timeout.InfiniteTimeSpan
    );

    private static readonly NodeCall<ReportRequest, NodeReport> Report = new(
        NodeApi.AdminReport,
        Json(NodeJson.Default.ReportRequest),
        Json(NodeJson.Default.NodeReport)
    )
    {
        Limit = Timeout.InfiniteTimeSpan,
        RunsInPool = true,
    };

    private readonly History _history;
    private readonly NodeReporter _reporter;
    private readonly AdminEvents _events;
    private readonly NodeCalls _calls;
    private readonly IAsyncDisposable? _sweeper;

    /// <param name="trail">Null without an audit trail.</param>
    /// <param name="startSweeper">Starts what tidies up after moves. Only a node of a cluster calls it.</param>
    public AdminCluster(
        AdminBackend backend,
        AdminFeatures features,
        BrokerWatch watch,
        TrailChecker? trail,
        Func<NodeContext, AdminEvents, IAsyncDisposable> startSweeper,
        AdminEvents events
    )
    {
        (Backend, Features, _events, HasTrail) = (backend, features, events, trail is not null);
        _history = new History(backend, events);
        _reporter = new NodeReporter(backend, features, watch, _history, trail);
        _calls = new NodeCalls(NodeId, backend.Node.Nodes, backend.Node.Time);
        if (backend.Node.Nodes is not null)
        {
            _sweeper = startSweeper(backend.Node, events);
            _calls.Serve(Forward, new ForwardedRequests(backend).HandleAsync);
            _calls.Serve(Report, (request, caller) => new(_reporter.ReportAsync(request, caller.Abandoned)));
        }
    }

    public required CodecCache Codecs { get; init; }

    /// <summary>Mirrors use it also on a node that serves no schemas.</summary>
    public required Lazy<RegistryServices> Registry { get; init; }

    public AdminBackend Backend { get; }

    public AdminFeatures Features { get; }

    public MirrorCluster Mirrors => field ??= new(Features.Mirrors, new MirrorNodes(this), Registry);

    /// <summary>This node's samples.</summary>
    public History History => _history;

    public bool HasTrail { get; }

    public int NodeId => Backend.Node.NodeId;

    /// <summary>The ids of all nodes, in order. Nodes come and go.</summary>
    public IReadOnlyList<int> Nodes => [.. (Backend.Node.Nodes?.Peers ?? []).Append(NodeId).Order()];

    /// <inheritdoc cref="AdminBackend.ServeAsync"/>
    /// <exception cref="IOException">The node did not answer. It may have acted on the request.</exception>
    public async Task<byte[]> SendAsync(
        int node,
        ClientInfo caller,
        ReadOnlyMemory<byte> request,
        CancellationToken aborted
    ) =>
        node == NodeId
            ? await Backend.ServeAsync(caller, request, aborted)
            : (await AskAsync(Forward, node, ForwardedRequests.Encode(caller, request), aborted)).ToArray();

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
        _calls.Dispose();
    }

    private static NodeEncoding<T> Json<T>(JsonTypeInfo<T> type) =>
        new(
            value => JsonSerializer.SerializeToUtf8Bytes(value, type),
            bytes => JsonSerializer.Deserialize(bytes.Span, type)!
        );

    private Task<NodeReport> AskForReportAsync(int node, ReportRequest request, CancellationToken bound) =>
        node == NodeId ? _reporter.ReportAsync(request, bound) : AskAsync(Report, node, request, bound);

    private async Task<TAnswer> AskAsync<TRequest, TAnswer>(
        NodeCall<TRequest, TAnswer> call,
        int node,
        TRequest request,
        CancellationToken cancellation
    )
    {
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
            return await _calls
                .AskAsync(call, node, request, bound.Token)
                .AsTask()
                .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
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

    private bool IsFenced(int node) => Backend.Node.Metadata.Image.BrokerOrNull(node) is not { Fenced: false };
}
