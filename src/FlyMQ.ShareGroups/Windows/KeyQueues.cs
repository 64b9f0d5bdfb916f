using System.Runtime.InteropServices;
using FlyMQ.Protocol;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>
/// The hot records of each key, in the order in which they were read. All but the first are
/// <see cref="RecordMarks.Blocked"/>. The records themselves hold the links. The key's cold jobs come after them.
/// </summary>
public sealed class KeyQueues(WindowPages pages, ColdPages cold)
{
    private const int KeyBytes = 40;

    private readonly Dictionary<ulong, long> _lastOf = new(SeededComparer<ulong>.Instance);

    public long Bytes => (long)KeyBytes * _lastOf.Count;

    /// <summary>The due time of the last record in a key's queue; 0 without any.</summary>
    public long LastDueMsOf(ulong keyHash) => _lastOf.TryGetValue(keyHash, out var last) ? pages.Find(last).DueMs : 0;

    public void Enqueue(ref WindowRecord record)
    {
        record.Marks |= RecordMarks.Keyed;
        ref var last = ref CollectionsMarshal.GetValueRefOrAddDefault(_lastOf, record.KeyHash, out var hasEarlier);
        if (hasEarlier)
        {
            ref var earlier = ref pages.Find(last);
            earlier.Successor = record.Offset;
            earlier.Marks |= RecordMarks.HasSuccessor;
            record.Marks |= RecordMarks.Blocked;
        }

        last = record.Offset;
    }

    /// <summary>Lets a record leave its queue if it is the first and is stored as finished, and so on.</summary>
    /// <param name="alsoDying">True if dying records wait for no letter.</param>
    public void DequeueFinished(ref WindowRecord first, bool alsoDying)
    {
        ref var record = ref first;
        while (
            (record.State == RecordState.Finished || (alsoDying && record.State == RecordState.Dying))
            && record.Has(RecordMarks.Keyed)
            && !record.Has(RecordMarks.Unstored | RecordMarks.Blocked)
        )
        {
            record.Marks &= ~RecordMarks.Keyed;
            if (!record.Has(RecordMarks.HasSuccessor))
            {
                _lastOf.Remove(record.KeyHash);
                _lastOf.ShrinkIfSparse();
                cold.Unblock(record.KeyHash);
                return;
            }

            record = ref pages.Find(record.Successor);
            record.Marks &= ~RecordMarks.Blocked;
        }
    }

    public void Clear()
    {
        foreach (var page in pages.Between(0, long.MaxValue))
        {
            foreach (ref var record in pages.Touch(page))
            {
                record.Marks &= ~(RecordMarks.Keyed | RecordMarks.Blocked | RecordMarks.HasSuccessor);
            }
        }

        _lastOf.Clear();
        _lastOf.ShrinkIfSparse();
        cold.ForgetKeys();
    }
}
