using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Client.Brokers;

/// <summary>
/// Asks what any broker of a cluster can tell: leaders and coordinators. It keeps one connection. When that fails, it
/// tries the other brokers that it has heard of, and the bootstrap servers. Safe to use from any thread.
/// </summary>
public sealed class ClusterClient(BrokerAddress[] bootstrap, ConnectionSettings settings) : IDisposable
{
    /// <summary>The first version of Metadata that tells what a user may do with a topic (KIP-430).</summary>
    public const short RightsSince = 8;

    // Callers take turns with the connection. The turn also guards the fields below.
    private readonly SemaphoreSlim _turn = new(1);
    private BrokerAddress[] _addresses = [.. bootstrap];
    private BrokerConnection? _connection;
    private int _next = Random.Shared.Next(bootstrap.Length);

    /// <summary>The brokers, and the partitions of some topics. No topic is created.</summary>
    /// <param name="elsewhere">Asks another broker than last time, for a caller who doubts the last answer.</param>
    /// <exception cref="IOException">No broker has answered.</exception>
    /// <exception cref="RefusedException">A broker refuses this client.</exception>
    public Task<MetadataResponse> MetadataAsync(
        IEnumerable<string> topics,
        bool elsewhere,
        CancellationToken cancellation
    ) =>
        MetadataAsync(
            new MetadataRequest
            {
                Topics = [.. topics.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })],
                AllowAutoTopicCreation = false,
            },
            elsewhere,
            cancellation
        );

    /// <inheritdoc cref="MetadataAsync(IEnumerable{string}, bool, CancellationToken)"/>
    public Task<MetadataResponse> MetadataAsync(
        MetadataRequest request,
        bool elsewhere,
        CancellationToken cancellation
    ) =>
        AskAnyAsync(
            async connection =>
            {
                request.IncludeTopicAuthorizedOperations &= connection.VersionOf(MetadataRequest.Api) >= RightsSince;
                var answer = await connection.AskAsync(request, cancellation).ConfigureAwait(false);
                RefusedException.ThrowIfError(answer.ErrorCode, $"get metadata from {connection.Address}");
                _addresses = [.. answer.Brokers.Select(b => new BrokerAddress(b.Host, b.Port)).Union(bootstrap)];
                return answer;
            },
            elsewhere,
            cancellation
        );

    /// <exception cref="IOException">No broker knows a coordinator now.</exception>
    /// <exception cref="RefusedException">A broker refuses this client, or its use of the group.</exception>
    public Task<BrokerAddress> CoordinatorOfAsync(string group, CancellationToken cancellation) =>
        AskAnyAsync(
            async connection =>
            {
                // Since version 4 a request names several groups (KIP-699).
                var request =
                    connection.VersionOf(FindCoordinatorRequest.Api) >= 4
                        ? new FindCoordinatorRequest { CoordinatorKeys = [group] }
                        : new FindCoordinatorRequest { Key = group };
                var answer = await connection.AskAsync(request, cancellation).ConfigureAwait(false);
                var (error, detail, host, port) = answer.Coordinators is [var one]
                    ? (one.ErrorCode, one.ErrorMessage, one.Host, one.Port)
                    : (answer.ErrorCode, answer.ErrorMessage, answer.Host, answer.Port);
                RefusedException.ThrowIfError(error, $"find the coordinator of the group {group}", detail);
                return new BrokerAddress(host, port);
            },
            elsewhere: false,
            cancellation
        );

    /// <summary>No call may be under way.</summary>
    public void Dispose()
    {
        Disconnect();
        _turn.Dispose();
    }

    private async Task<T> AskAnyAsync<T>(
        Func<BrokerConnection, Task<T>> ask,
        bool elsewhere,
        CancellationToken cancellation
    )
    {
        await _turn.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (elsewhere)
            {
                Disconnect();
            }

            for (var tries = _addresses.Length + (_connection is null ? 0 : 1); ; tries--)
            {
                try
                {
                    _connection ??= await BrokerConnection
                        .OpenAsync(_addresses[_next = (_next + 1) % _addresses.Length], settings, cancellation)
                        .ConfigureAwait(false);
                    return await ask(_connection).ConfigureAwait(false);
                }
                catch (Exception e)
                {
                    Disconnect();
                    if (e is not IOException || tries == 1)
                    {
                        throw;
                    }
                }
            }
        }
        finally
        {
            _turn.Release();
        }
    }

    private void Disconnect()
    {
        _connection?.Dispose();
        _connection = null;
    }
}
