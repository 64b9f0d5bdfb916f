using System.Runtime.InteropServices;
using FlyMQ.Partitions.Sharing;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.Broker.Sharing;

/// <summary>Counts the records of a window or of its stored pages, and lists some. They must come in order. Pure.</summary>
/// <param name="limit">The most records that are listed.</param>
/// <param name="wanted">Only such records are listed. Null for all.</param>
/// <param name="sessions">The group's sessions on this node, by their numbers in windows.</param>
internal sealed class QueueTally(
    QueuePlace place,
    int limit,
    JobState? wanted,
    ShareTime now,
    IReadOnlyDictionary<int, ShareSession> sessions
)
{
    private readonly Sum[] _states = new Sum[(int)JobState.Dying + 1];
    private readonly Dictionary<int, Sum> _holders = [];
    private readonly List<UnfinishedJob> _listed = [];
    private Sum _blocking;
    private ulong _blockingKey;

    public QueueContent Of(ShareWindow window)
    {
        foreach (var page in window.Pages)
        {
            foreach (ref readonly var record in page.Records)
            {
                Add(record);
            }
        }

        return Result(window.NextOffset) with
        {
            LacksMemory = window.LacksMemory,
        };
    }

    /// <remarks>Locks and keys are not stored, so no record is in flight or blocked.</remarks>
    public QueueContent Of(ShareState stored)
    {
        var next = stored.Head.NextOffset;
        foreach (var run in stored.Pages.OrderBy(page => page.Number).SelectMany(page => page.Runs))
        {
            for (
                var record = FirstOf(run);
                record.Offset < Math.Min(run.FirstOffset + run.Count, next);
                record.Offset++
            )
            {
                Add(record);
            }
        }

        return Result(next);
    }

    private static JobState StateOf(in WindowRecord record) =>
        record.State switch
        {
            RecordState.Acquired => JobState.InFlight,
            RecordState.Dying => JobState.Dying,
            _ when record.Has(RecordMarks.Delayed) => record.Deliveries > 0 ? JobState.Backoff : JobState.Delayed,
            _ => record.Has(RecordMarks.Blocked) ? JobState.Blocked : JobState.Waiting,
        };

    private WindowRecord FirstOf(SharePageValue.Run run) =>
        new()
        {
            Offset = run.FirstOffset,
            State = (Death)run.Death == Death.None ? RecordState.Waiting : RecordState.Dying,
            Deliveries = run.Deliveries,
            DueMs = run.DueMs,
            Marks = run.DueMs > now.UnixMs ? RecordMarks.Delayed : RecordMarks.None,
        };

    private void Add(in WindowRecord record)
    {
        if (
            record.State == RecordState.Finished
            || (record.State == RecordState.Waiting && record.Offset < place.LogStart)
        )
        {
            return;
        }

        var state = StateOf(record);
        AddTo(ref _states[(int)state], record);
        if (state == JobState.InFlight)
        {
            AddTo(ref CollectionsMarshal.GetValueRefOrAddDefault(_holders, record.Holder, out _), record);
        }

        if (_blocking.First is null && record.Has(RecordMarks.HasSuccessor) && !record.Has(RecordMarks.Blocked))
        {
            _blockingKey = record.KeyHash;
            _blocking.First = JobOf(record);
        }
        else if (state == JobState.Blocked && record.KeyHash == _blockingKey)
        {
            _blocking.Count++;
        }

        if (_listed.Count < limit && record.Offset >= place.ListFrom && (wanted ?? state) == state)
        {
            _listed.Add(JobOf(record));
        }
    }

    private void AddTo(ref Sum sum, in WindowRecord record)
    {
        sum.First ??= JobOf(record);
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
            _listed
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
