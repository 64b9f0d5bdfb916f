using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Hosting.Running;

/// <summary>
/// Raises the <c>metadata.version</c> of an old cluster to <see cref="MetadataVersions.LowestServed"/>. Every node does
/// that before it opens a log or registers, so none serves below it. The first one with a quorum is enough.
/// </summary>
/// <remarks>
/// It does not wait for a node that is down, because that could then not be replaced. Such a node is refused until it
/// has a release that reads the level.
/// </remarks>
/// <param name="nodes">Null on a single node.</param>
internal sealed partial class OldLevel(IMetadataQuorum metadata, INodeNetwork? nodes, TimeProvider time, ILogger logger)
{
    /// <summary>Called once the image has all that was committed before this start.</summary>
    /// <exception cref="StartException">A node of an older release runs, or the metadata log takes no command.</exception>
    public async Task RaiseAsync(CancellationToken cancellation)
    {
        var level = MetadataVersions.Of(metadata.Image);
        if (metadata.Image.ClusterId == Guid.Empty || level >= MetadataVersions.LowestServed)
        {
            return;
        }

        // The level would stop that node, and its operator can still go back.
        if (nodes is not null && await NodeVersions.TooOldAsync(nodes, time, cancellation) is { } refusal)
        {
            throw new StartException($"The cluster keeps {MetadataVersions.Feature} {level}: {refusal}.");
        }

        var command = new FinalizeMetadataVersion(Guid.NewGuid(), MetadataVersions.LowestServed);
        var result = await metadata.ProposeAsync(command, cancellation);
        while (nodes is not null && result.Error == ErrorCode.RequestTimedOut)
        {
            await metadata.ReadBarrierAsync(cancellation);
            result = await metadata.ProposeAsync(command, cancellation);
        }

        if (!result.IsOk)
        {
            throw new StartException(
                $"The cluster has {MetadataVersions.Feature} {level}, and it cannot be raised to {command.Level}: {result.Message}"
            );
        }

        Raised(level, command.Level);
    }

    [LoggerMessage(
        7121,
        LogLevel.Information,
        "metadata.version is raised from {Former} to {Level}, which releases before 0.2.0 cannot read"
    )]
    private partial void Raised(short former, short level);
}
