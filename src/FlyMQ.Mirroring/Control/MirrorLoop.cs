using FlyMQ.Admin.Contracts;
using FlyMQ.Broker;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Groups;
using FlyMQ.Mirroring.Schemas;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Mirroring.Control;

/// <summary>
/// Lets the topics, schemas, rules, quotas and offsets of one mirror follow, while this node is the controller. It ends with the
/// mirror's promotion or deletion. Touched by its own task only.
/// </summary>
internal sealed class MirrorLoop(MirrorCluster cluster, string name, Guid id, CancellationToken stopping) : IDisposable
{
    private const int TickMs = 1000,
        FailureMs = 5000,
        LongestComparisonMs = 30_000,
        LongestOffsetsMs = 10_000,
        LongestSchemasMs = 60_000;

    /// <summary>The pause for each thing that a round has read. It keeps the rounds near a thousandth of a core.</summary>
    private const int MsOfPartition = 5,
        MsOfTopic = 25,
        MsOfOffset = 2;

    /// <summary>A registry is left alone for so many times as long as its reading has taken.</summary>
    private const int RestOfRegistry = 20;

    private readonly MirrorControlEvents _events = new(cluster.Node.Loggers.CreateLogger("FlyMQ.Mirrors"));
    private readonly DoubtLimit _ofMetadata = new(cluster.Node.Time),
        _ofPositions = new(cluster.Node.Time);
    private SourceCluster? _source;
    private OffsetHold<List<SourceGroup>>? _hold;
    private GoneGroups? _gone;
    private long _revision = -1;
    private Round _comparison = Round.Due,
        _offsets = Round.Due;

    // A large registry takes long to read, so its round runs beside the others.
    private Task<Round> _schemaRound = Task.FromResult(Round.Due);
    private Round _schemas = Round.Due;
    private long _schemaRevision = -1;
    private IReadOnlyList<string> _groups = [];
    private long? _answeredAt;
    private HashSet<(string Reason, string? Topic)> _logged = [];

    private NodeContext Node => cluster.Node;

    private MirrorImage? Mirror =>
        Node.Metadata.Image.Mirrors.GetValueOrDefault(name) is { IsPromoted: false } found && found.Id == id
            ? found
            : null;

    public async Task RunAsync()
    {
        var follower = new SchemaFollower(cluster, name, id);
        cluster.Mirrors.SchemaCopies.Set(id, follower);
        try
        {
            while (Mirror is { } mirror)
            {
                await TickAsync(mirror, follower);
                await Task.Delay(TimeSpan.FromMilliseconds(TickMs), Node.Time, stopping);
            }
        }
        finally
        {
            cluster.Mirrors.SchemaCopies.Set(id, null);
            await follower.DisposeAsync();
            await ((Task)_schemaRound).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public void Dispose()
    {
        _source?.Dispose();
        (_source, _hold, _comparison, _offsets) = (null, null, Round.Due, Round.Due);
        _gone = null;
        cluster.Mirrors.Checks.Set(id, null);
    }

    private async Task TickAsync(MirrorImage mirror, SchemaFollower follower)
    {
        if (mirror.Settings.IsPaused || Node.Metadata.LeaderId != Node.NodeId)
        {
            Dispose();
            return;
        }

        if (mirror.Revision != _revision)
        {
            _source?.Dispose();
            (_source, _revision, _comparison, _offsets) = (null, mirror.Revision, Round.Due, Round.Due);
        }

        if (_schemaRound.IsCompleted)
        {
            _schemas = _schemaRevision == mirror.Revision ? await _schemaRound : Round.Due;
            _schemaRevision = mirror.Revision;
            _schemaRound = RunIfDueAsync(_schemas, findings => CopySchemasAsync(follower, findings));
        }

        _comparison = await RunIfDueAsync(_comparison, CompareAsync);
        _offsets = _source is null ? Round.Due : await RunIfDueAsync(_offsets, CopyOffsetsAsync);
        Publish();
    }

    /// <param name="run">Returns the pause after it, in milliseconds.</param>
    private async Task<Round> RunIfDueAsync(Round last, Func<Findings, Task<int>> run)
    {
        if (Node.Time.GetElapsedTime(last.EndedAt).TotalMilliseconds < last.PauseMs)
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
            findings.Problem("round_failed", $"A round has failed. The log of node {Node.NodeId} says why.");
            pauseMs = LongestComparisonMs;
        }

        return new Round(findings, Node.Time.GetTimestamp(), pauseMs);
    }

    private async Task<int> CompareAsync(Findings findings)
    {
        if (Mirror is not { } before)
        {
            return 0;
        }

        if (_source is null)
        {
            _ofMetadata.Reset();
            _ofPositions.Reset();
        }

        // The offsets wait for a source that has proved its id.
        var source = _source ?? MirrorSources.Open(before, cluster);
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

        var image = Node.Metadata.Image;
        if (image.Mirrors.GetValueOrDefault(name) is not { } mirror || mirror.Id != id)
        {
            return 0;
        }

        var comparison = await Comparison.OfAsync(source, mirror, image, cluster, findings, stopping);
        var changes = new MirrorChanges(cluster, mirror, findings, stopping);
        var doubt = await DoubtAsync(mirror, comparison.HasChanges ? Taking.Metadata : Taking.Nothing);
        var mayTake = _ofMetadata.Allows(doubt, findings) || !comparison.HasChanges;
        await (mayTake ? changes.MakeAsync(comparison) : Task.CompletedTask);
        await changes.StopRecreatedAsync(comparison.Topics);
        var partitions = source.Topics.Values.Sum(topic => (long)topic.Partitions.Count);
        var pauseMs = (partitions * MsOfPartition) + ((long)comparison.Size * MsOfTopic);
        return (int)Math.Clamp(pauseMs, changes.HasFailed ? FailureMs : 0, LongestComparisonMs);
    }

    private Task<MirrorFinding?> DoubtAsync(MirrorImage mirror, Taking taking) =>
        SourceHistory.DoubtAsync(cluster, _source, mirror, taking, stopping);

    private async Task<int> CopySchemasAsync(SchemaFollower follower, Findings findings)
    {
        if (Mirror is { Settings.CopiesSchemas: false } mirror)
        {
            await new SchemaChanges(cluster, mirror, findings, stopping).ReserveIdsAsync(sourceNextId: 0);
            return FailureMs;
        }

        var began = Node.Time.GetTimestamp();
        var (problems, notes) = await follower.CopyAsync(stopping);
        findings.AddRange(problems, notes);
        return problems.Any(Findings.MayPass)
            ? FailureMs
            : (int)Math.Min(Node.Time.GetElapsedTime(began).TotalMilliseconds * RestOfRegistry, LongestSchemasMs);
    }

    private async Task<int> CopyOffsetsAsync(Findings findings)
    {
        var image = Node.Metadata.Image;
        if (image.Mirrors.GetValueOrDefault(name) is not { } mirror || mirror.Id != id)
        {
            return 0;
        }

        var topics = mirror.TopicsIn(image).FindAll(t => !t.Mirror!.IsPromoting);
        var copy = new OffsetCopy(cluster, _source!, mirror, topics, findings, stopping);
        var groups = await copy.ReadAsync();
        _hold ??= new(cluster, stopping);
        var released = await _hold.ReleaseAsync(groups, _source!, mirror, findings);
        _comparison = _hold.HasMetNewPartitions ? _comparison with { PauseMs = 0 } : _comparison;
        var doubt = groups.Count == 0 && released is null or [] ? null : await DoubtAsync(mirror, Taking.Positions);
        if (_ofPositions.Allows(doubt, findings))
        {
            await copy.WriteAsync(released ?? groups, areHeld: released is null);
        }

        _gone ??= new(cluster, name, stopping);
        await _gone.DropAsync(
            groups,
            copy,
            () => SourceHistory.IsSoundAsync(cluster, _source, mirror, Taking.Positions, findings, stopping),
            findings
        );
        _groups = [.. groups.Select(group => group.Id)];
        _answeredAt = findings.Problems.Count == 0 && released is not null ? _hold.ReleasedReadAt : _answeredAt;
        var read = groups.Sum(group => (long)group.Offsets.Count) + topics.Sum(topic => (long)topic.Partitions.Length);
        read += _source!.Topics.Values.Sum(topic => (long)topic.Partitions.Count);
        read += groups.Sum(group => (group.Keys?.Count ?? 0) + (group.Jobs.Values.Sum(jobs => jobs.Bytes) >> 10));
        return (int)Math.Min(read * MsOfOffset, LongestOffsetsMs);
    }

    private void Publish()
    {
        List<MirrorFinding> problems =
        [
            .. _comparison.Findings.Problems.Union(_offsets.Findings.Problems).Union(_schemas.Findings.Problems),
        ];
        List<MirrorFinding> notes =
        [
            .. _comparison.Findings.Notes,
            .. _offsets.Findings.Notes,
            .. _schemas.Findings.Notes,
        ];

        // Coordinators load and leaders move all the time.
        var lasting = problems.FindAll(problem => problem.Reason != Findings.Busy);
        var image = Node.Metadata.Image;
        var hasStops = (Mirror?.TopicIds ?? []).Any(topic =>
            image.TopicOrNull(topic)?.Mirror is { IsPromoting: false, Partitions.IsEmpty: false } mark
            && mark.Partitions.Values.Any(partition => partition.Stop is not null)
        );
        var check = new MirrorCheck(problems, notes, _groups, _answeredAt)
        {
            IsFailing = hasStops || lasting.Count > 0,
        };
        cluster.Mirrors.Checks.Set(id, check);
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
