using System.Runtime.InteropServices;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>
/// The jobs of a window that need no attention now, packed as they are stored: dead ones, and those that wait for
/// their time or their key. Whoever changes them calls <see cref="Flush"/> when done.
/// </summary>
/// <remarks>
/// A store may be cut short after any page, and a job that moves must then be in one page at least. So a store writes
/// cold pages before hot ones, and a job that has woken stays in its stored cold page until its hot page is committed.
/// Where both list a job, the hot page counts.
/// </remarks>
public sealed class ColdPages(long stateEpoch)
{
    /// <summary>About the memory of a page without its runs, with its places in the tables.</summary>
    private const int OwnBytes = 300;

    /// <summary>A load has all pages in one message between nodes, which may have 132 MiB.</summary>
    private const int MostWaitingBytes = 96 << 20;

    /// <summary>So many jobs of a key are unblocked at a time, because each waking packs their page anew.</summary>
    private const int MostUnblocked = 16;

    private readonly SortedDictionary<long, SharePageValue> _pages = new(
        Comparer<long>.Create(static (x, y) => y.CompareTo(x))
    );
    private readonly PageIndex _due = new();
    private readonly List<ColdRun> _edits = [];
    private readonly HashSet<long> _stale = new(SeededComparer<long>.Instance);
    private readonly Dictionary<long, ColdRun> _woken = new(SeededComparer<long>.Instance),
        _wokenInStore = new(SeededComparer<long>.Instance);
    private readonly List<ulong> _freeKeys = [];

    /// <summary>Null without order by key, and until <see cref="Follow"/>.</summary>
    private ColdKeys? _keys;
    private long[] _storing = [];
    private long _maxDelayMs,
        _waitingBytes;
    private bool _hasChanged;

    /// <summary>The pages in the order of their offsets. A change replaces a page, so a reader may keep them.</summary>
    public IEnumerable<SharePageValue> Pages => _pages.Values;

    /// <summary>The memory of the pages that have jobs to deliver. Dead jobs must not keep a window from reading.</summary>
    public long Bytes => _waitingBytes + (_keys?.Bytes ?? 0);

    public bool IsFull => _waitingBytes > MostWaitingBytes;

    /// <summary>Of the jobs that are not blocked.</summary>
    public long FirstDueMs => _due.First;

    /// <summary>The lowest offset of any job, as of the last <see cref="Flush"/>.</summary>
    public long FirstOffset { get; private set; } = ColdFigures.Never;

    /// <param name="nextOffset">A store that was cut short may have left later jobs.</param>
    /// <param name="hot">The offsets that hot pages list.</param>
    public void Load(IEnumerable<SharePageValue> stored, long nextOffset, IEnumerable<long> hot, long maxDelayMs)
    {
        _maxDelayMs = maxDelayMs;
        foreach (var page in stored.Where(page => page.Cold.Length > 0))
        {
            Index(page.Number, page);
        }

        FindFirstOffset();
        ForgetOtherDelays();
        Rewrite(page => page.Figures().End > nextOffset, run => run.Within(0, nextOffset));
        _edits.AddRange(RunsAt(hot).Select(job => job with { Count = 0 }));
    }

    /// <summary>Takes in the group's settings. They shorten a back-off that was set by a wrong clock, too.</summary>
    public void Follow(ShareRules rules, ShareTime now)
    {
        _maxDelayMs = rules.MaxDelayMs;
        ForgetOtherDelays();
        if (!rules.OrdersByKey)
        {
            Rewrite(HasBlocked, run => run with { IsBlocked = false });
        }
        else if (_keys is null)
        {
            IndexKeys();
        }

        Rewrite(
            page => page.Figures().LastBackoffMs > rules.LatestBackoffAt(now),
            run =>
                run.IsDead || run.IsDelayed
                    ? run
                    : run with
                    {
                        TimeMs = rules.BoundedBackoff(run.TimeMs, run.Deliveries, now),
                    }
        );
    }

    /// <summary>Adds or replaces a job. One offset may change once between two flushes.</summary>
    /// <param name="job">A run of one. It replaces none that has a key.</param>
    public void Put(ColdRun job)
    {
        _edits.Add(job);
        AddKeys(job);
        _woken.Remove(job.First);
        _wokenInStore.Remove(job.First);
    }

    /// <summary>Takes in that a job is finished. If it has just woken, the store that says so takes it out of its cold page.</summary>
    public void NoteFinished(long offset)
    {
        if (_woken.Count + _wokenInStore.Count > 0 && (_woken.Remove(offset) | _wokenInStore.Remove(offset)))
        {
            _stale.Add(SharePageValue.ColdNumberOf(offset));
        }
    }

    /// <summary>True if a job of a key lies below an offset.</summary>
    public bool HasEarlier(ulong keyHash, long offset) =>
        _keys is not null && _keys.FirstOf(keyHash, stackalloc long[1]) is [var first] && first < offset;

    /// <summary>Lets the first jobs of a key wake, which no hot record holds up any more. One that wakes too soon is blocked again.</summary>
    public void Unblock(ulong keyHash)
    {
        if (HasEarlier(keyHash, long.MaxValue))
        {
            _freeKeys.Add(keyHash);
        }
    }

    /// <summary>Takes in that the hot records have left their keys' queues. <see cref="Follow"/> has to come next.</summary>
    public void ForgetKeys() => _keys = null;

    /// <summary>The jobs at those of some offsets that have one, as runs of one.</summary>
    public List<ColdRun> RunsAt(IEnumerable<long> offsets)
    {
        List<ColdRun> found = [];
        foreach (var ofPage in _pages.Count == 0 ? [] : offsets.Distinct().Order().GroupBy(SharePageValue.ColdNumberOf))
        {
            ReadOnlySpan<ColdRun> runs = CollectionsMarshal.AsSpan(RunsOf(ofPage.Key));
            foreach (var offset in ofPage)
            {
                while (runs is [var passed, ..] && passed.End <= offset)
                {
                    runs = runs[1..];
                }

                if (runs is [var run, ..] && run.First <= offset)
                {
                    found.Add(run.Within(offset, offset + 1));
                }
            }
        }

        return found;
    }

    /// <summary>Replaces each run of some pages, in order. A run may lose jobs, and keeps its key.</summary>
    public void Rewrite(Func<SharePageValue, bool> isWanted, Func<ColdRun, ColdRun> change)
    {
        ApplyEdits();
        foreach (var page in _pages.Values.Where(isWanted).ToList())
        {
            var before = ColdRuns.Unpack(page.Cold);
            List<ColdRun> after = [];
            foreach (var run in before)
            {
                var changed = change(run);
                ColdRuns.Append(after, changed);
                if (changed.Count < run.Count)
                {
                    RemoveKeys(run);
                    AddKeys(changed);
                    Unblock(run.KeyHash);
                }
            }

            if (page.MaxDelayMs != _maxDelayMs || !after.SequenceEqual(before))
            {
                Replace(page.Number, after);
                _stale.Add(page.Number);
            }
        }
    }

    /// <summary>Takes the earliest jobs out of the page that is due first. The caller has to put them into hot pages.</summary>
    /// <param name="least">So many are taken even if they are not due, because each call packs the page anew.</param>
    public List<ColdRun> Wake(long unixMs, int least, int most)
    {
        ApplyEdits();
        var number = -_due.All.First().Page;
        var runs = RunsOf(number);
        List<ColdRun> woken = [];
        foreach (var run in runs.Where(run => !run.IsDead && !run.IsBlocked).OrderBy(run => run.TimeMs))
        {
            var wanted = (run.TimeMs <= unixMs ? most : Math.Min(least, most)) - woken.Count;
            if (wanted <= 0)
            {
                break;
            }

            for (var offset = run.First; offset < Math.Min(run.End, run.First + wanted); offset++)
            {
                woken.Add(_woken[offset] = run.Within(offset, offset + 1));
            }
        }

        ColdRun[] removals = [.. woken.Select(job => job with { Count = 0 }).OrderBy(job => job.First)];
        Replace(number, ColdRuns.Merge(runs, removals));
        woken.ForEach(RemoveKeys);
        return woken;
    }

    /// <returns>True if anything has changed since the last call.</returns>
    public bool Flush()
    {
        ApplyEdits();
        UnblockFreeKeys();
        if (!_hasChanged)
        {
            return false;
        }

        _hasChanged = false;
        FindFirstOffset();
        return true;
    }

    /// <summary>The pages that differ from the stored ones. The same store has to write the hot pages of woken jobs.</summary>
    public List<SharePageValue> BeginStore()
    {
        if (_stale.Count + _woken.Count == 0)
        {
            return [];
        }

        foreach (var (offset, job) in _woken)
        {
            _wokenInStore[offset] = job;
        }

        var woken = _wokenInStore.Values.ToLookup(job => SharePageValue.ColdNumberOf(job.First));
        _storing = [.. _stale];
        _stale.Clear();
        _stale.ShrinkIfSparse();
        _woken.Clear();
        _woken.ShrinkIfSparse();
        return
        [
            .. _storing.Select(number =>
                woken.Contains(number)
                    ? PageOf(number, ColdRuns.Merge(RunsOf(number), [.. woken[number].OrderBy(job => job.First)]))
                    : _pages.GetValueOrDefault(number) ?? PageOf(number, [])
            ),
        ];
    }

    /// <returns>True if another store is needed, which takes woken jobs out of the stored pages.</returns>
    public bool EndStore(bool isCommitted)
    {
        var stored = _storing;
        _storing = [];
        if (!isCommitted)
        {
            _stale.UnionWith(stored);
            return false;
        }

        if (_wokenInStore.Count == 0)
        {
            return false;
        }

        _stale.UnionWith(_wokenInStore.Keys.Select(SharePageValue.ColdNumberOf));
        _wokenInStore.Clear();
        _wokenInStore.ShrinkIfSparse();
        return true;
    }

    private static long WaitingBytesOf(SharePageValue? page) =>
        page?.Figures().Waiting > 0 ? OwnBytes + page.Cold.Length : 0;

    private static bool HasBlocked(SharePageValue page) => page.Figures().BlockedKey != 0;

    /// <summary>Makes the index of keys. The hot records that have held those up may be finished by now.</summary>
    private void IndexKeys()
    {
        ApplyEdits();
        _keys = new ColdKeys();
        foreach (var page in _pages.Values.Where(page => page.Figures().Waiting > 0))
        {
            foreach (var run in ColdRuns.Unpack(page.Cold))
            {
                if (run.IsBlocked && !HasEarlier(run.KeyHash, run.First))
                {
                    _freeKeys.Add(run.KeyHash);
                }

                AddKeys(run);
            }
        }
    }

    private void AddKeys(ColdRun run)
    {
        for (var offset = run.First; run.KeyHash != 0 && offset < run.End; offset++)
        {
            _keys?.Add(run.KeyHash, offset);
        }
    }

    private void RemoveKeys(ColdRun run)
    {
        for (var offset = run.First; run.KeyHash != 0 && offset < run.End; offset++)
        {
            _keys?.Remove(run.KeyHash, offset);
        }
    }

    /// <summary>That needs no store, because a load unblocks the first jobs of each key.</summary>
    private void UnblockFreeKeys()
    {
        if (_freeKeys.Count == 0)
        {
            return;
        }

        List<long> firsts = [];
        Span<long> buffer = stackalloc long[MostUnblocked];
        foreach (var keyHash in _keys is null ? [] : _freeKeys)
        {
            foreach (var offset in _keys!.FirstOf(keyHash, buffer))
            {
                if (!HasBlocked(_pages[SharePageValue.ColdNumberOf(offset)]))
                {
                    break;
                }

                firsts.Add(offset);
            }
        }

        // A job that waits for its time holds up the later ones.
        var free = RunsAt(firsts)
            .GroupBy(job => job.KeyHash, SeededComparer<ulong>.Instance)
            .SelectMany(jobs => jobs.TakeWhile(job => job.IsBlocked));
        foreach (var jobs in free.OrderBy(job => job.First).GroupBy(job => SharePageValue.ColdNumberOf(job.First)))
        {
            Replace(
                jobs.Key,
                ColdRuns.Merge(RunsOf(jobs.Key), [.. jobs.Select(job => job with { IsBlocked = false })])
            );
        }

        _freeKeys.Clear();
        _freeKeys.Capacity = Math.Min(_freeKeys.Capacity, 16);
    }

    /// <summary>Has the headers read again whose due times were found under another maximum.</summary>
    private void ForgetOtherDelays() =>
        Rewrite(
            page => page.MaxDelayMs != _maxDelayMs && page.Figures().Waiting > 0,
            run => run.IsDelayed ? run with { TimeMs = 0 } : run
        );

    private void ApplyEdits()
    {
        if (_edits.Count == 0)
        {
            return;
        }

        _edits.Sort(static (x, y) => x.First.CompareTo(y.First));
        for (ReadOnlySpan<ColdRun> left = CollectionsMarshal.AsSpan(_edits); !left.IsEmpty; )
        {
            var (number, count) = (SharePageValue.ColdNumberOf(left[0].First), 1);
            while (count < left.Length && SharePageValue.ColdNumberOf(left[count].First) == number)
            {
                count++;
            }

            Replace(number, ColdRuns.Merge(RunsOf(number), left[..count]));
            _stale.Add(number);
            left = left[count..];
        }

        _edits.Clear();
        _edits.Capacity = Math.Min(_edits.Capacity, 16);
    }

    private List<ColdRun> RunsOf(long number) => ColdRuns.Unpack(_pages.GetValueOrDefault(number)?.Cold);

    private SharePageValue PageOf(long number, List<ColdRun> runs) =>
        SharePageValue.OfCold(number, stateEpoch, _maxDelayMs, runs);

    private void Replace(long number, List<ColdRun> runs)
    {
        Index(number, runs.Count == 0 ? null : PageOf(number, runs));
        _hasChanged = true;
    }

    private void Index(long number, SharePageValue? page)
    {
        _pages.Remove(number, out var before);
        if (page is not null)
        {
            _pages.Add(number, page);
        }

        _waitingBytes += WaitingBytesOf(page) - WaitingBytesOf(before);

        // Of pages that are due at one time, that with the lowest offsets comes first.
        _due.Move(
            -number,
            before?.Figures().FirstWakeMs ?? ColdFigures.Never,
            page?.Figures().FirstWakeMs ?? ColdFigures.Never
        );
    }

    private void FindFirstOffset() =>
        FirstOffset = _pages.Values.FirstOrDefault()?.Figures() is { } first
            ? Math.Min(first.FirstDead, first.FirstWaiting)
            : ColdFigures.Never;
}
