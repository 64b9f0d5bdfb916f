using FlyMQ.Metadata;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Quorum.Raft;

internal sealed partial class MetadataEvents(ILogger logger)
{
    [LoggerMessage(4000, LogLevel.Information, "Metadata quorum started: node {Node} of {Voters}, {Topics} topics, {Commands} commands, in {ElapsedMs} ms")]
    private static partial void Started(ILogger logger, int node, string voters, int topics, long commands, long elapsedMs);

    [LoggerMessage(4001, LogLevel.Information, "Metadata leader is node {Leader} (term {Term})")]
    private static partial void LeaderElected(ILogger logger, int leader, long term);

    [LoggerMessage(4002, LogLevel.Warning, "Metadata quorum has no leader (term {Term})")]
    private static partial void LeaderLost(ILogger logger, long term);

    [LoggerMessage(4003, LogLevel.Information, "Metadata snapshot written: {Bytes} bytes, {Commands} commands")]
    private static partial void SnapshotWritten(ILogger logger, long bytes, long commands);

    [LoggerMessage(4004, LogLevel.Information, "Metadata snapshot loaded: {File}, {Bytes} bytes, {Commands} commands")]
    private static partial void SnapshotLoaded(ILogger logger, string file, long bytes, long commands);

    [LoggerMessage(4005, LogLevel.Critical, "The metadata log cannot go on: {Reason}")]
    private static partial void Failed(ILogger logger, string reason, Exception error);

    [LoggerMessage(4006, LogLevel.Warning, "Outcome of metadata command {Command} {Id} is unknown: {Reason}")]
    private static partial void OutcomeUnknown(ILogger logger, string command, Guid id, string reason);

    [LoggerMessage(4008, LogLevel.Warning, "No metadata snapshot was written, and the log stays as long as it is: {Reason}")]
    public partial void SnapshotSkipped(string reason);

    [LoggerMessage(4009, LogLevel.Information, "The metadata in {Folder} is converted to data format 3 ({Entries} entries of the log)")]
    public partial void Imported(string folder, int entries);

    [LoggerMessage(4010, LogLevel.Error, "The metadata is damaged: {Reason}. It is kept in {Folder}, and this node copies it again from the others")]
    public partial void SetAside(string reason, string folder);

    [LoggerMessage(4011, LogLevel.Warning, "Node {Node} waits for {Whom}")]
    public partial void Waiting(int node, string whom);

    [LoggerMessage(4012, LogLevel.Information, "The nodes {Voters} are all new, and form a cluster")]
    public partial void Formed(string voters);

    [LoggerMessage(4013, LogLevel.Information, "This node has no metadata of its own. It copies that of the others, and votes once it has caught up")]
    public partial void CatchingUp();

    [LoggerMessage(4014, LogLevel.Information, "This node has caught up with the metadata (index {Index}), and votes")]
    public partial void Admitted(long index);

    [LoggerMessage(4015, LogLevel.Warning, "Node {Node} takes no part in the metadata quorum: {Reason}")]
    public partial void PeerLost(int node, string reason);

    [LoggerMessage(4016, LogLevel.Information, "Node {Node} takes part in the metadata quorum again")]
    public partial void PeerBack(int node);

    [LoggerMessage(4017, LogLevel.Error, "The metadata of this node and of node {Node} differ at index {Index}, and no third node tells which is right")]
    public partial void ImagesDiffer(int node, long index);

    [LoggerMessage(4018, LogLevel.Error, "The Raft engine reports: {Text}")]
    public partial void EngineError(string text, Exception? error);

    [LoggerMessage(4019, LogLevel.Warning, "The disk has no room for the metadata log, so this node lets another one lead the quorum")]
    public partial void Resigned();

    [LoggerMessage(4020, LogLevel.Information, "This single node grows into a cluster of the nodes {Voters}. Its topics have one replica until \"flymq-cli cluster balance --replicas 3\"")]
    public partial void Growing(string voters);

    [LoggerMessage(4021, LogLevel.Warning, "The metadata of node {Node} was not copied yet: {Reason}")]
    public partial void NotCopied(int node, string reason);

    [LoggerMessage(4022, LogLevel.Warning, "This node lets another one lead the quorum, because {Reason}")]
    public partial void SteppedDown(string reason);

    [LoggerMessage(4023, LogLevel.Error, "The data folder is an old copy: node {Node} {Proof}. This node votes again once both other voters run and it has caught up")]
    public partial void OldFolder(int node, string proof);

    [LoggerMessage(4024, LogLevel.Warning, "The data folders of two voters are old copies. This node votes again, and the cluster goes on with the newest metadata of the three")]
    public partial void VotesAgain();

    [LoggerMessage(4025, LogLevel.Warning, "The disk of {Folder} has no room for the leader's snapshot. This node gets no metadata, not even deletions, until there is room")]
    public partial void SnapshotRefused(string folder);

    public void Started(int node, string voters, ClusterImage image, long elapsedMs) =>
        Started(logger, node, voters, image.Topics.Count, image.Version, elapsedMs);

    public void LeaderChanged(int? leader, long term)
    {
        if (leader is { } id)
        {
            LeaderElected(logger, id, term);
        }
        else
        {
            LeaderLost(logger, term);
        }
    }

    public void SnapshotWritten(long bytes, ClusterImage image) => SnapshotWritten(logger, bytes, image.Version);

    public void SnapshotLoaded(string file, long bytes, ClusterImage image) => SnapshotLoaded(logger, file, bytes, image.Version);

    public void Failed(string reason, Exception error) => Failed(logger, reason, error);

    public void OutcomeUnknown(string command, Guid id, string reason) => OutcomeUnknown(logger, command, id, reason);
}
