using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Replication.Local;

namespace FlyMQ.Replication.Cluster;

/// <summary>
/// Registers this process as a broker, which gives its partitions new leader epochs. On a full disk the metadata log may have no room for that. The broker then starts under its last registration,
/// because only a running broker can delete records. It registers when there is room.
/// </summary>
public sealed class Registration(IMetadataQuorum metadata, TimeProvider time, TopicEvents events) : IAsyncDisposable
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly PeriodicTimer _timer = new(RetryInterval, time);
    private Task _retrying = Task.CompletedTask;

    /// <exception cref="InvalidOperationException">The command was refused, and the last registration cannot take its place.</exception>
    public async Task StartAsync(RegisterBroker command, CancellationToken cancellation)
    {
        var result = await metadata.ProposeAsync(command, cancellation).ConfigureAwait(false);
        if (result.IsOk)
        {
            _timer.Dispose();
            return;
        }

        // Clients are told the addresses of the last registration.
        if (result.Error != ErrorCode.KafkaStorageError || metadata.Image.BrokerOrNull(command.BrokerId) is not { Fenced: false } last || !last.Endpoints.SequenceEqual(command.Endpoints))
        {
            throw new InvalidOperationException($"The broker could not register as node {command.BrokerId}: {result.Message ?? result.Error.ToString()}");
        }

        events.RegistersLater(result.Message);
        _retrying = RetryAsync(command);
    }

    public async ValueTask DisposeAsync()
    {
        _timer.Dispose();
        await _retrying.ConfigureAwait(false);
    }

    private async Task RetryAsync(RegisterBroker command)
    {
        while (await _timer.WaitForNextTickAsync().ConfigureAwait(false))
        {
            if ((await metadata.ProposeAsync(command).ConfigureAwait(false)).IsOk)
            {
                _timer.Dispose();
            }
        }
    }
}
