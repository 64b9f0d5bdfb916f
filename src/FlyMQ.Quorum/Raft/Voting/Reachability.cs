using System.Collections.Concurrent;
using FlyMQ.Base.Clocks;
using FlyMQ.Quorum.Nodes;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// Keeps calling the other voters. Raft needs only a leader's own calls to work, but proposals and the brokers'
/// heartbeats go the other way. The answers also confirm addresses, which is why observers call too. Safe to
/// call from any thread.
/// </summary>
internal sealed class Reachability(VoterParts parts)
{
    private const int FailuresOfLoss = 2;

    private readonly ConcurrentDictionary<int, (int Failures, bool IsVoter)> _calls = new();

    /// <summary>This node can call neither of the other voters.</summary>
    public bool CallsNobody => parts.Options.OtherVoters.All(IsLost);

    /// <summary>This node cannot call the one, and can call the third voter. It is better off with that one.</summary>
    public bool Avoids(int node) =>
        IsLost(node) && parts.Options.OtherVoters.Any(third => third != node && CanCall(third));

    /// <summary>The node has answered the last call, as a voter.</summary>
    public bool CanCall(int node) => _calls.GetValueOrDefault(node).IsVoter;

    /// <summary>Completes when the node ends.</summary>
    /// <param name="mayCall">False while this process may be a double, which must not be taken for the node.</param>
    public Task RunAsync(Func<bool> mayCall) =>
        Task.WhenAll(parts.Options.OtherVoters.Select(node => KeepCallingAsync(node, mayCall)));

    private bool IsLost(int node) => _calls.GetValueOrDefault(node).Failures >= FailuresOfLoss;

    private async Task KeepCallingAsync(int node, Func<bool> mayCall)
    {
        using var client = new PeerClient(parts, node, connections: 1);
        var timeout = TimeSpan.FromMilliseconds(1.5 * parts.Options.RequestTimeoutMs);
        while (!parts.Ended.IsCancellationRequested)
        {
            if (mayCall())
            {
                await CallAsync(client, timeout).ConfigureAwait(false);
            }

            await Task.Delay(parts.Time.UntilNextTick(timeout / 3), parts.Time, parts.Ended)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task CallAsync(PeerClient voter, TimeSpan timeout)
    {
        var node = voter.NodeId;
        try
        {
            var answer = await voter
                .AskAsync<Question, StandingAnswer>(NodeApi.Standing, new Question(), timeout, default)
                .ConfigureAwait(false);
            _calls[node] = (0, answer.IsVoter);
            parts.Directory.Confirm(answer.Callers ?? []);
        }
        catch (IOException)
        {
            _calls[node] = (Math.Min(FailuresOfLoss, _calls.GetValueOrDefault(node).Failures + 1), false);
        }
    }
}
