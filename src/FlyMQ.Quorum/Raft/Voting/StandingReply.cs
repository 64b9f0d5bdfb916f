using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>What a starting node has found out about another.</summary>
/// <param name="IsMismatch">The node runs, but its options or its folder do not fit this node's.</param>
internal sealed record StandingReply(int NodeId, StandingAnswer? Answer, string? Failure, bool IsMismatch)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    /// <exception cref="ClusterFormationException">This process is not the node whose id it has.</exception>
    public static async Task<StandingReply> AskAsync(VoterParts parts, PeerClient client, Question? question = null)
    {
        try
        {
            var answer = await client
                .AskAsync<Question, StandingAnswer>(NodeApi.Standing, question ?? new Question(), Timeout, parts.Ended)
                .ConfigureAwait(false);
            return parts.IsForeign(answer.ClusterId)
                ? new(client.NodeId, null, NodeHello.OtherCluster(answer.ClusterId, parts.ClusterId), IsMismatch: true)
                : new(client.NodeId, answer, null, IsMismatch: false);
        }
        catch (NodeMismatchException mismatch) when (mismatch.HasWrongOwnId)
        {
            throw new ClusterFormationException(
                $"This process cannot be node {parts.Options.NodeId}: {mismatch.Message}."
            );
        }
        catch (IOException error)
        {
            return new(client.NodeId, null, error.Message, error is NodeMismatchException);
        }
    }
}
