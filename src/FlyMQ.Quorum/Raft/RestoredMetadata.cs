using FlyMQ.Metadata;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Raft.Log;

namespace FlyMQ.Quorum.Raft;

/// <summary>Writes the metadata's folder of a node that begins with an image. The caller holds the data folder's lock.</summary>
public static class RestoredMetadata
{
    /// <summary>Makes the node the seed of two empty voters, or a single node. All is durable when it returns.</summary>
    public static void Write(RaftOptions options, ClusterImage image)
    {
        var position = new LogPosition(Index: 1, Term: 1);
        var state = new VoterState(options.VoterIds)
        {
            Term = position.Term,
            IsVoter = true,
            ClusterId = image.ClusterId,
            IsSeed = options.VoterIds.Length > 1,
        };
        options.Files.CreateFolder(options.Folder);
        SnapshotFile.Write(options.Files, options.Folder, position, ImageCodec.Encode(image));
        LogFile.Create(options.Files, options.Folder, [new LogRecord.State(state), new LogRecord.Start(position)]);
        new PagedLog(options.Files, options.Folder).Retire();
    }
}
