using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol.Messages;
using FlyMQ.Replication.Local;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Broker;

/// <summary>What the admin API uses of this node's broker.</summary>
public sealed class AdminBackend(KafkaBroker broker, BrokerCore core, ClientListeners listeners) : IAsyncDisposable
{
    // Nobody reads before the connection has ended. The request bounds its answer.
    private static readonly PipeOptions NeverPauses = new(pauseWriterThreshold: 0, useSynchronizationContext: false);

    private readonly SemaphoreSlim _measuring = new(1);
    private readonly GroupLags _lags = core.NewLags(core.Node.Work.LagPositions / 2);

    public KafkaBroker Broker => broker;

    public NodeContext Node => core.Node;

    public BrokerSettings Settings => core.Settings;

    public HeavyWork Heavy => core.Heavy;

    public ILocalPartitions Local => core.Local;

    public IEnumerable<ClientInfo> Clients => listeners.Clients;

    /// <param name="route">Method and path for the audit trail. Null if the trail is not told, as in a list.</param>
    public Access Ask(ClientInfo caller, AclOperation operation, Resource resource, string? route) =>
        core.Access.Ask(ContextOf(caller, route), operation, resource, isListed: route is null);

    public bool IsAllowedOnAny(ClientInfo caller, AclOperation operation, AclResourceType type) =>
        core.Access.AskForAny(ContextOf(caller, route: null), operation, type);

    /// <summary>
    /// Answers one Kafka request of a user who has logged in over HTTP. It takes the way of any client's request, on a
    /// connection of its own. One request of a caller at a time.
    /// </summary>
    /// <param name="request">The frame with its size.</param>
    /// <returns>The answer's frame without its size. Empty if the broker has closed the connection instead.</returns>
    public async Task<byte[]> ServeAsync(ClientInfo caller, ReadOnlyMemory<byte> request, CancellationToken aborted)
    {
        var (input, output) = (PipeReader.Create(new ReadOnlySequence<byte>(request)), new Pipe(NeverPauses));
        var client = new ClientInfo(connectionId: 0, Settings.Listeners[0].Name, caller.Remote)
        {
            AuditedListener = caller.Listener,
            IsAdminApi = true,
            IsProxy = caller.IsProxy,
            Principal = caller.Principal,
            Access = caller.Access,
            SoftwareName = "admin-api",
            SoftwareVersion = "v1",
        };
        var connection = new DefaultConnectionContext
        {
            Transport = new Duplex(input, output.Writer),
            ConnectionClosed = aborted,
        };
        await listeners.ServeInProcessAsync(connection, client).ConfigureAwait(false);
        // The handler may have ended on the thread of the sockets, the journal or a shard.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        client.Fetching.Leave();
        await output.Writer.CompleteAsync().ConfigureAwait(false);
        var frame = (await output.Reader.ReadAsync(CancellationToken.None).ConfigureAwait(false)).Buffer;
        var answer = IsWhole(frame) ? frame.Slice(Frame.SizePrefix).ToArray() : [];
        await output.Reader.CompleteAsync().ConfigureAwait(false);
        return answer;
    }

    /// <summary>Cordons a node, or ends that. Kafka's request would have to reach the node, which may be dead.</summary>
    /// <param name="caller">Its right was checked.</param>
    public ValueTask<CommandResult> CordonAsync(ClientInfo caller, int node, bool isCordoned, CancellationToken aborted)
    {
        var change = Cordons.Change(node, isCordoned);
        return core.Changes.ProposeAsync(
            new AlterConfigs(Guid.NewGuid(), [change]),
            [ConfigAuditEvents.Altered(Node.Metadata.Image, change, caller.Origin(caller.ClientId))],
            aborted
        );
    }

    /// <summary>The groups that this node coordinates, and the lag of all groups in the partitions that it leads.</summary>
    public async Task<(IReadOnlyList<GroupFigures> Own, LagSnapshot Lags)> GroupsAsync(CancellationToken cancellation)
    {
        await _measuring.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            var own = await broker.GroupsAsync(cancellation).ConfigureAwait(false);
            var known = await broker.KnownGroupsAsync(cancellation).ConfigureAwait(false);
            return (own, await _lags.TakeAsync(known ?? own, Node.Metadata.Image, cancellation).ConfigureAwait(false));
        }
        finally
        {
            _measuring.Release();
        }
    }

    /// <summary>What this node has seen of a group as its coordinator. Null if it is not that, or there is no such group.</summary>
    public Task<GroupActivity?> ActivityAsync(string group, CancellationToken cancellation) =>
        ReadAsync(group, (shard, now) => shard.ActivityOf(group, now), cancellation);

    /// <summary>What this node has seen of a group in its partitions of some topics.</summary>
    public async Task<GroupReading> ReadingAsync(
        string group,
        IEnumerable<string> topics,
        CancellationToken cancellation
    )
    {
        var (_, snapshot) = await GroupsAsync(cancellation).ConfigureAwait(false);
        var lag = snapshot.Groups.FirstOrDefault(g => g.Group == group)?.Partitions ?? [];
        return new GroupReadings(core.Partitions, core.Readers.Owners, core.Arrivals, _lags, Node.Time).Of(
            group,
            topics,
            lag,
            Node.Metadata.Image
        );
    }

    /// <summary>The partition of <c>__consumer_offsets</c> that has a group; null while there is no such topic.</summary>
    public int? ShardOf(string group) => core.Groups.PartitionOf(group);

    public ValueTask DisposeAsync() => _lags.DisposeAsync();

    private static bool IsWhole(ReadOnlySequence<byte> frame)
    {
        var reader = new SequenceReader<byte>(frame);
        return reader.TryReadBigEndian(out int size) && reader.Remaining == size;
    }

    /// <summary>Reads a group in its shard. Null if this node is not its coordinator.</summary>
    public async Task<T?> ReadAsync<T>(
        string group,
        Func<GroupShard, ShardContext, T?> read,
        CancellationToken cancellation
    )
        where T : class
    {
        var asker = new ClientInfo(connectionId: 0, Settings.Listeners[0].Name, new IPEndPoint(IPAddress.Loopback, 0));
        var request = new RequestContext(asker, Version: 0, ClientId: null, cancellation);
        return await core.Groups.ReadAsync(group, read, static _ => null, request).ConfigureAwait(false);
    }

    private RequestContext ContextOf(ClientInfo caller, string? route) =>
        new(caller, Version: 0, caller.ClientId, CancellationToken.None)
        {
            AccessControl = core.Access,
            Endpoint = route,
        };

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
