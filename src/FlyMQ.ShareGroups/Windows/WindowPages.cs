using System.Runtime.CompilerServices;
using FlyMQ.Protocol;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>
/// The pages of a window, and indexes that find those with work in them. Whoever changes a record takes it from
/// <see cref="Find"/>, <see cref="Add"/> or <see cref="Touch"/>, and calls <see cref="Reindex"/> when done.
/// </summary>
public sealed class WindowPages
{
    private readonly Dictionary<long, WindowPage> _pages = new(SeededComparer<long>.Instance);
    private readonly SortedSet<long> _numbers = [];
    private readonly List<WindowPage> _touched = [];
    private WindowPage? _last;
    private WindowTotals _totals;

    public WindowTotals Totals => _totals;

    /// <summary>By the first offset that can be acquired.</summary>
    public PageIndex Ready { get; } = new();

    /// <summary>By the first offset that has to be read.</summary>
    public PageIndex Unread { get; } = new();

    /// <summary>By the first offset whose dead letter can be written.</summary>
    public PageIndex Dying { get; } = new();

    /// <summary>By the time at which the first lock ends.</summary>
    public PageIndex Locked { get; } = new();

    /// <summary>By the time at which the first record becomes due.</summary>
    public PageIndex Delayed { get; } = new();

    public WindowPage? PageOrNull(long number) =>
        _last?.Number == number ? _last : _last = _pages.GetValueOrDefault(number);

    /// <summary>The numbers of the pages that have offsets from one to another, both included.</summary>
    public SortedSet<long> Between(long first, long last) =>
        _numbers.GetViewBetween(WindowPage.NumberOf(first), WindowPage.NumberOf(last));

    /// <summary>The records of a page, for a change. None if there is no such page.</summary>
    public Span<WindowRecord> Touch(long number)
    {
        if (PageOrNull(number) is not { } page)
        {
            return [];
        }

        if (!page.IsTouched)
        {
            page.IsTouched = true;
            _touched.Add(page);
        }

        return page.Records;
    }

    /// <returns>A null reference if the window lacks the offset.</returns>
    public ref WindowRecord Find(long offset)
    {
        var records = Touch(WindowPage.NumberOf(offset));
        if (records.IsEmpty)
        {
            return ref Unsafe.NullRef<WindowRecord>();
        }

        // Most pages have no holes.
        var guess = offset - records[0].Offset;
        var isRight = guess >= 0 && guess < records.Length && records[(int)guess].Offset == offset;
        var index = isRight ? (int)guess : _last!.IndexFrom(offset);
        return ref index < records.Length && records[index].Offset == offset
            ? ref records[index]
            : ref Unsafe.NullRef<WindowRecord>();
    }

    /// <inheritdoc cref="WindowPage.Add"/>
    public ref WindowRecord Add(long offset)
    {
        var number = WindowPage.NumberOf(offset);
        if (PageOrNull(number) is not { } page)
        {
            _pages.Add(number, page = new WindowPage(number));
            _numbers.Add(number);
        }

        Touch(number);
        return ref page.Add(offset);
    }

    /// <summary>Brings totals and indexes up to date with the pages that were touched, and drops empty ones.</summary>
    public void Reindex()
    {
        foreach (var page in _touched)
        {
            var before = page.Figures;
            page.IsTouched = false;
            page.Sweep();
            var after = page.Figures;
            _totals.Add(before.Totals, sign: -1);
            _totals.Add(after.Totals);
            Ready.Move(page.Number, before.FirstReady, after.FirstReady);
            Unread.Move(page.Number, before.FirstUnread, after.FirstUnread);
            Dying.Move(page.Number, before.FirstDying, after.FirstDying);
            Locked.Move(page.Number, before.FirstLockEndMs, after.FirstLockEndMs);
            Delayed.Move(page.Number, before.FirstDueMs, after.FirstDueMs);
            if (after.Totals.Records == 0)
            {
                _pages.Remove(page.Number);
                _numbers.Remove(page.Number);
                _last = null;
            }
        }

        _touched.Clear();
        _touched.Capacity = Math.Min(_touched.Capacity, 64);
        _pages.ShrinkIfSparse();
    }
}

/// <summary>Pages in the order of one of their <see cref="PageFigures"/>.</summary>
public sealed class PageIndex
{
    private readonly SortedSet<(long Key, long Page)> _pages = [];

    /// <summary>The lowest key; <see cref="PageFigures.Never"/> without a page.</summary>
    public long First => _pages.Count == 0 ? PageFigures.Never : _pages.Min.Key;

    /// <summary>The pages in order. The index changes only at <see cref="WindowPages.Reindex"/>.</summary>
    public IEnumerable<(long Key, long Page)> All => _pages;

    public void Move(long page, long before, long after)
    {
        if (before == after)
        {
            return;
        }

        _pages.Remove((before, page));
        if (after != PageFigures.Never)
        {
            _pages.Add((after, page));
        }
    }
}
