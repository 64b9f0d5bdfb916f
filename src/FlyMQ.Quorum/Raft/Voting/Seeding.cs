using FlyMQ.Base.Files;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>
/// Makes three voters of one that has all the metadata, the seed, and two empty ones. The seed is a single node that
/// grows, or the survivor of a recovery.
/// </summary>
/// <remarks>
/// The seed's log stands still until both others have copied it, so all three begin with the same log. A single node
/// gives up running alone before it hands out a copy: otherwise two outdated copies could outvote it later.
/// </remarks>
internal sealed class Seeding(VoterParts parts)
{
    /// <summary>This node is the seed, or a single node that is about to become it.</summary>
    public bool IsSeed => parts.Log.State.HasAllMetadata;

    /// <summary>The seed's next step.</summary>
    /// <returns>True when it may vote.</returns>
    public async Task<bool> TryHandOutAsync(StandingAnswer?[] others)
    {
        var log = parts.Log;
        if (log.State.IsAlone)
        {
            if (others.All(other => other is { IsVoter: false, Term: 0 }))
            {
                await log.ChangeStateAsync(state => state with { Voters = parts.Options.VoterIds, IsSeed = true })
                    .ConfigureAwait(false);
                parts.Events.Growing(string.Join(", ", parts.Options.VoterIds));
            }

            return false;
        }

        // A later term shows that both copies have voted.
        var copies = others
            .OfType<StandingAnswer>()
            .Where(other => other is { IsVoter: true, IsSeed: false } && other.Term >= log.Term)
            .ToList();
        if (copies.Count < others.Length && !copies.Exists(copy => copy.Term > log.Term))
        {
            return false;
        }

        await log.ChangeStateAsync(state => state with { IsSeed = false }).ConfigureAwait(false);
        return true;
    }

    /// <summary>Whether an empty node may copy the seed. After an election it may have promised more than the seed has.</summary>
    public static bool MayCopy(StandingAnswer seed, StandingAnswer third) =>
        seed.IsSeed && !third.IsSeed && third.Term == (third.IsVoter ? seed.Term : 0);

    /// <summary>An empty node's only step.</summary>
    /// <returns>True when it may vote.</returns>
    public async Task<bool> TryCopyAsync(PeerClient seed, long term)
    {
        ImageAnswer image;
        try
        {
            image = await ImageAnswer.AskAsync(seed, parts.Ended).ConfigureAwait(false);
        }
        catch (IOException error)
        {
            parts.Events.NotCopied(seed.NodeId, error.Message);
            return false;
        }

        try
        {
            await parts
                .Log.SaveSnapshotAsync(image.Last.Index, image.ToSnapshot(), isReceived: true)
                .ConfigureAwait(false);
        }
        catch (StorageShortageException shortage)
        {
            throw new ClusterFormationException(
                $"The metadata of node {seed.NodeId} cannot be stored: {shortage.Message}"
            );
        }

        await parts.Applier.WaitForAsync(image.Last.Index, parts.Ended).ConfigureAwait(false);
        await parts.Log.ChangeStateAsync(state => state with { Term = term, IsVoter = true }).ConfigureAwait(false);
        parts.Events.SnapshotLoaded($"from node {seed.NodeId}", image.Bytes.Length, parts.Applier.Image);
        return true;
    }
}
