using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>
/// The difference between a window and its stored state. One store is under way at a time. It has every page that no
/// earlier store is known to have written, so a lost or half-written one does no harm.
/// </summary>
/// <param name="loaded">The head that the load has returned.</param>
public sealed class WindowChanges(ShareHeadValue loaded, WindowState state)
{
    private readonly HashSet<long> _stale = new(SeededComparer<long>.Instance);
    private long _lastStale = -1;
    private long _sequence = loaded.Sequence,
        _baseSequence;
    private (long Version, IReadOnlyList<SharePageValue> Hot, bool HasPages) _storing = (0, [], false);

    /// <summary>Rises with each change that has to be stored.</summary>
    public long Version { get; private set; }

    /// <summary>The changes up to this <see cref="Version"/> are committed.</summary>
    public long StoredVersion { get; private set; }

    /// <summary>A reset gives the stored state another one.</summary>
    public long StateEpoch => loaded.StateEpoch;

    public bool WantsStore => Version > StoredVersion;

    /// <summary>Notes that a record's page differs. That alone needs no store, because the head still ends before it.</summary>
    public void NoteRead(long offset)
    {
        if (WindowPage.NumberOf(offset) is var page && page != _lastStale)
        {
            _stale.Add(_lastStale = page);
        }
    }

    /// <summary>Notes a record's new state, which takes effect when it is stored.</summary>
    public void NoteChange(ref WindowRecord record)
    {
        record.Marks |= RecordMarks.Changed;
        NoteRead(record.Offset);
        Version++;
    }

    /// <summary>Asks for a store. One without changes still tells whether the window has been fenced.</summary>
    public void RequestStore() => Version++;

    public ShareState BeginStore(LogCursor cursor, WindowRedrives redrives)
    {
        List<SharePageValue> changed = [];
        foreach (var number in _stale)
        {
            var page = state.Hot.PageOrNull(number);
            foreach (ref var record in page is null ? [] : page.Records)
            {
                if (record.Has(RecordMarks.Changed))
                {
                    record.Marks = (record.Marks & ~RecordMarks.Changed) | RecordMarks.Storing;
                }
            }

            changed.Add(
                new SharePageValue
                {
                    Number = number,
                    StateEpoch = loaded.StateEpoch,
                    Runs = page?.ToRuns(redrives.Count) ?? [],
                }
            );
        }

        _stale.Clear();
        _stale.ShrinkIfSparse();
        _lastStale = -1;
        List<SharePageValue> all = [.. state.Gone.BeginStore(), .. state.Cold.BeginStore(), .. changed];
        _storing = (Version, changed, all.Count > 0);
        var head = new ShareHeadValue
        {
            StateEpoch = loaded.StateEpoch,
            LeaderEpoch = loaded.LeaderEpoch,
            LoadEpoch = loaded.LoadEpoch,
            Sequence = ++_sequence,
            BaseSequence = _baseSequence,
            NextOffsetEpoch = loaded.LeaderEpoch,
            Redrives = redrives.Count,
            UsedLetters = redrives.Used,
        };
        cursor.WriteTo(head);
        head.UnlistedBelow = state.Rules.HasColdPages ? redrives.UnlistedBelow(cursor.NextOffset) : -1;
        return new ShareState(head, all);
    }

    /// <param name="isCommitted">False if the outcome is unknown, too.</param>
    public void EndStore(bool isCommitted)
    {
        var (version, stored, hasPages) = _storing;
        _storing = (0, [], false);
        state.Gone.EndStore(isCommitted);
        if (state.Cold.EndStore(isCommitted))
        {
            RequestStore();
        }

        if (!isCommitted)
        {
            _stale.UnionWith(stored.Select(page => page.Number));
            return;
        }

        StoredVersion = version;
        _baseSequence = hasPages ? _sequence : _baseSequence;
        foreach (var page in stored)
        {
            foreach (ref var record in state.Hot.Touch(page.Number))
            {
                record.Marks &= ~RecordMarks.Storing;
                state.Keys.DequeueFinished(ref record, alsoDying: !state.Rules.CanBury);
            }
        }

        state.Flush();
    }
}
