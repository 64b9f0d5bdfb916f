using System.Runtime.InteropServices;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>
/// The jobs of a window that need no attention now, packed as they are stored: dead ones, and those that are not due.
/// Whoever changes them calls <see cref="Flush"/> when done.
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

    private readonly SortedDictionary<long, SharePageValue> _pages = new(
        Comparer<long>.Create(static (x, y) => y.CompareTo(x))
    );
    private readonly PageIndex _due = new();
    private readonly List<ColdRun> _edits = [];
    private readonly HashSet<long> _stale = new(SeededComparer<long>.Instance);
    private readonly Dictionary<long, ColdRun> _woken = new(SeededComparer<long>.Instance),
        _wokenInStore = new(SeededComparer<long>.Instance);
    private long[] _storing = [];
    private long _maxDelayMs;
    private bool _hasChanged;

    /// <summary>The pages in the order of their offsets. A change replaces a page, so a reader may keep them.</summary>
    public IEnumerable<SharePageValue> Pages => _pages.Values;

    /// <summary>The memory of the pages that have jobs to deliver. Dead jobs must not keep a window from reading.</summary>
    public long WaitingBytes { get; private set; }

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
        RunsAt(hot).ForEach(run => Remove(run.First));
    }

    /// <summary>Takes in the group's settings. They shorten a back-off that was set by a wrong clock, too.</summary>
    public void Follow(ShareRules rules, ShareTime now)
    {
        _maxDelayMs = rules.MaxDelayMs;
        ForgetOtherDelays();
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
    /// <param name="job">A run of one.</param>
    public void Put(ColdRun job)
    {
        _edits.Add(job);
        _woken.Remove(job.First);
        _wokenInStore.Remove(job.First);
    }

    /// <inheritdoc cref="Put" path="/summary"/>
    public void Remove(long offset) => _edits.Add(default(ColdRun) with { First = offset });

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

    /// <summary>Replaces each run of some pages, in order. One without jobs is removed.</summary>
    public void Rewrite(Func<SharePageValue, bool> isWanted, Func<ColdRun, ColdRun> change)
    {
        ApplyEdits();
        foreach (var page in _pages.Values.Where(isWanted).ToList())
        {
            var before = ColdRuns.Unpack(page.Cold);
            List<ColdRun> after = [];
            before.ForEach(run => ColdRuns.Append(after, change(run)));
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
        foreach (var run in runs.Where(run => !run.IsDead).OrderBy(run => run.TimeMs))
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
        return woken;
    }

    /// <returns>True if anything has changed since the last call.</returns>
    public bool Flush()
    {
        ApplyEdits();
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

        WaitingBytes += WaitingBytesOf(page) - WaitingBytesOf(before);

        // Of pages that are due at one time, that with the lowest offsets comes first.
        _due.Move(
            -number,
            before?.Figures().FirstDueMs ?? ColdFigures.Never,
            page?.Figures().FirstDueMs ?? ColdFigures.Never
        );
    }

    private void FindFirstOffset() =>
        FirstOffset = _pages.Values.FirstOrDefault()?.Figures() is { } first
            ? Math.Min(first.FirstDead, first.FirstWaiting)
            : ColdFigures.Never;
}
