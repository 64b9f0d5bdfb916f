using FlyMQ.Base.Jobs;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Replication.Local;

namespace FlyMQ.Replication.Cluster;

/// <summary>
/// Registers this process as a broker, which gives its partitions new leader epochs. On a full disk the metadata log may have no room for that. The broker then starts under its last registration,
/// because only a running broker can delete records. It registers when there is room.
/// </summary>
public sealed class Registration(IMetadataQuorum metadata, JobBoard jobs, TopicEvents events) : IAsyncDisposable
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private readonly Job _job = jobs.New("registration");

    /// <exception cref="InvalidOperationException">The command was refused, and the last registration cannot take its place.</exception>
    public async Task StartAsync(RegisterBroker command, CancellationToken cancellation)
    {
        var result = await metadata.ProposeAsync(command, cancellation).ConfigureAwait(false);
        if (result.IsOk)
        {
            return;
        }

        // Clients are told the addresses of the last registration.
        if (result.Error != ErrorCode.KafkaStorageError || metadata.Image.BrokerOrNull(command.BrokerId) is not { Fenced: false } last || !last.Endpoints.SequenceEqual(command.Endpoints))
        {
            throw new InvalidOperationException($"The broker could not register as node {command.BrokerId}: {result.Message ?? result.Error.ToString()}");
        }

        events.RegistersLater(result.Message);
        var timer = new PeriodicTimer(RetryInterval, jobs.Time);
        _job.Start(stopping => RetryAsync(command, timer, stopping));
    }

    public ValueTask DisposeAsync() => _job.DisposeAsync();

    // The stop waits for a proposal that is under way.
    private async Task RetryAsync(RegisterBroker command, PeriodicTimer timer, CancellationToken stopping)
    {
        using var ticks = timer;
        do
        {
            await ticks.WaitForNextTickAsync(stopping).ConfigureAwait(false);
        }
        while (!(await metadata.ProposeAsync(command, CancellationToken.None).ConfigureAwait(false)).IsOk);
    }
}
