using FlyMQ.Admin.Nodes;
using FlyMQ.Broker;
using FlyMQ.Broker.Mirroring;
using FlyMQ.Client.Admin;
using FlyMQ.Metadata.Mirrors;

namespace FlyMQ.Admin.Mirrors;

/// <summary>
/// Lets the topics, rules, quotas and offsets of one mirror follow, while this node is the controller. It ends with the
/// mirror's promotion or deletion. Touched by its own task only.
/// </summary>
internal sealed class MirrorLoop(AdminCluster cluster, string name, Guid id, CancellationToken stopping) : IDisposable
{
    private const int TickMs = 1000,
        FailureMs = 5000,
        LongestComparisonMs = 30_000,
        LongestOffsetsMs = 10_000;

    /// <summary>The pause for each thing that a round has read. It keeps the rounds near a thousandth of a core.</summary>
    private const int MsOfPartition = 5,
        MsOfTopic = 25,
        MsOfOffset = 2;

    private readonly MirrorControlEvents _events = new(cluster.Backend.Parts.Loggers.CreateLogger("FlyMQ.Mirrors"));
    private SourceCluster? _source;
    private OffsetHold<List<SourceGroup>>? _hold;
    private long _revision = -1;
    private Round _comparison = Round.Due,
        _offsets = Round.Due;
    private IReadOnlyList<string> _groups = [];
    private long? _answeredAt;
    private HashSet<(string Reason, string? Topic)> _logged = [];

    private BrokerParts Parts => cluster.Backend.Parts;

    private MirrorImage? Mirror =>
        Parts.Metadata.Image.Mirrors.GetValueOrDefault(name) is { IsPromoted: false } found && found.Id == id
            ? found
            : null;

    public async Task RunAsync()
    {
        try
        {
            while (Mirror is { } mirror)
            {
                await TickAsync(mirror);
                await Task.Delay(TimeSpan.FromMilliseconds(TickMs), Parts.Time, stopping);
            }
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            // The broker stops.
        }
    }

    public void Dispose()
    {
        _source?.Dispose();
        (_source, _hold, _comparison, _offsets) = (null, null, Round.Due, Round.Due);
        cluster.Backend.Broker.MirrorChecks.Set(id, null);
    }

    private async Task TickAsync(MirrorImage mirror)
    {
        if (mirror.Settings.IsPaused || Parts.Metadata.LeaderId != Parts.NodeId)
        {
            Dispose();
            return;
        }

        if (mirror.Revision != _revision)
        {
            _source?.Dispose();
            (_source, _revision, _comparison, _offsets) = (null, mirror.Revision, Round.Due, Round.Due);
        }

        _comparison = await RunIfDueAsync(_comparison, CompareAsync);
        _offsets = _source is null ? Round.Due : await RunIfDueAsync(_offsets, CopyOffsetsAsync);
        Publish();
    }

    /// <param name="run">Returns the pause after it, in milliseconds.</param>
    private async Task<Round> RunIfDueAsync(Round last, Func<Findings, Task<int>> run)
    {
        if (Parts.Time.GetElapsedTime(last.EndedAt).TotalMilliseconds < last.PauseMs)
        {
            return last;
        }

        var (findings, pauseMs) = (new Findings(), FailureMs);
        try
        {
            await findings.TryAsync(async () => pauseMs = await run(findings));
        }
        catch (Exception error) when (!(error is OperationCanceledException && stopping.IsCancellationRequested))
        {
            // Whatever a source answers, this cluster has to go on.
            _events.RoundFailed(name, error);
            findings.Problem("round_failed", $"A round has failed. The log of node {Parts.NodeId} says why.");
            pauseMs = LongestComparisonMs;
        }

        return new Round(findings, Parts.Time.GetTimestamp(), pauseMs);
    }

    private async Task<int> CompareAsync(Findings findings)
    {
        if (Mirror is not { } before)
        {
            return 0;
        }

        // The offsets wait for a source that has proved its id.
        var source = _source ?? MirrorSources.Open(before, Parts);
        _source = null;
        try
        {
            await source.RefreshAsync(stopping);
            _source = source;
        }
        catch
        {
            source.Dispose();
            throw;
        }

        var image = Parts.Metadata.Image;
        if (image.Mirrors.GetValueOrDefault(name) is not { } mirror || mirror.Id != id)
        {
            return 0;
        }

        var comparison = await Comparison.OfAsync(source, mirror, image, Parts, findings, stopping);
        var changes = new MirrorChanges(cluster.Backend, mirror, findings, stopping);
        await changes.MakeAsync(comparison);
        var partitions = source.Topics.Values.Sum(topic => (long)topic.Partitions.Count);
        var pauseMs = (partitions * MsOfPartition) + ((long)comparison.Size * MsOfTopic);
        return (int)Math.Clamp(pauseMs, changes.HasFailed ? FailureMs : 0, LongestComparisonMs);
    }

    private async Task<int> CopyOffsetsAsync(Findings findings)
    {
        var image = Parts.Metadata.Image;
        if (image.Mirrors.GetValueOrDefault(name) is not { } mirror || mirror.Id != id)
        {
            return 0;
        }

        var topics = mirror.TopicIds.Select(topic => image.TopicsById[topic]).Where(t => !t.Mirror!.IsPromoting);
        var copy = new OffsetCopy(cluster, _source!, mirror, topics, findings, stopping);
        var groups = await copy.ReadAsync();
        _hold ??= new(cluster, stopping);
        var released = await _hold.ReleaseAsync(groups, _source!, mirror, findings);
        await copy.WriteAsync(released ?? groups, areHeld: released is null);
        _groups = [.. groups.Select(group => group.Id)];
        _answeredAt = findings.Problems.Count == 0 && released is not null ? _hold.ReleasedReadAt : _answeredAt;
        var read = groups.Sum(group => (long)group.Offsets.Count) + topics.Sum(topic => (long)topic.Partitions.Length);
        read += groups.Sum(group => (group.Keys?.Count ?? 0) + (group.Jobs.Values.Sum(jobs => jobs.Bytes) >> 10));
        return (int)Math.Min(read * MsOfOffset, LongestOffsetsMs);
    }

    private void Publish()
    {
        List<MirrorFinding> problems = [.. _comparison.Findings.Problems.Union(_offsets.Findings.Problems)];
        List<MirrorFinding> notes = [.. _comparison.Findings.Notes, .. _offsets.Findings.Notes];

        // Coordinators load and leaders move all the time.
        var lasting = problems.FindAll(problem => problem.Reason != Findings.Busy);
        var image = Parts.Metadata.Image;
        var hasStops = (Mirror?.TopicIds ?? []).Any(topic =>
            image.TopicOrNull(topic)?.Mirror is { IsPromoting: false, Partitions.IsEmpty: false } mark
            && mark.Partitions.Values.Any(partition => partition.Stop is not null)
        );
        var check = new MirrorCheck(problems, notes, _groups, _answeredAt)
        {
            IsFailing = hasStops || lasting.Count > 0,
        };
        cluster.Backend.Broker.MirrorChecks.Set(id, check);
        if (lasting.Find(problem => !_logged.Contains((problem.Reason, problem.Topic))) is { } first)
        {
            _events.Problems(name, lasting.Count, first.Summary);
        }
        else if (lasting.Count == 0 && _logged.Count > 0)
        {
            _events.NoProblems(name);
        }

        _logged = [.. lasting.Select(problem => (problem.Reason, problem.Topic))];
    }

    private sealed record Round(Findings Findings, long EndedAt, int PauseMs)
    {
        public static Round Due => new(new Findings(), EndedAt: 0, PauseMs: int.MinValue);
    }
}
