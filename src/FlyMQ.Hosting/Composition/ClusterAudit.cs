using FlyMQ.Admin.Trails;
using FlyMQ.Base.Files;
using FlyMQ.Http;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft;

namespace FlyMQ.Hosting.Composition;

/// <summary>Connects a node's audit trail with those of the other nodes.</summary>
internal static class ClusterAudit
{
    /// <summary>Serves this node's trail to the others, whether or not it has an admin API.</summary>
    /// <returns>Null on a single node, and without a trail.</returns>
    public static ClusterTrails? Start(
        RaftMetadataQuorum metadata,
        IFiles files,
        string? folder,
        TrailReaders readers,
        TimeProvider time,
        AdminEvents events
    )
    {
        if (folder is null || metadata.Nodes is not { } nodes)
        {
            return null;
        }

        var server = new TrailServer(files, folder, readers);
        nodes.Serve(NodeApi.AuditQuery, server.HandleAsync);
        return new ClusterTrails(metadata.NodeId, nodes, metadata, server, time, events);
    }
}
