using System.Collections.Immutable;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Base.Text;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Groups;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Mirroring.Schemas;
using FlyMQ.Mirroring.Source;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;

namespace FlyMQ.Admin.Mirrors;

/// <summary>
/// One request to promote topics. It keeps no state: all before its one command can be repeated on any node, and after
/// that command the partitions' leaders finish by themselves.
/// </summary>
internal sealed class Promotion
{
    private static readonly TimeSpan FinishTime = TimeSpan.FromSeconds(5);

    private readonly AdminCall _call;
    private readonly ClusterImage _image;
    private readonly MirrorImage _mirror;
    private readonly PromoteMirror _body;
    private readonly List<string> _names;

    /// <summary>The topics whose promotion has not begun.</summary>
    private readonly List<TopicImage> _topics;
    private readonly Findings _warnings = new();

    // What the check has found, for the command.
    private CopiedEnds? _copied;
    private (ImmutableArray<KeptTransactions> Kept, long Revision)? _withdrawal;

    public Promotion(AdminCall call, ClusterImage image, MirrorImage mirror, PromoteMirror body)
    {
        (_call, _image, _mirror, _body) = (call, image, mirror, body);
        if (body is { KeepPartialTransactions: true, Force: false })
        {
            throw ApiException.Of(
                ErrorCode.InvalidRequest,
                "",
                "Only a forced promotion can keep parts of transactions."
            );
        }

        var own = mirror.TopicIds.Select(id => image.TopicsById[id]).ToDictionary(topic => topic.Name);
        var known = own.Keys.Union(mirror.Ended.Where(e => e.Value == MirrorEnd.Promoted).Select(e => e.Key)).ToList();
        if (body.Topics?.Except(known).ToList() is [var unknown, ..])
        {
            throw ApiException.Of(
                ErrorCode.UnknownTopicOrPartition,
                "",
                $"The mirror {mirror.Name} has no topic {unknown}."
            );
        }

        _names = [.. (body.Topics ?? known).Distinct().Order(StringComparer.Ordinal)];
        _topics = [.. _names.Where(own.ContainsKey).Select(name => own[name]).Where(t => !t.Mirror!.IsPromoting)];
    }

    private bool IsWhole => _body.Topics is null;

    private MirrorCluster Cluster => _call.Cluster.Mirrors;

    private bool HasSavepoints => MetadataVersions.Of(_image) >= MetadataVersions.MirrorSavepoints;

    public async Task<MirrorPromotion> RunAsync()
    {
        if (_topics.Count > 0 || (IsWhole && !_mirror.IsPromoted))
        {
            var waiting = _body.Force ? await ForceAsync() : await CheckAsync();
            waiting = waiting.Count > 0 ? waiting : await ProposeAsync();
            if (waiting.Count > 0)
            {
                return new MirrorPromotion(_call.DryRun, Done: false, _names, waiting, Warnings: []);
            }
        }

        var unfinished = _call.DryRun ? [] : await FinishAsync();
        return new(
            _call.DryRun,
            unfinished.Count == 0,
            _names,
            unfinished,
            [.. _warnings.Problems, .. _warnings.Notes]
        );
    }

    private static ApiException Refused(string reason) =>
        ApiException.Of(ErrorCode.PolicyViolation, "", $"{reason} A forced promotion goes on without what is missing.");

    private ApiException Refused(MirrorFinding problem) => Refused(new MirrorView(_call).TextOf(problem));

    /// <returns>Why the request has to be repeated.</returns>
    private async Task<List<MirrorFinding>> ProposeAsync()
    {
        var command = new PromoteMirroredTopics(Guid.NewGuid(), _mirror.Id, [.. _topics.Select(t => t.Id)], IsWhole)
        {
            Ends = HasSavepoints ? [.. _topics.Select(topic => KeyValuePair.Create(topic.Name, EndsOf(topic)))] : [],
            Kept = _withdrawal?.Kept,
            SavepointRevision = _withdrawal?.Revision ?? 0,
            Rules = await PromotedRules.OfAsync(_call, _mirror, IsWhole ? null : _names, _warnings),
        };
        try
        {
            await MirrorAudit.ChangeAsync(
                _call,
                _mirror.Name,
                _body.Force ? "ForcePromote" : "Promote",
                command,
                [new AuditChange("topics", null, IsWhole ? "<all>" : string.Join(',', _topics.Select(t => t.Name)))],
                command.Rules?.Added,
                command.Rules?.Removed
            );
            return [];
        }
        catch (ApiException)
            when (_withdrawal is { Revision: var decidedOn }
                && _call.Image is var image
                && image.Mirrors.GetValueOrDefault(_mirror.Name) is { } now
                && MirrorSavepoint.RevisionOf(image, now) != decidedOn
            )
        {
            return [new MirrorFinding("savepoint_moved", "The copy has gone on meanwhile.")];
        }
    }

    private PromotedTopic EndsOf(TopicImage topic)
    {
        var led = Enumerable.Range(0, topic.Partitions.Length).Select(p => _copied?.Of(topic.Name, p)).ToList();
        return new(topic.Mirror!.SourceTopicId, [.. led.Select(p => p?.Copied ?? -1)])
        {
            Stable = [.. led.Select(p => p?.Stable ?? -1)],
        };
    }

    private async Task<List<MirrorFinding>> ForceAsync()
    {
        var withdraws = HasSavepoints && !_body.KeepPartialTransactions;
        var copied = _copied = withdraws
            ? await CopiedEnds.AskWithProducersAsync(Cluster, _mirror, _call.Aborted)
            : await CopiedEnds.AskAsync(Cluster, _mirror, topics: null, _call.Aborted);
        PromotionRules.WarnOfForce(_topics, copied, _mirror.Settings.GroupPattern is not null, _warnings);
        PromotionRules.Warn(_topics, copied, _warnings);
        if (withdraws)
        {
            var copying = _mirror.TopicIds.Select(id => _image.TopicsById[id]).Where(t => !t.Mirror!.IsPromoting);
            var kept = WithdrawalRules.Decide([.. copying], _topics, copied, _warnings);
            _withdrawal = (kept, MirrorSavepoint.RevisionOf(_image, _mirror));
        }
        else
        {
            WithdrawalRules.WarnOfKeeping(_topics, copied, _warnings);
        }

        return [];
    }

    private async Task<List<MirrorFinding>> CheckAsync()
    {
        if (_mirror.Settings.IsPaused)
        {
            throw Refused($"The mirror {_mirror.Name} is paused. Resume it first.");
        }

        var findings = new Findings();
        PromotionRules.AddUnproven(_topics, findings);
        List<MirrorFinding> waiting = [];
        if (findings.Problems.Count == 0)
        {
            await findings.TryAsync(async () =>
            {
                using var source = MirrorSources.Open(_mirror, _call.Cluster.Mirrors);
                waiting = await WatchAsync(source, findings);
            });
        }

        var problems = findings.Problems.Where(IsAboutThese).ToList();
        return problems.Find(problem => !Findings.MayPass(problem)) is { } lasting
            ? throw Refused(lasting)
            : [.. waiting, .. problems.Distinct()];
    }

    private bool IsAboutThese(MirrorFinding finding) =>
        IsWhole || finding.Topic is null || _topics.Exists(topic => topic.Name == finding.Topic);

    private async Task<List<MirrorFinding>> WatchAsync(SourceCluster source, Findings findings)
    {
        var aborted = _call.Aborted;
        await source.RefreshAsync(aborted);
        await PendingAsync(source, findings);
        if (findings.Problems.Any(IsAboutThese))
        {
            return [];
        }

        var names = _topics.ConvertAll(topic => topic.Name);
        var ofOffsets = new Findings();
        var offsets = new OffsetCopy(Cluster, source, _mirror, _topics, ofOffsets, aborted);
        var before = new SourcePositions(await EndsAsync(), await offsets.ReadAsync());
        // A group's output may lie in a topic that stays.
        var hasOutput = !IsWhole && before.Groups.Any(group => group.Offsets.Count > 0);
        var output = hasOutput ? await source.WantedEndsAsync(_image, _mirror, except: names, aborted) : [];
        await Task.Delay(TimeSpan.FromSeconds(_body.QuietSeconds), _call.Node.Time, aborted);

        // The order matters: offsets are written only if the copy has all that the source had after they were read, and
        // the source's ends are the last word.
        var groups = await offsets.ReadAsync();
        var copied = _copied = await CopiedEnds.AskAsync(Cluster, _mirror, topics: null, aborted);
        var behind = PromotionRules.WaitingFor(_topics, before, new(await EndsAsync(), groups), copied);
        behind.AddRange(PromotionRules.WaitingForOutput(output, copied));
        behind.AddRange(PromotionRules.WaitingForProof(await source.SavepointsAsync(_topics, aborted)));
        var doubt = await SourceHistory.DoubtAsync(Cluster, source, _mirror, Taking.Positions, aborted);
        if (doubt is { Reason: not Findings.Busy })
        {
            behind.Add(doubt.Reason == SourceHistory.WentBack ? throw Refused(doubt) : doubt);
        }

        await (_call.DryRun || behind.Count > 0 ? Task.CompletedTask : offsets.WriteAsync(groups));
        await source.RefreshAsync(aborted);
        var pending = await PendingAsync(source, findings);
        await SchemaFollower.CatchUpAsync(Cluster, _mirror, findings, _warnings, aborted);
        var starts = await source.OffsetsAsync(names, ListOffsetsTimestamp.Earliest, aborted);
        var after = new SourcePositions(await EndsAsync(), groups);
        var (own, pattern) = (names.ToHashSet(), TextPattern.ForTopics(_mirror.Settings.TopicPattern)!);
        await source.RequireAgreementAsync(name => own.Contains(name) || (IsWhole && pattern.IsMatch(name)), aborted);
        var changes = ChangesUntil(await _call.CurrentImageAsync(), findings);
        foreach (var problem in ofOffsets.Problems)
        {
            findings.Problem(problem.Reason, problem.Summary);
        }

        WarnOfGroups(groups, ofOffsets);
        PromotionRules.Warn(_topics, copied, _warnings);
        return
        [
            .. behind.Count > 0 ? behind : PromotionRules.WaitingFor(_topics, before, after, copied),
            .. PromotionRules.CompareStarts(_topics, starts, copied, findings),
            .. pending,
            .. changes,
            .. pending.Count == 0 ? [] : copied.Check?.Problems.Where(IsAboutThese) ?? [],
        ];

        Task<Dictionary<(string, int), long>> EndsAsync() =>
            source.OffsetsAsync(names, ListOffsetsTimestamp.Latest, aborted);
    }

    /// <summary>What has happened here during the wait. A new stop or warning becomes a problem.</summary>
    private List<MirrorFinding> ChangesUntil(ClusterImage now, Findings findings)
    {
        var topics = _topics.Select(topic => now.TopicOrNull(topic.Id)).OfType<TopicImage>();
        PromotionRules.AddUnproven(topics.Where(topic => topic.Mirror is not null), findings);
        return PromotionRules.ChangesOf(_mirror, now.Mirrors.GetValueOrDefault(_mirror.Name), IsWhole);
    }

    /// <summary>The changes that the controller has yet to make.</summary>
    private async Task<List<MirrorFinding>> PendingAsync(SourceCluster source, Findings findings)
    {
        var comparison = await Comparison.OfAsync(source, _mirror, _image, Cluster, findings, _call.Aborted);
        var (topics, pending) = (comparison.Topics, new Findings());
        var names = topics
            .New.Select(topic => topic.Source.Name)
            .Concat(topics.Grown.Select(grown => grown.Topic.Name))
            .Concat(topics.Configured.Select(change => change.Resource.Name))
            .Concat(topics.Recreated.Select(topic => topic.Name));
        foreach (var name in names.Distinct())
        {
            pending.Problem(
                "not_followed",
                $"The source's topic {name} is new or has changed, and is not followed yet.",
                name
            );
        }

        if (!comparison.Access.IsEmpty)
        {
            pending.Problem(
                "not_followed",
                "The source's access rules, users or quotas have changed, and are not copied yet."
            );
        }

        return [.. pending.Problems.Where(IsAboutThese)];
    }

    private void WarnOfGroups(List<SourceGroup> groups, Findings ofOffsets)
    {
        _warnings.AddRange([], ofOffsets.Notes);
        foreach (var group in groups.Where(group => group.HasMembers))
        {
            var summary =
                $"The group {group.Id} still has members at the source. What they commit now does not follow.";
            _warnings.Note("group_runs_at_source", summary, group: group.Id);
        }
    }

    /// <summary>Waits a little for the leaders.</summary>
    private async Task<List<MirrorFinding>> FinishAsync()
    {
        var (time, findings) = (_call.Node.Time, new Findings());
        List<TopicImage> left;
        for (var began = time.GetTimestamp(); ; await Task.Delay(TimeSpan.FromMilliseconds(20), time, _call.Aborted))
        {
            var image = _call.Image;
            var own = (image.Mirrors.GetValueOrDefault(_mirror.Name)?.TopicIds ?? []).Select(id =>
                image.TopicsById[id]
            );
            left = [.. IsWhole ? own : own.IntersectBy(_names, topic => topic.Name)];
            if (left.Count == 0 || time.GetElapsedTime(began) > FinishTime)
            {
                break;
            }
        }

        foreach (var topic in left)
        {
            var open = Enumerable.Range(0, topic.Partitions.Length).Where(p => !topic.Mirror![p].IsPromoted).ToList();
            findings.Problem(
                "promoting",
                $"{StatusRules.Name(topic, open[0], open.Count)} is not writable yet. That needs a leader with enough replicas in sync.",
                topic.Name
            );
        }

        return [.. findings.Problems];
    }
}
