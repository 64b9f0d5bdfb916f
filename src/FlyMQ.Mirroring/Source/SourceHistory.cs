using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Protocol.Messages.Cluster;

namespace FlyMQ.Mirroring.Source;

/// <summary>What a round is about to take from a source.</summary>
public enum Taking
{
    Nothing,

    /// <summary>Topics, configurations, rules, users, quotas or schemas.</summary>
    Metadata,

    /// <summary>Offsets and jobs. They mean records, so the logs always count.</summary>
    Positions,
}

/// <summary>
/// Finds out whether a source has gone back in time, as to a backup. A FlyMQ proves the contrary by its
/// <see cref="ClusterHistory"/>, and for others <see cref="SourceLogs"/> is the only sign. A round asks this after it has
/// read, and before it changes anything.
/// </summary>
public static class SourceHistory
{
    /// <summary>It lasts, so waiting does not help.</summary>
    public const string WentBack = "source_went_back";

    internal const string AllWaits = "The source's offsets, keys, rules, users and schemas wait.";

    /// <inheritdoc cref="DoubtAsync"/>
    /// <returns>False, and a problem, if nothing may be taken.</returns>
    public static async Task<bool> IsSoundAsync(
        MirrorCluster cluster,
        SourceCluster? source,
        MirrorImage mirror,
        Taking taking,
        Findings findings,
        CancellationToken cancellation
    )
    {
        var doubt = await DoubtAsync(cluster, source, mirror, taking, cancellation);
        findings.AddRange(doubt is null ? [] : [doubt], []);
        return doubt is null;
    }

    /// <summary>Also moves the mirror's mark beyond the metadata that is taken.</summary>
    /// <param name="source">It has been refreshed. Null to connect for this call.</param>
    /// <returns>Why nothing may be taken; null if it may.</returns>
    public static async Task<MirrorFinding?> DoubtAsync(
        MirrorCluster cluster,
        SourceCluster? source,
        MirrorImage mirror,
        Taking taking,
        CancellationToken cancellation
    )
    {
        var (metadata, failure) = (cluster.Node.Metadata, new Findings());
        var known = metadata.Image.Mirrors.GetValueOrDefault(mirror.Name)?.SourceMark;
        MirrorFinding? doubt = null;
        await failure.TryAsync(async () =>
        {
            using var opened = source is null ? MirrorSources.Open(mirror, cluster) : null;
            await (opened?.RefreshAsync(cancellation) ?? Task.CompletedTask);
            doubt = await JudgeAsync(source ?? opened!);
        });
        return failure.Problems is [var problem, ..] ? problem : doubt;

        async Task<MirrorFinding?> JudgeAsync(SourceCluster asked)
        {
            var (present, continues) =
                MetadataVersions.Of(metadata.Image) >= MetadataVersions.Histories
                    ? await AskAsync(request => asked.AskAnyAsync(request, cancellation), asked.ClusterId, known)
                    : default;
            if (known is not null && !continues)
            {
                return Restored(mirror.Name);
            }

            // A later run is marked even if nothing is taken, because a folder is often copied between two runs.
            var marks =
                present is not null
                && taking != Taking.Positions
                && (taking == Taking.Nothing ? present.Run != known?.Run : present != known);
            var needsLogs = taking == Taking.Positions || (known is null && (taking == Taking.Metadata || marks));
            var ofLogs = needsLogs
                ? await SourceLogs.DoubtAsync(cluster, asked, mirror, isMetadataProven: known is not null, cancellation)
                : null;
            return ofLogs ?? (marks ? await ProposeAsync(cluster, mirror, present!, cancellation) : null);
        }
    }

    /// <summary>Moves a mark that is there, before new schemas or groups' keys are taken. It waits for no log.</summary>
    /// <param name="ask">Uses a connection that is open, because records may be waiting.</param>
    /// <returns>False, and a problem, if they may not be taken.</returns>
    public static async Task<bool> TryMarkAsync(
        MirrorCluster cluster,
        MirrorImage mirror,
        Func<MetadataRequest, Task<MetadataResponse>> ask,
        Findings findings,
        CancellationToken cancellation
    )
    {
        if (cluster.Node.Metadata.Image.Mirrors.GetValueOrDefault(mirror.Name)?.SourceMark is not { } known)
        {
            return true;
        }

        MirrorFinding? doubt = null;
        var isAnswered = await findings.TryAsync(async () =>
            doubt = await AskAsync(ask, mirror.SourceClusterId, known) switch
            {
                (null, _) or (_, false) => Restored(mirror.Name),
                ({ } present, _) => present == known
                    ? null
                    : await ProposeAsync(cluster, mirror, present, cancellation),
            }
        );
        findings.AddRange(doubt is null ? [] : [doubt], []);
        return isAnswered && doubt is null;
    }

    private static async Task<MirrorFinding?> ProposeAsync(
        MirrorCluster cluster,
        MirrorImage mirror,
        HistoryMark mark,
        CancellationToken cancellation
    )
    {
        var command = new MarkMirrorSource(Guid.NewGuid(), mirror.Id, mark);
        var result = await cluster.Node.Metadata.ProposeAsync(command, cancellation);
        return result.IsOk ? null : new(Findings.Busy, $"The source's state cannot be noted. {result.Message}");
    }

    private static MirrorFinding Restored(string mirror) =>
        new(
            WentBack,
            $"The source no longer has the state that was copied, so it was probably restored from a backup. {AllWaits} "
                + $"To follow it as it is, run mirror update {mirror} --accept-restore. Or keep the copy: promote with --force."
        );

    /// <returns>The present mark is null if the source tells no history.</returns>
    private static async Task<(HistoryMark? Present, bool Continues)> AskAsync(
        Func<MetadataRequest, Task<MetadataResponse>> ask,
        string? clusterId,
        HistoryMark? known
    )
    {
        var request = new MetadataRequest
        {
            Topics = [],
            SeenRun = known?.Run ?? Guid.Empty,
            SeenVersion = known?.Version ?? 0,
        };
        var answer = await ask(request);
        return answer.MayBeBehind || answer.ClusterId != clusterId
            ? throw new IOException("The source's broker cannot confirm that it has its cluster's newest state.")
            : (answer.PresentVersion < 0 ? null : new(answer.PresentRun, answer.PresentVersion), answer.ContinuesSeen);
    }
}
