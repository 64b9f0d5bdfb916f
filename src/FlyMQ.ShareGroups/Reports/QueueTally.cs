using System.Runtime.InteropServices;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.ShareGroups.Letters;
using FlyMQ.ShareGroups.Sessions;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Reports;

/// <summary>Counts the jobs of a window, and lists some. Pure.</summary>
/// <param name="question">Its limits are those that are left for this place.</param>
/// <param name="sessions">The group's sessions on this node, by their numbers in windows.</param>
internal sealed class QueueTally(
    QueuePlace place,
    QueueQuestion question,
    ShareTime now,
    IReadOnlyDictionary<int, ShareSession> sessions
)
{
    private readonly Sum[] _states = new Sum[(int)JobState.Dying + 1];
    private readonly Dictionary<int, Sum> _holders = [];
    private readonly List<UnfinishedJob> _listed = [];
    private Sum _blocking;
    private ulong _blockingKey;
    private int _listLimit = question.Limit;

    /// <summary>Counts the hot pages. The result counts the others, and needs the window no more.</summary>
    public Func<QueueContent> Begin(ShareWindow window)
    {
        _blockingKey = BlockedKeyOf(window);
        foreach (var page in window.Pages)
        {
            foreach (ref readonly var record in page.Records)
            {
                Add(record);
            }
        }

        var (cold, gone, next, lacksMemory) = (
            window.ColdPages.ToList(),
            window.Gone.ToList(),
            window.NextOffset,
            window.LacksMemory
        );
        return () =>
        {
            AddCold(cold);
            return Result(next) with
            {
                LacksMemory = lacksMemory,
                Cold = cold.Sum(page => page.Figures().Waiting) is > 0 and var waiting ? waiting : null,
                Dead = DeadTally.Of(cold, gone, place, question.Dead?.Reason ?? Death.None, question.Dead?.Limit ?? 0),
            };
        };
    }

    /// <remarks>Locks and the keys of hot records are not stored, so none of those is in flight or blocked.</remarks>
    public QueueContent Of(ShareState stored, ShareRules rules)
    {
        // The jobs that retention has taken since the last store are dead, at a time that is not known.
        var window = new ShareWindow(stored, new ShareLog(place.LogStart, long.MaxValue), rules, new ShareCounters());
        window.SkipDeleted(place.LogStart, default);
        return Begin(window)();
    }

    /// <summary>The first key whose jobs wait for an earlier one; 0 without any.</summary>
    private static ulong BlockedKeyOf(ShareWindow window)
    {
        foreach (var page in window.Pages)
        {
            foreach (ref readonly var record in page.Records)
            {
                if (
                    record.State != RecordState.Finished
                    && record.Has(RecordMarks.HasSuccessor)
                    && !record.Has(RecordMarks.Blocked)
                )
                {
                    return record.KeyHash;
                }
            }
        }

        return window.ColdPages.Select(page => page.Figures().BlockedKey).FirstOrDefault(key => key != 0);
    }

    private JobState StateOf(in WindowRecord record) =>
        record.State switch
        {
            RecordState.Acquired => JobState.InFlight,
            RecordState.Dying => JobState.Dying,
            _ when record.DueMs > now.UnixMs => record.Deliveries > 0 ? JobState.Backoff : JobState.Delayed,
            _ => record.Has(RecordMarks.Blocked) ? JobState.Blocked : JobState.Waiting,
        };

    private void AddCold(List<SharePageValue> pages)
    {
        // Their offsets begin anew, so as many are listed again. The result keeps the lowest.
        _listLimit = _listed.Count + question.Limit;
        foreach (
            var run in pages.Where(page => page.Figures().Waiting > 0).SelectMany(page => ColdRuns.Unpack(page.Cold))
        )
        {
            var record = new WindowRecord
            {
                Offset = run.First,
                Deliveries = run.Deliveries,
                DueMs = run.TimeMs,
                KeyHash = run.KeyHash,
                Marks = run.IsBlocked ? RecordMarks.Blocked : RecordMarks.None,
            };
            for (; !run.IsDead && record.Offset < run.End; record.Offset++)
            {
                Add(record);
            }
        }
    }

    private void Add(in WindowRecord record)
    {
        if (record.State == RecordState.Finished || record.Offset < place.CountFrom)
        {
            return;
        }

        var state = StateOf(record);
        AddTo(ref _states[(int)state], record);
        if (state == JobState.InFlight)
        {
            AddTo(ref CollectionsMarshal.GetValueRefOrAddDefault(_holders, record.Holder, out _), record);
        }

        if (_blockingKey != 0 && record.KeyHash == _blockingKey)
        {
            _blocking.First ??= record.Has(RecordMarks.Blocked) ? null : JobOf(record);
            _blocking.Count += state == JobState.Blocked ? 1 : 0;
        }

        if (_listed.Count < _listLimit && record.Offset >= place.ListFrom && (question.State ?? state) == state)
        {
            _listed.Add(JobOf(record));
        }
    }

    private void AddTo(ref Sum sum, in WindowRecord record)
    {
        sum.First = sum.First?.Offset < record.Offset ? sum.First : JobOf(record);
        sum.FirstDueMs = sum.Count++ == 0 ? record.DueMs : Math.Min(sum.FirstDueMs, record.DueMs);
        sum.LastDueMs = Math.Max(sum.LastDueMs, record.DueMs);
    }

    private UnfinishedJob JobOf(in WindowRecord record)
    {
        var job = new UnfinishedJob(record.Offset, StateOf(record), record.Deliveries, record.DueMs);
        return job.State != JobState.InFlight
            ? job
            : job with
            {
                Member = sessions.GetValueOrDefault(record.Holder)?.Names.Member,
                LockSeconds = Math.Max(0, record.LockEndMs - now.NowMs) / 1000.0,
            };
    }

    private QueueContent Result(long nextOffset) =>
        new(
            nextOffset,
            [
                .. from sum in _states
                where sum.First is not null
                select new JobsInState(sum.Count, sum.First!, sum.FirstDueMs, sum.LastDueMs),
            ],
            [
                .. from held in _holders
                let silentMs = sessions.GetValueOrDefault(held.Key)?.Activity.SilentMs(now.NowMs) ?? 0
                select new HeldJobs(held.Value.Count, held.Value.First!, silentMs / 1000.0),
            ],
            [.. _listed.OrderBy(job => job.Offset).Take(question.Limit)]
        )
        {
            Blocking = _blocking is { First: { } job, Count: > 0 } ? new BlockingJob(job, _blocking.Count) : null,
        };

    private struct Sum
    {
        public int Count;
        public UnfinishedJob? First;
        public long FirstDueMs,
            LastDueMs;
    }
}
