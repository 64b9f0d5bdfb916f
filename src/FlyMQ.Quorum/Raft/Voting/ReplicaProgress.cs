using System.Collections.Concurrent;
using FlyMQ.Metadata;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>What a leader has heard from the nodes that copy its log. Safe to call from any thread.</summary>
internal sealed class ReplicaProgress(VoterParts parts)
{
    private readonly ConcurrentDictionary<int, QuorumReplica> _replicas = new();

    public void Note(int node, long lastIndex)
    {
        var (before, now) = (Of(node), parts.Time.GetUtcNow().ToUnixTimeMilliseconds());
        _replicas[node] = before with
        {
            LastIndex = lastIndex,
            HeardAtMs = now,
            CaughtUpAtMs = lastIndex >= parts.Log.CommitIndex ? now : before.CaughtUpAtMs,
        };
    }

    public QuorumStatus Status()
    {
        Note(parts.Options.NodeId, parts.Log.LastIndex);
        var nodes = parts.Options.VoterIds.Union(parts.Applier.Image.Brokers.Keys);
        return new QuorumStatus(parts.Options.NodeId, parts.Log.Term, parts.Log.CommitIndex, [.. nodes.Select(Of)]);
    }

    public QuorumReplica Of(int node) =>
        _replicas.GetValueOrDefault(node)
        ?? new QuorumReplica(node, parts.Options.Voters.ContainsKey(node), -1, -1, -1);
}
