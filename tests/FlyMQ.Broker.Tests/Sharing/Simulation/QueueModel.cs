using FlyMQ.Coordination.Groups.Share;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.Broker.Tests.Sharing.Simulation;

/// <summary>All that an observer has seen of a partition's records since one reset. It holds the invariants.</summary>
/// <param name="firstOffset">The reset's. Records below it count as accepted.</param>
internal sealed class QueueModel(ShareRules rules, SimulatedLog log, long firstOffset)
{
    private readonly Dictionary<long, Job> _jobs = [];

    /// <summary>The letters that a redrive has used without bringing their records back.</summary>
    private readonly HashSet<long> _needless = [];

    /// <summary>The letters that have brought their records back since the reset. Earlier ones stay used too.</summary>
    private readonly HashSet<long> _used = [];

    /// <summary>True once a later reset has been answered.</summary>
    public bool IsReplaced { get; set; }

    private long StartOffset => log.StartOffset;

    private long EndOffset => log.EndOffset;

    private IEnumerable<Job> Retained => All.Where(job => IsRetained(job.Facts.Offset));

    private IEnumerable<Job> All => log.Records.Keys.Select(JobAt);

    public static void Require(bool holds, string invariant, long offset)
    {
        if (!holds)
        {
            throw new InvalidDataException($"{invariant} (offset {offset})");
        }
    }

    public Job JobAt(long offset) =>
        _jobs.GetValueOrDefault(offset)
        ?? (
            _jobs[offset] = new Job(log.Records[offset])
            {
                IsAccepted = offset < firstOffset,
                IsStoredAsFinished = offset < firstOffset,
                SettledInEpoch = offset < firstOffset ? 0 : int.MaxValue,
            }
        );

    /// <summary>Notes the jobs that were dead at the reset. They have to stay so.</summary>
    public void Inherit(ListedJobs before)
    {
        foreach (var job in All.Where(job => job.Facts.Offset < firstOffset && before.IsDead(job.Facts.Offset)))
        {
            job.IsAccepted = false;
        }
    }

    /// <summary>Notes the dead jobs that an operator has taken off a leader's list.</summary>
    public void Chosen(ListedJobs before, ListedJobs after, bool discards)
    {
        foreach (var job in All.Where(job => before.IsDead(job.Facts.Offset)))
        {
            var offset = job.Facts.Offset;
            if (!after.IsDead(offset) || (before.Dead.Contains(offset) && !after.Dead.Contains(offset)))
            {
                job.IsDiscarded |= discards;
                job.IsRedriven |= !discards;
                job.Redrives += discards ? 0 : 1;
            }
        }
    }

    public void Redriven(IEnumerable<((long Letter, long Record), RedriveOutcome)> outcomes, bool isAnswered)
    {
        foreach (var ((letter, offset), outcome) in outcomes)
        {
            var job = JobAt(offset);
            job.IsRedriven |= outcome == RedriveOutcome.Redriven;
            job.Redrives += rules.KeepsDead && !isAnswered && outcome == RedriveOutcome.Redriven ? 1 : 0;
            job.IsRedriveAnswered |=
                isAnswered
                && (
                    outcome == RedriveOutcome.Redriven
                    || (
                        outcome == RedriveOutcome.Earlier
                        && !rules.KeepsDead
                        && _used.Contains(letter)
                        && !_needless.Contains(letter)
                    )
                );
            if (outcome == RedriveOutcome.Redriven)
            {
                _used.Add(letter);
            }
            else if (outcome is RedriveOutcome.Unfinished or RedriveOutcome.Deleted)
            {
                _needless.Add(letter);
            }
        }
    }

    /// <param name="latestUnixMs">The latest time that the clock has ever shown.</param>
    public void Delivered(long offset, int deliveries, int leaderEpoch, long unixMs, long latestUnixMs)
    {
        Require(log.Records.ContainsKey(offset), "an offset without a record is delivered", offset);
        Require(!IsReplaced, "a new session gets a record from before the reset", offset);
        var job = JobAt(offset);
        Require(deliveries <= rules.DeliveryLimit, "a record is delivered too often", offset);
        job.MostDeliveries = Math.Max(job.MostDeliveries, deliveries);
        Require(
            !rules.KeepsDead || leaderEpoch < job.AcceptedInEpoch,
            "a record is delivered after its answered accept or reject",
            offset
        );
        if (job.IsRedriven || log.Compacted.Contains(offset))
        {
            job.HasComeAgain = true;
            return;
        }

        Require(leaderEpoch < job.SettledInEpoch, "a record is delivered after its answered accept or reject", offset);
        Require(!IsUnreadable(job), "a record comes although its time is not known", offset);
        Require(latestUnixMs >= DueOf(job), "a record comes before it is due", offset);
        Require(
            leaderEpoch < job.Backoff.Epoch || latestUnixMs >= job.Backoff.UntilMs,
            "a record comes during its back-off",
            offset
        );
        Require(!HasExpired(job, unixMs), "a record comes after it has expired", offset);
        var earlier = Retained.Where(other => other.Facts.Offset < offset && other.Facts.KeyHash == job.Facts.KeyHash);
        Require(
            !rules.OrdersByKey
                || job.Facts.KeyHash is null
                || earlier.All(other => other.IsStoredAsFinished || other.IsRedriven),
            "a record comes before its key's predecessor is finished",
            offset
        );
    }

    /// <summary>Checks the committed state, and notes which records it has finished.</summary>
    public void Stored(SharePosition? position, long latestUnixMs)
    {
        if (position?.ProgressAt(0) is not { } progress)
        {
            return;
        }

        var listed = new ListedJobs([.. position.Pages], progress.NextOffset, position.Head!.Redrives);
        foreach (var job in All.Where(job => job.Facts.Offset >= firstOffset && job.Facts.Offset < progress.NextOffset))
        {
            var offset = job.Facts.Offset;
            if (listed.Unfinished.TryGetValue(offset, out var deliveries))
            {
                Require(
                    job.IsRedriven || (!job.IsStoredAsFinished && deliveries >= job.StoredDeliveries),
                    "a stored count falls",
                    offset
                );
                Require(deliveries <= rules.DeliveryLimit, "a stored count passes the limit", offset);
                var mayReturn = rules.KeepsDead ? job.Redrives : log.Letters.Count(letter => letter == offset);
                Require(
                    !job.IsStoredAsFinished || ++job.Returns <= mayReturn,
                    "a letter brings its record back twice",
                    offset
                );
                (job.StoredDeliveries, job.IsStoredAsFinished) = (deliveries, false);
                continue;
            }

            var hasDied =
                job.IsRejected
                || job.MostDeliveries == rules.DeliveryLimit
                || HasExpired(job, latestUnixMs)
                || IsUnreadable(job);
            Require(job.IsAccepted || hasDied || !IsRetained(offset), "a record is lost", offset);
            Require(
                job.IsAccepted || job.HasLetter || rules.DeadLetterTopic.Length == 0 || !IsRetained(offset),
                "a dead record has no letter",
                offset
            );
            RequireAcceptedOrListed(job, listed);
            job.IsStoredAsFinished = true;
        }

        var unfinished = Math.Min(listed.Entries, progress.NextOffset) + Math.Max(0, EndOffset - progress.NextOffset);
        Require(StartOffset > 0 || progress.LagIn(0, EndOffset) == unfinished, "the lag is wrong", progress.NextOffset);
        Require(
            progress.LagIn(StartOffset, EndOffset) >= Retained.Count(job => !job.IsStoredAsFinished),
            "the lag is too low",
            StartOffset
        );
    }

    public void RequireFinished(SharePosition position)
    {
        var listed = new ListedJobs([.. position.Pages], position.Head!.NextOffset);
        foreach (var job in All)
        {
            var offset = job.Facts.Offset;
            RequireAcceptedOrListed(job, listed);
            Require(job.IsStoredAsFinished, "a record is never finished", offset);
            Require(
                !job.IsRedriveAnswered || job.HasComeAgain || !IsRetained(offset),
                "a redriven record never comes",
                offset
            );
        }

        Require(
            position.ProgressAt(0)!.Value.Standing.Dead == listed.Dead.Count + listed.Gone.Sum(range => range.Count),
            "the count of dead jobs is wrong",
            0
        );
    }

    private void RequireAcceptedOrListed(Job job, ListedJobs listed) =>
        Require(
            !rules.KeepsDead || job.IsAccepted || job.IsDiscarded || listed.IsDead(job.Facts.Offset),
            "a job is neither accepted nor listed as dead",
            job.Facts.Offset
        );

    private bool IsRetained(long offset) => offset >= StartOffset && !log.Compacted.Contains(offset);

    private bool IsUnreadable(Job job) =>
        rules.KeepsDead
        && (
            job.Facts.DeliverAtMs == RecordFacts.Unopened
                ? rules.Inspects
                : job.Facts.DeliverAtMs < 0 && rules.MaxDelayMs != 0
        );

    private long DueOf(Job job) =>
        rules.MaxDelayMs switch
        {
            0 => 0,
            < 0 => job.Facts.DeliverAtMs,
            _ => Math.Min(job.Facts.DeliverAtMs, job.Facts.TimestampMs + rules.MaxDelayMs),
        };

    private bool HasExpired(Job job, long unixMs) =>
        rules.TtlMs > 0 && unixMs >= Math.Max(job.Facts.TimestampMs, DueOf(job)) + rules.TtlMs;

    internal sealed record Job(RecordFacts Facts)
    {
        /// <summary>A leader has taken a member's verdict, answered or not.</summary>
        public bool IsAccepted { get; set; }

        public bool IsRejected { get; set; }

        /// <summary>The lowest leader epoch in which an accept or a reject was answered.</summary>
        public int SettledInEpoch { get; set; } = int.MaxValue;

        /// <summary>The same for an accept, after which no redrive may bring it back.</summary>
        public int AcceptedInEpoch { get; set; } = int.MaxValue;

        /// <summary>Of the last answered release.</summary>
        public (int Epoch, long UntilMs) Backoff { get; set; }

        public int MostDeliveries { get; set; }

        public int StoredDeliveries { get; set; }

        public bool IsStoredAsFinished { get; set; }

        public bool HasLetter { get; set; }

        public bool IsRedriven { get; set; }

        /// <summary>How often a leader has taken it off the list of dead jobs for another try.</summary>
        public int Redrives { get; set; }

        public bool IsDiscarded { get; set; }

        /// <summary>How often the stored state has listed it again after it was finished.</summary>
        public int Returns { get; set; }

        public bool IsRedriveAnswered { get; set; }

        /// <summary>A new leader may deliver the record before the old one has answered its redrive.</summary>
        public bool HasComeAgain { get; set; }
    }
}
