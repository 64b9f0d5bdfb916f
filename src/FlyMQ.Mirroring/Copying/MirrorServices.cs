using FlyMQ.Base.Jobs;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Source;
using FlyMQ.Partitions;
using FlyMQ.Replication;

namespace FlyMQ.Mirroring.Copying;

/// <summary>
/// Runs the mirrors on this node. Its loop follows the image and proposes the reports, and never waits for a source. A
/// broker makes it when its cluster first has a mirror.
/// </summary>
public sealed class MirrorServices : IAsyncDisposable
{
    private const int ReportsOfCommand = 2000;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    private readonly MirrorParts _parts;
    private readonly Job _job;
    private readonly Signal _changed;

    // Replaced by the loop.
    private volatile Dictionary<Guid, SourceLink> _links = [];

    public MirrorServices(MirrorParts parts)
    {
        (_parts, _job, _changed) = (parts, parts.Jobs.NewVital("mirrors"), new Signal(parts.Time));
        _job.Start(RunAsync);
    }

    /// <summary>The partitions here have followed a new image, or a leadership has changed. Any thread.</summary>
    public void OnChanged() => _changed.Set();

    /// <summary>The mirrored partitions that this node leads. Any thread.</summary>
    public IReadOnlyList<MirrorFigures> Figures() => [.. _links.Values.SelectMany(link => link.Led.Figures())];

    /// <summary>The bytes that this node has copied for a mirror since its start. Any thread.</summary>
    public long CopiedBytes(Guid mirrorId) => _links.GetValueOrDefault(mirrorId)?.CopiedBytes ?? 0;

    public ValueTask DisposeAsync() => _job.DisposeAsync();

    private async Task RunAsync(CancellationToken ending)
    {
        try
        {
            for (MirrorReport[] reported = []; ; )
            {
                var image = _parts.Metadata.Image;
                await LinkAsync(image).ConfigureAwait(false);
                var isPromoting = Follow(image, reported, out var reports);
                reported =
                    reports.Length > 0 && await TryReportAsync(reports, ending).ConfigureAwait(false) ? reports : [];
                // Changes come in bursts, and each round looks at all mirrored partitions.
                await _job.PauseAsync(reports.Length > reported.Length ? RetryPause : Pause).ConfigureAwait(false);
                if (!isPromoting && reports.Length == 0)
                {
                    await _changed.WaitAsync(Timeout.InfiniteTimeSpan, ending).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            await LinkAsync(ClusterImage.Empty).ConfigureAwait(false);
        }
    }

    /// <summary>Gives each mirror of an image a link with its settings, and ends the other links.</summary>
    private async Task LinkAsync(ClusterImage image)
    {
        var (before, links) = (_links, new Dictionary<Guid, SourceLink>());
        foreach (var mirror in image.Mirrors.Values)
        {
            var known = before.GetValueOrDefault(mirror.Id);
            if (known?.Reaches(mirror) == false)
            {
                await known.DisposeAsync().ConfigureAwait(false);
            }

            links[mirror.Id] =
                known?.Reaches(mirror) == true
                    ? known
                    : new SourceLink(mirror, _parts, OnChanged) { CopiedBytes = known?.CopiedBytes ?? 0 };
        }

        _links = links;
        foreach (var (_, link) in before.Where(each => !links.ContainsKey(each.Key)))
        {
            await link.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <returns>True if a promotion is under way.</returns>
    private bool Follow(ClusterImage image, MirrorReport[] reported, out MirrorReport[] reports)
    {
        var (due, isPromoting) = (new List<MirrorReport>(), false);
        foreach (var link in _links.Values)
        {
            isPromoting |= link.Led.Follow(image, reported, due);
            link.Wake();
        }

        reports = [.. due.Take(ReportsOfCommand)];
        return isPromoting;
    }

    private async Task<bool> TryReportAsync(MirrorReport[] reports, CancellationToken ending)
    {
        var before = _parts.Metadata.Image;
        var command = new ReportMirroredPartitions(Guid.NewGuid(), [.. reports]);
        if (!(await _parts.Metadata.ProposeAsync(command, ending).ConfigureAwait(false)).IsOk)
        {
            return false;
        }

        foreach (var (id, _, news) in reports)
        {
            if (
                before.TopicOrNull(id.TopicId)?.Mirror?[id.Partition] is { } known
                && _parts.Partitions.Find(id) is { } here
            )
            {
                Log(here, known, news);
            }
        }

        return true;
    }

    private void Log(Partition partition, MirroredPartition known, MirroredPartition news)
    {
        if (news.Stop is { } stop)
        {
            _parts.Events.Stopped(partition.Topic, partition.Id.Partition, stop.Text);
        }

        if (
            known.Warning is null or MirroredPartition.Unproven
            && news.Warning is { } warning
            && warning != known.Warning
        )
        {
            _parts.Events.MayDiffer(partition.Topic, partition.Id.Partition, warning);
        }

        if (news.IsPromoted)
        {
            _parts.Events.Promoted(partition.Topic, partition.Id.Partition);
        }
    }
}
