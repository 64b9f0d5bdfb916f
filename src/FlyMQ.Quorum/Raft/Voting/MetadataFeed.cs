using FlyMQ.Metadata;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>Hands what a voter has applied to nodes that the engine does not replicate to.</summary>
internal sealed class MetadataFeed(VoterParts parts, RaftEngine engine)
{
    /// <summary>How long a request waits for an entry.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(500);

    public void Start()
    {
        QuorumWire.Serve<Question, FeedAnswer>(parts, NodeApi.FollowMetadata, OnFollowAsync);
        var pieces = new ImagePieces(parts.Applier);
        QuorumWire.Serve<Question, ImageAnswer>(parts, NodeApi.CopyImage, (peer, asked) =>
            new(pieces.Answer(peer, asked))
        );
        QuorumWire.Serve<Question, StatusAnswer>(parts, NodeApi.QuorumStatus, (_, _) =>
            engine.LeaderId == parts.Options.NodeId
                ? new(new StatusAnswer(engine.Progress.Status()))
                : throw new QuorumRefusedException("it does not lead")
        );
    }

    private async ValueTask<FeedAnswer> OnFollowAsync(INodePeer peer, Question after)
    {
        if (!engine.HasJoined || parts.Applier.Image.ClusterId == Guid.Empty)
        {
            throw new QuorumRefusedException("it has not joined the quorum yet");
        }

        // A follower answers at once, and the observer turns to the leader.
        if (engine.LeaderId == parts.Options.NodeId)
        {
            engine.Progress.Note(peer.NodeId, after.Index);
            using var late = new CancellationTokenSource(LongestWait, parts.Time);
            using var wait = CancellationTokenSource.CreateLinkedTokenSource(
                late.Token,
                peer.Closed,
                engine.LeaderChange,
                parts.Ended
            );
            await parts
                .Applier.WaitForAsync(after.Index + 1, wait.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        var entries =
            after.Index == 0 ? null : parts.Log.Read(after.Index + 1, parts.Applier.Index, EngineLog.BatchBytes);
        return new FeedAnswer(engine.LeaderId, parts.Log.Term, NeedsImage: entries is null, entries ?? []);
    }
}
