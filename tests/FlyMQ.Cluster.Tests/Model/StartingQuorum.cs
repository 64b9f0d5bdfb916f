using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>The quorum as <c>ReplicaStore</c> uses it. Its continuations run in a step of the process.</summary>
internal sealed class StartingQuorum(BrokerProcess process) : IMetadataQuorum
{
    public ClusterImage Image => process.Image;

    public bool HasPendingCommands => throw new NotSupportedException();

    public ImageLimits Limits => throw new NotSupportedException();

    public long Term => throw new NotSupportedException();

    public long CommitIndex => throw new NotSupportedException();

    public int? LeaderId => throw new NotSupportedException();

    public long ElectionsTotal => throw new NotSupportedException();

    public ImmutableArray<QuorumVoter> Voters => throw new NotSupportedException();

    public ValueTask<CommandResult> ProposeAsync(MetadataCommand command, CancellationToken cancellation = default)
    {
        if (process.Cluster.Settings.Fault == PlantedFault.EmptyReplicaStaysInSync)
        {
            return ValueTask.FromResult(CommandResult.Ok);
        }

        var outcome = new TaskCompletionSource<CommandResult>();
        process.Start(process.Insist(command with { Id = process.World.NewId() }, outcome.SetResult));
        return new ValueTask<CommandResult>(outcome.Task);
    }

    public ValueTask<CommandResult> WaitForPendingAsync(CancellationToken cancellation = default) =>
        throw new NotSupportedException();

    public ValueTask ReadBarrierAsync(CancellationToken cancellation = default) => throw new NotSupportedException();

    public IDisposable Subscribe(Action<ClusterChange> subscriber) => throw new NotSupportedException();
}
