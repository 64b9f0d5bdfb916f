using FlyMQ.Metadata;
using FlyMQ.Quorum.Raft.Log;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// A voter's folder may be an old copy, which has forgotten votes and entries. Before it votes, the node hears at least
/// one other voter about that, and both if one has been away for long. It goes on asking the third until it has caught
/// up. <see cref="Formation"/> owns it.
/// </summary>
internal sealed class OldFolderCheck(VoterParts parts, RaftEngine engine)
{
    /// <summary>The node with the longest log may answer, and yet be unable to stand.</summary>
    private readonly TimeSpan _patience = TimeSpan.FromMilliseconds(10L * parts.Options.ElectionTimeoutMaxMs);
    private readonly Dictionary<int, LogPosition> _heard = [];
    private long _firstHeardAt;
    private FolderGeneration? _logged;

    /// <summary>False in a folder without a vote, and in a seed, whose log is all there is.</summary>
    public bool Applies { get; private set; } =
        parts.Options.Has(Guards.Old) && parts.Log.State is { IsVoter: true, HasAllMetadata: false };

    public bool HasFoundOld { get; private set; }

    /// <summary>The only voter that has answered last, if it cannot tell whether this folder is old.</summary>
    public int? OutdatedWitness { get; private set; }

    public Question QuestionFor(int node) => Applies && !_heard.ContainsKey(node) ? Testimony.Request : new Question();

    /// <summary>Lets the node vote, or takes its vote away, which leaves it as a wiped one.</summary>
    public async Task HearAsync(StandingReply[] replies)
    {
        var answers = replies.Where(reply => reply.Answer is not null).ToDictionary(r => r.NodeId, r => r.Answer!);
        OutdatedWitness = answers.Count == 1 && IsOutdated(answers.Values.Single()) ? answers.Keys.Single() : null;
        if (OutdatedWitness is not null)
        {
            // It is asked again, because it may catch up with the third.
            return;
        }

        _firstHeardAt = _heard.Count == 0 ? parts.Time.GetTimestamp() : _firstHeardAt;
        foreach (var (node, answer) in answers)
        {
            if (
                _heard.TryAdd(node, answer.Last)
                && answer.Testimony?.Against(parts.Options.Generation, parts.Log.LastIndex) is { } proof
            )
            {
                (Applies, HasFoundOld, engine.Standing) = (false, true, Standing.Unknown);
                if (engine.HoldsLead)
                {
                    engine.Resign("its data folder is an old copy");
                }

                await parts.Log.ChangeStateAsync(state => state with { IsVoter = false }).ConfigureAwait(false);
                parts.Events.OldFolder(node, proof);
                return;
            }
        }

        // Without a proof the folder may still be old. What it has forgotten is then in the longest of the other logs.
        engine.ShortestElectable = answers
            .Where(answer => answer.Value.IsVoter && parts.Time.GetElapsedTime(_firstHeardAt) < _patience)
            .Select(answer => _heard[answer.Key])
            .DefaultIfEmpty()
            .MaxBy(last => (last.Term, last.Index));
        if (engine.Standing == Standing.Unknown && answers.Count > 0)
        {
            await AbstainAsync(answers.Values.Max(answer => answer.Term)).ConfigureAwait(false);
            engine.Standing = Standing.Voter;
        }
    }

    private bool IsOutdated(StandingAnswer answer) =>
        _heard.Count == 0
        && answer.Testimony is { } testimony
        && testimony.Against(parts.Options.Generation, parts.Log.LastIndex) is null
        && testimony.IsOutdated(_logged ??= engine.Witness.About(parts.Options.NodeId).Registered);

    /// <summary>
    /// Two old folders would wait for each other for ever, as after a restore of backups from different moments. The
    /// one with the longer log votes again. An election then needs it and the third node, so the longest log wins.
    /// </summary>
    /// <param name="nodes">All three voters.</param>
    public static bool MayVoteAgain(int self, (int Id, StandingAnswer Is)[] nodes)
    {
        var without = nodes.Where(node => !node.Is.IsVoter).ToList();
        return without.Count >= 2
            && nodes.All(node => node.Is is { Term: > 0, IsSeed: false })
            && without.MaxBy(node => (node.Is.Last.Term, node.Is.Last.Index, node.Id)).Id == self;
    }

    /// <summary>The node may have voted in any term that has begun. A vote for itself keeps it from another.</summary>
    public async Task AbstainAsync(long term)
    {
        var own = parts.Log.State;
        if (term > own.Term || (own.Term > 0 && own.VotedFor == VoterState.Nobody))
        {
            await parts
                .Log.ChangeStateAsync(state =>
                    state with
                    {
                        Term = Math.Max(term, state.Term),
                        VotedFor = parts.Options.NodeId,
                    }
                )
                .ConfigureAwait(false);
        }
    }
}
