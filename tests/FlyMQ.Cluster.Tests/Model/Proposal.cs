using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>A command on its way to the quorum, and then its outcome.</summary>
internal sealed class Proposal(MetadataCommand command)
{
    public MetadataCommand Command => command;

    public CommandResult? Result { get; set; }

    /// <summary>The version of the image that shows the command.</summary>
    public long Version { get; set; } = long.MaxValue;
}
