using System.Collections.Concurrent;
using FlyMQ.Metadata.Nodes;

namespace FlyMQ.Metadata.Raft.Voting;

/// <summary>
/// Keeps calling the other two voters. Raft needs only a leader's own calls to work, but proposals and the brokers'
/// heartbeats go the other way. Safe to call from any thread.
/// </summary>
internal sealed class Reachability(VoterParts parts)
{
    private const int FailuresOfLoss = 2;

    private readonly ConcurrentDictionary<int, (int Failures, bool IsVoter)> _calls = new();

    /// <summary>This node cannot call the one, and can call the third voter. It is better off with that one.</summary>
    public bool Avoids(int node) =>
        _calls.GetValueOrDefault(node).Failures >= FailuresOfLoss
        && parts.Options.OtherVoters.Any(third => third != node && CanCall(third));

    /// <summary>The node has answered the last call, as a voter.</summary>
    public bool CanCall(int node) => _calls.GetValueOrDefault(node).IsVoter;

    /// <summary>Completes when the node ends.</summary>
    public Task RunAsync() => Task.WhenAll(parts.Options.OtherVoters.Select(CallAsync));

    private async Task CallAsync(int node)
    {
        using var client = new PeerClient(parts, node, connections: 1);
        var timeout = TimeSpan.FromMilliseconds(1.5 * parts.Options.RequestTimeoutMs);
        while (!parts.Ended.IsCancellationRequested)
        {
            try
            {
                var answer = await client
                    .AskAsync<Question, StandingAnswer>(NodeApi.Standing, new Question(), timeout, default)
                    .ConfigureAwait(false);
                _calls[node] = (0, answer.IsVoter);
            }
            catch (IOException)
            {
                _calls[node] = (Math.Min(FailuresOfLoss, _calls.GetValueOrDefault(node).Failures + 1), false);
            }

            await Task.Delay(timeout / 3, parts.Time, parts.Ended)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
