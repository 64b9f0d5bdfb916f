using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Dispatch;
using FlyMQ.Broker.Lag;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Mirroring;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Sharing;
using FlyMQ.Broker.Topics;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol.Messages;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Broker;

/// <summary>What the admin API uses of this node's broker.</summary>
/// <param name="lags">Measures each group by itself, also those that the metrics count together.</param>
internal sealed class AdminBackend(
    KafkaBroker broker,
    BrokerParts parts,
    ClientListeners listeners,
    AccessControl accessControl,
    HeavyWork heavy,
    GroupCoordinator groups,
    GroupLags lags,
    GroupReadings readings
) : IAsyncDisposable
{
    // Nobody reads before the connection has ended. The request bounds its answer.
    private static readonly PipeOptions NeverPauses = new(pauseWriterThreshold: 0, useSynchronizationContext: false);

    private readonly SemaphoreSlim _measuring = new(1);

    public KafkaBroker Broker => broker;

    public BrokerParts Parts => parts;

    public HeavyWork Heavy => heavy;

    public required ILocalPartitions Local { get; init; }

    public required MirroredGroups MirroredGroups { get; init; }

    public IEnumerable<ClientInfo> Clients => listeners.Clients;

    /// <param name="route">Method and path for the audit trail. Null if the trail is not told, as in a list.</param>
    public Access Ask(ClientInfo caller, AclOperation operation, Resource resource, string? route) =>
        accessControl.Ask(ContextOf(caller, route), operation, resource, isListed: route is null);

    public bool IsAllowedOnAny(ClientInfo caller, AclOperation operation, AclResourceType type) =>
        accessControl.AskForAny(ContextOf(caller, route: null), operation, type);

    /// <summary>
    /// Answers one Kafka request of a user who has logged in over HTTP. It takes the way of any client's request, on a
    /// connection of its own. One request of a caller at a time.
    /// </summary>
    /// <param name="request">The frame with its size.</param>
    /// <returns>The answer's frame without its size. Empty if the broker has closed the connection instead.</returns>
    public async Task<byte[]> ServeAsync(ClientInfo caller, ReadOnlyMemory<byte> request, CancellationToken aborted)
    {
        var (input, output) = (PipeReader.Create(new ReadOnlySequence<byte>(request)), new Pipe(NeverPauses));
        var client = new ClientInfo(connectionId: 0, parts.Listeners[0].Name, caller.Remote)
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
        return new AuditedChanges(parts.Metadata, parts.Audit).ProposeAsync(
            new AlterConfigs(Guid.NewGuid(), [change]),
            [ConfigAuditEvents.Altered(parts.Metadata.Image, change, caller.Origin(caller.ClientId))],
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
            return (own, await lags.TakeAsync(known ?? own, parts.Metadata.Image, cancellation).ConfigureAwait(false));
        }
        finally
        {
            _measuring.Release();
        }
    }

    /// <summary>What this node has seen of a group as its coordinator. Null if it is not that, or there is no such group.</summary>
    public Task<GroupActivity?> ActivityAsync(string group, CancellationToken cancellation) =>
        ReadAsync(group, (shard, now) => shard.ActivityOf(group, now), cancellation);

    /// <summary>A share group's positions. Null if this node is not its coordinator, or there is no such group.</summary>
    public Task<List<QueuePlace>?> QueuePlacesAsync(string group, CancellationToken cancellation) =>
        ReadAsync(
            group,
            (shard, _) =>
                shard.Shares.Find(group) is { } found ? QueueReadings.PlacesOf(found, parts.Metadata.Image) : null,
            cancellation
        );

    /// <summary>A share group's stored records. Null as for <see cref="QueuePlacesAsync"/>.</summary>
    public async Task<QueueReport?> StoredQueueAsync(
        string group,
        QueueQuestion question,
        CancellationToken cancellation
    )
    {
        var stored = await ReadAsync(
                group,
                (shard, _) =>
                    shard.Shares.Find(group) is { } found
                        ? QueueReadings.StatesOf(found, question, parts.Metadata.Image)
                        : null,
                cancellation
            )
            // The shard is not to wait for the counting.
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return stored is null
            ? null
            : QueueReadings.OfStored(stored, question, broker.Sharing.Parts.RulesOf(group), parts.Time.GetUtcNow());
    }

    /// <summary>What this node has seen of a group in its partitions of some topics.</summary>
    public async Task<GroupReading> ReadingAsync(
        string group,
        IEnumerable<string> topics,
        CancellationToken cancellation
    )
    {
        var (_, snapshot) = await GroupsAsync(cancellation).ConfigureAwait(false);
        var lag = snapshot.Groups.FirstOrDefault(g => g.Group == group)?.Partitions ?? [];
        return readings.Of(group, topics, lag, parts.Metadata.Image);
    }

    /// <summary>The partition of <c>__consumer_offsets</c> that has a group; null while there is no such topic.</summary>
    public int? ShardOf(string group) => groups.PartitionOf(group);

    public ValueTask DisposeAsync() => lags.DisposeAsync();

    private static bool IsWhole(ReadOnlySequence<byte> frame)
    {
        var reader = new SequenceReader<byte>(frame);
        return reader.TryReadBigEndian(out int size) && reader.Remaining == size;
    }

    private async Task<T?> ReadAsync<T>(
        string group,
        Func<GroupShard, ShardContext, T?> read,
        CancellationToken cancellation
    )
        where T : class
    {
        var asker = new ClientInfo(connectionId: 0, parts.Listeners[0].Name, new IPEndPoint(IPAddress.Loopback, 0));
        var request = new RequestContext(asker, Version: 0, ClientId: null, cancellation);
        return await groups.ReadAsync(group, read, static _ => null, request).ConfigureAwait(false);
    }

    private RequestContext ContextOf(ClientInfo caller, string? route) =>
        new(caller, Version: 0, caller.ClientId, CancellationToken.None)
        {
            AccessControl = accessControl,
            Endpoint = route,
        };

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
