using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Replication.Local;

namespace FlyMQ.Broker.Tests.Topics;

/// <summary>Partitions that follow the metadata only when the test says so.</summary>
internal sealed class SlowPartitions(IMetadataQuorum metadata) : ILocalPartitions
{
    public TaskCompletionSource Reached { get; init; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ValueTask WaitForAsync(long imageVersion, CancellationToken cancellation) => new(Reached.Task);

    public async ValueTask<string?> WaitForAsync(long imageVersion, Guid topicId, CancellationToken cancellation)
    {
        await Reached.Task.ConfigureAwait(false);
        return null;
    }

    public (ErrorCode Error, string Message)? RefusalOf(int partitions, ImageLimits limits) => limits.RefusalOfPartitions(metadata.Image, partitions);
}
