using System.Diagnostics;
using System.Net.Sockets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Verification.Actors;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Transactions;

/// <summary>Finds leaders and coordinators, and repeats a request as long as a real client would. Not thread-safe.</summary>
/// <param name="abandon">Ends the repetitions with an exception.</param>
internal sealed class RoutedClient(Load load, string clientId, Random random, CancellationToken abandon) : IDisposable
{
    private const short MetadataVersion = 12;
    private const short FindVersion = 3;
    private const sbyte GroupKey = 0;
    private const sbyte TransactionKey = 1;
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly Connections _connections = new(load, clientId);
    private readonly Dictionary<string, int> _nodes = [];

    /// <summary>Sends a request and takes what it needs of the answer.</summary>
    public delegate Task<ErrorCode> Request(BrokerConnection connection);

    public Task<ErrorCode> AskAnyAsync(Request request) =>
        AskAsync("any node", connection => Task.FromResult<int?>(connection.Node), request);

    public Task<ErrorCode> AskLeaderAsync(int partition, Request request) =>
        AskAsync($"partition {partition}", connection => FindLeaderAsync(connection, partition), request);

    public Task<ErrorCode> AskGroupAsync(string group, Request request) =>
        AskAsync($"group {group}", connection => FindAsync(connection, GroupKey, group), request);

    public Task<ErrorCode> AskCoordinatorAsync(string id, Request request) =>
        AskAsync($"transactional id {id}", connection => FindAsync(connection, TransactionKey, id), request);

    public void Dispose() => _connections.Dispose();

    private static async Task<int?> FindLeaderAsync(BrokerConnection connection, int partition)
    {
        MetadataRequest request = new()
        {
            Topics = [new() { Name = TransactionLedger.Topic }],
            AllowAutoTopicCreation = false,
        };
        var topic = (await connection.AskAsync(request, MetadataVersion)).Topics[0];
        return topic.Partitions.Find(p => p.PartitionIndex == partition) is { LeaderId: >= 0 } led
            ? led.LeaderId
            : null;
    }

    private static async Task<int?> FindAsync(BrokerConnection connection, sbyte type, string key)
    {
        var found = await connection.AskAsync(new FindCoordinatorRequest { KeyType = type, Key = key }, FindVersion);
        return found.ErrorCode == ErrorCode.None ? found.NodeId : null;
    }

    /// <returns>None, or an error after which no client asks again.</returns>
    private async Task<ErrorCode> AskAsync(string whom, Func<BrokerConnection, Task<int?>> find, Request request)
    {
        for (var clock = Stopwatch.StartNew(); ; await Task.Delay(20, abandon))
        {
            var node = _nodes.Remove(whom, out var known) ? known : await TryAsync(load.AnyNode(random), find);
            var error = node is null ? null : await TryAsync<ErrorCode>(node.Value, async c => await request(c));
            if (error is { } final && !IsPassing(final))
            {
                _nodes[whom] = node!.Value;
                return final;
            }

            if (clock.Elapsed > Patience)
            {
                load.Report(Wrong.Unanswered, $"{whom} to serve {clientId}", $"{error} at node {node} for {Patience}");
                clock.Restart();
            }
        }
    }

    private bool IsPassing(ErrorCode error) =>
        load.IsPassing(error)
        || error
            is ErrorCode.NotCoordinator
                or ErrorCode.CoordinatorNotAvailable
                or ErrorCode.CoordinatorLoadInProgress
                or ErrorCode.ConcurrentTransactions
                or ErrorCode.UnstableOffsetCommit;

    /// <returns>Null if the node is away.</returns>
    private async Task<T?> TryAsync<T>(int node, Func<BrokerConnection, Task<T?>> ask)
        where T : struct
    {
        if (await _connections.ToAsync(load.Context.IsCluster ? node : Route.NoNode) is not { } connection)
        {
            return null;
        }

        try
        {
            return await ask(connection);
        }
        catch (Exception gone) when (gone is IOException or SocketException)
        {
            // The broker ended.
        }
        catch (UnansweredException unanswered)
        {
            load.Report(Wrong.Unanswered, "an answer", unanswered.Message);
        }

        _connections.Drop(connection);
        return null;
    }
}
