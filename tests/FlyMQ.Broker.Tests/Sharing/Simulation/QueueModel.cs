using FlyMQ.Coordination.Groups.Share;
using FlyMQ.Partitions.Sharing;

namespace FlyMQ.Broker.Tests.Sharing.Simulation;

/// <summary>All that an observer has seen of a partition's records since one reset. It holds the invariants.</summary>
/// <param name="firstOffset">The reset's. Records below it count as accepted.</param>
internal sealed class QueueModel(ShareRules rules, SimulatedLog log, long firstOffset)
{
    private readonly Dictionary<long, Job> _jobs = [];

    /// <summary>The letters that a redrive has used without bringing their records back.</summary>
    private readonly HashSet<long> _needless = [];

    /// <summary>True once a later reset has been answered.</summary>
    public bool IsReplaced { get; set; }

    private long StartOffset => log.StartOffset;

    private long EndOffset => log.EndOffset;

    private IEnumerable<Job> Retained => log.Records.Keys.Where(offset => offset >= StartOffset).Select(JobAt);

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

    public void Redriven(IEnumerable<((long Letter, long Record), RedriveOutcome)> outcomes, bool isAnswered)
    {
        foreach (var ((letter, offset), outcome) in outcomes)
        {
            var job = JobAt(offset);
            job.IsRedriven |= outcome == RedriveOutcome.Redriven;
            job.IsRedriveAnswered |=
                isAnswered
                && (
                    outcome == RedriveOutcome.Redriven
                    || (outcome == RedriveOutcome.Earlier && !_needless.Contains(letter))
                );
            if (outcome is RedriveOutcome.Unfinished or RedriveOutcome.Deleted)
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
        if (job.IsRedriven)
        {
            job.HasComeAgain = true;
            return;
        }

        Require(leaderEpoch < job.SettledInEpoch, "a record is delivered after its answered accept or reject", offset);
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

        var listed = (
            from run in position.Pages.SelectMany(page => page.Runs)
            from i in Enumerable.Range(0, run.Count)
            where run.FirstOffset + i < progress.NextOffset && run.Redrive <= position.Head!.Redrives
            select (Offset: run.FirstOffset + i, run.Deliveries)
        ).ToDictionary();
        foreach (var job in Retained.Where(job => job.Facts.Offset < progress.NextOffset))
        {
            var offset = job.Facts.Offset;
            if (listed.TryGetValue(offset, out var deliveries))
            {
                Require(
                    job.IsRedriven || (!job.IsStoredAsFinished && deliveries >= job.StoredDeliveries),
                    "a stored count falls",
                    offset
                );
                Require(deliveries <= rules.DeliveryLimit, "a stored count passes the limit", offset);
                Require(
                    !job.IsStoredAsFinished || ++job.Returns <= log.Letters.Count(letter => letter == offset),
                    "a letter brings its record back twice",
                    offset
                );
                (job.StoredDeliveries, job.IsStoredAsFinished) = (deliveries, false);
                continue;
            }

            var hasDied = job.IsRejected || job.MostDeliveries == rules.DeliveryLimit || HasExpired(job, latestUnixMs);
            Require(job.IsAccepted || hasDied, "a record is lost", offset);
            Require(
                job.IsAccepted || job.HasLetter || rules.DeadLetterTopic.Length == 0,
                "a dead record has no letter",
                offset
            );
            job.IsStoredAsFinished = true;
        }

        var unfinished = listed.Count + Math.Max(0, EndOffset - progress.NextOffset);
        Require(StartOffset > 0 || progress.LagIn(0, EndOffset) == unfinished, "the lag is wrong", progress.NextOffset);
        Require(
            progress.LagIn(StartOffset, EndOffset) >= Retained.Count(job => !job.IsStoredAsFinished),
            "the lag is too low",
            StartOffset
        );
    }

    public void RequireFinished()
    {
        foreach (var job in Retained)
        {
            Require(job.IsStoredAsFinished, "a record is never finished", job.Facts.Offset);
            Require(!job.IsRedriveAnswered || job.HasComeAgain, "a redriven record never comes", job.Facts.Offset);
        }
    }

    private long DueOf(Job job) =>
        rules.MaxDelayMs == 0 ? 0 : Math.Min(job.Facts.DeliverAtMs, job.Facts.TimestampMs + rules.MaxDelayMs);

    private bool HasExpired(Job job, long unixMs) =>
        rules.TtlMs > 0 && unixMs >= Math.Max(job.Facts.TimestampMs, DueOf(job)) + rules.TtlMs;

    internal sealed record Job(RecordFacts Facts)
    {
        /// <summary>A leader has taken a member's verdict, answered or not.</summary>
        public bool IsAccepted { get; set; }

        public bool IsRejected { get; set; }

        /// <summary>The lowest leader epoch in which an accept or a reject was answered.</summary>
        public int SettledInEpoch { get; set; } = int.MaxValue;

        /// <summary>Of the last answered release.</summary>
        public (int Epoch, long UntilMs) Backoff { get; set; }

        public int MostDeliveries { get; set; }

        public int StoredDeliveries { get; set; }

        public bool IsStoredAsFinished { get; set; }

        public bool HasLetter { get; set; }

        public bool IsRedriven { get; set; }

        /// <summary>How often the stored state has listed it again after it was finished.</summary>
        public int Returns { get; set; }

        public bool IsRedriveAnswered { get; set; }

        /// <summary>A new leader may deliver the record before the old one has answered its redrive.</summary>
        public bool HasComeAgain { get; set; }
    }
}
