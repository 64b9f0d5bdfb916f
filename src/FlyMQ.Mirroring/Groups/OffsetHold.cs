using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Mirroring.Source;
using Ends = System.Collections.Generic.Dictionary<(string Topic, int Partition), long>;

namespace FlyMQ.Mirroring.Groups;

/// <summary>
/// Holds the positions of a source's groups back until the copy has all that was written before they were read. The same
/// proof moves the mirror's savepoint: it notes the copy's ends, then the source's, and waits for the copy to reach those.
/// A new controller begins anew. One loop owns it.
/// </summary>
/// <typeparam name="T">The positions that one round has read.</typeparam>
internal sealed class OffsetHold<T>(MirrorCluster cluster, CancellationToken cancellation)
    where T : class
{
    private const int Looks = 4;

    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(50);

    /// <summary>No marker takes so long while all leaders of the source answer.</summary>
    private static readonly TimeSpan LongestCommit = TimeSpan.FromSeconds(10);

    /// <summary>Bounds what a forced promotion withdraws, and how long uploads and compaction wait.</summary>
    private static readonly TimeSpan LongestWithoutProof = TimeSpan.FromMinutes(5);

    // The note whose ends the copy has yet to reach, and an earlier one whose transactions no savepoint has yet.
    private Note? _pending;
    private Note? _held;
    private long? _unsavedSince;
    private long _lastUnsaved;

    /// <summary>The timestamp of the positions that were released last.</summary>
    public long? ReleasedReadAt { get; private set; }

    /// <summary>The last call has begun to wait for partitions that are not here yet.</summary>
    public bool HasMetNewPartitions { get; private set; }

    private TimeProvider Time => cluster.Node.Time;

    private ClusterImage Image => cluster.Node.Metadata.Image;

    /// <summary>Takes positions that have just been read.</summary>
    /// <returns>The newest ones that may be written now: these, earlier ones, or none.</returns>
    public async Task<T?> ReleaseAsync(T read, SourceCluster source, MirrorImage mirror, Findings findings)
    {
        HasMetNewPartitions = false;
        var copied = await AskAsync(mirror);
        await BoundAsync(mirror, copied, findings);
        var released = await SettleAsync(mirror, copied, findings);
        Dictionary<(string, int), SourceSavepoint> ofSource = [];
        Ends ends = [];
        if (!await findings.TryAsync(ReadAsync))
        {
            return released;
        }

        if (SavepointRules.HasShrunk(copied, ends))
        {
            (_pending, _held) = (null, null);
            return released;
        }

        if (_pending is { } waiting)
        {
            // The source may have dropped a topic, or records that it had not committed.
            var lowered = waiting.Ends.Where(end => ends.ContainsKey(end.Key));
            _pending = waiting with { Ends = lowered.ToDictionary(e => e.Key, e => Math.Min(e.Value, ends[e.Key])) };
            NoteWait(waiting, copied, findings);
            return released;
        }

        HasMetNewPartitions = ends.Keys.Any(id => Image.TopicOrNull(id.Topic)?.PartitionOrNull(id.Partition) is null);
        _pending = new Note(read, copied.Within(ofSource), ends, Time.GetTimestamp())
        {
            IsProven = ofSource.Values.All(saved => saved.IsProven),
        };
        for (var look = 0; look < Looks && _pending is not null; look++)
        {
            if (SavepointRules.FirstBehind(copied, ends) is not null)
            {
                await Task.Delay(LookPause, Time, cancellation);
                copied = await AskAsync(mirror);
            }

            released = await SettleAsync(mirror, copied, findings) ?? released;
        }

        return released;

        // The order matters: a transaction that is noted has made its partitions and written its records before.
        async Task ReadAsync()
        {
            var changes = _pending is null ? SavepointRules.Changes(TopicsOf(mirror), copied, true) : [];
            if (changes.Count > 0)
            {
                ofSource = await source.SavepointsAsync(TopicsOf(mirror), cancellation);
                await Task.Delay(
                    changes.Exists(HasMoved) ? WithdrawalRules.MarkersSpread * 2 : TimeSpan.Zero,
                    Time,
                    cancellation
                );
            }

            await (_pending is null ? source.RefreshAsync(cancellation) : Task.CompletedTask);
            ends = await EndsAsync(source, mirror, findings);
        }
    }

    private static bool HasMoved(SavedTopic topic) => !topic.Partitions.IsEmpty;

    private Task<CopiedEnds> AskAsync(MirrorImage mirror) =>
        CopiedEnds.AskAsync(cluster, mirror, [.. TopicsOf(mirror).Select(topic => topic.Name)], cancellation);

    private List<TopicImage> TopicsOf(MirrorImage mirror)
    {
        var image = Image;
        return [.. mirror.TopicIds.Select(id => image.TopicOrNull(id)!).Where(t => t is { Mirror.IsPromoting: false })];
    }

    private async Task<Ends> EndsAsync(SourceCluster source, MirrorImage mirror, Findings findings)
    {
        var topics = TopicsOf(mirror);
        foreach (var topic in topics.Where(topic => source.Lists(topic.Name, topic.Mirror!.SourceTopicId)))
        {
            if (topic.Mirror!.Partitions.Values.Any(partition => partition.Warning == MirroredPartition.Unproven))
            {
                var summary =
                    $"Offsets and deletions of {topic.Name} do not follow where its log could not be compared. "
                    + "If the source's log was not cut, run mirror retry.";
                findings.Problem("log_in_doubt", summary, topic.Name);
            }
        }

        return await source.WantedEndsAsync(
            Image,
            Image.Mirrors.GetValueOrDefault(mirror.Name, mirror),
            except: [],
            cancellation
        );
    }

    /// <summary>Stores the pending note's savepoint, if the copy has reached its ends.</summary>
    private async Task<T?> SettleAsync(MirrorImage mirror, CopiedEnds now, Findings findings)
    {
        if (_pending is not { } note || SavepointRules.FirstBehind(now, note.Ends) is not null)
        {
            return null;
        }

        _pending = null;
        if (!note.IsOvertaken && !await TrySaveAsync(mirror, note.Copied, note.IsProven, findings))
        {
            return null;
        }

        var released = new[] { note, _held }.FirstOrDefault(one =>
            one is not null
            && SavepointRules.Covers(note.Copied, now, one.Ends, Time.GetElapsedTime(one.At, note.At) > LongestCommit)
        );
        _held =
            ReferenceEquals(released, note) ? null
            : released is null ? _held ?? note
            : note;
        ReleasedReadAt = released?.At ?? ReleasedReadAt;
        return released?.Read;
    }

    /// <summary>Gives a new topic its savepoint, and moves on without a proof if the copy keeps growing without one.</summary>
    private async Task BoundAsync(MirrorImage mirror, CopiedEnds copied, Findings findings)
    {
        var (topics, nowMs) = (TopicsOf(mirror), Time.GetUtcNow().ToUnixTimeMilliseconds());
        // An older one comes from an earlier release, and may have uploaded or compacted its transactions.
        var young = topics.Where(topic =>
            topic.Mirror is { Savepoint: null } mark && nowMs - mark.SinceMs < LongestWithoutProof.TotalMilliseconds
        );
        await TryProposeAsync(mirror, isProven: true, [.. young.Select(t => new SavedTopic(t.Id, []))], findings);
        var unsaved = SavepointRules.Changes(topics, copied, false).SelectMany(t => t.Partitions).Sum(p => p.End);
        var hasGrown = unsaved > 0 && unsaved != _lastUnsaved;
        (_lastUnsaved, _unsavedSince) = (unsaved, unsaved > 0 ? _unsavedSince ?? Time.GetTimestamp() : null);
        if (
            hasGrown
            && Time.GetElapsedTime(_unsavedSince!.Value) > LongestWithoutProof
            && await TrySaveAsync(mirror, copied, isProven: false, findings)
        )
        {
            _pending = _pending is null ? null : _pending with { IsOvertaken = true };
        }
    }

    private async Task<bool> TrySaveAsync(MirrorImage mirror, CopiedEnds copied, bool isProven, Findings findings)
    {
        var changes = SavepointRules.Changes(TopicsOf(mirror), copied, isProven);
        var isSaved = await TryProposeAsync(mirror, isProven, changes, findings);
        _unsavedSince = isSaved ? null : _unsavedSince;
        return isSaved;
    }

    private async Task<bool> TryProposeAsync(MirrorImage mirror, bool isProven, List<SavedTopic> all, Findings findings)
    {
        if (all.Count == 0 || MetadataVersions.Of(Image) < MetadataVersions.MirrorSavepoints)
        {
            return true;
        }

        var command = new SaveMirroredTopics(Guid.NewGuid(), mirror.Id, isProven, [.. all]);
        var result = await cluster.Node.Metadata.ProposeAsync(command, cancellation);
        if (!result.IsOk)
        {
            findings.Problem(Findings.Busy, $"The mirror's savepoint is not stored. {result.Message}");
        }

        return result.IsOk;
    }

    private void NoteWait(Note note, CopiedEnds copied, Findings findings)
    {
        if (
            Time.GetElapsedTime(note.At) > LongestCommit
            && SavepointRules.FirstBehind(copied, note.Ends) is var (topic, partition)
        )
        {
            findings.Note(
                "offsets_held",
                $"The groups' offsets wait until partition {partition} of {topic} has caught up, because it may have their output.",
                topic
            );
        }
    }

    /// <param name="Copied">Asked for before the ends.</param>
    /// <param name="Ends">The source's, asked for after the positions.</param>
    private sealed record Note(T Read, CopiedEnds Copied, Ends Ends, long At)
    {
        /// <summary>The savepoint has moved beyond it without a proof.</summary>
        public bool IsOvertaken { get; init; }

        /// <summary>False if the source is a copy whose own savepoint is not proven.</summary>
        public bool IsProven { get; init; }
    }
}
