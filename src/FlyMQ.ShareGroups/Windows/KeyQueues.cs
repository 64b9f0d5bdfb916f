using System.Runtime.InteropServices;
using FlyMQ.Protocol;

namespace FlyMQ.ShareGroups.Windows;

/// <summary>
/// The unfinished records of each key, in the order in which they were read. All but the first are
/// <see cref="RecordMarks.Blocked"/>. The records themselves hold the links.
/// </summary>
public sealed class KeyQueues(WindowPages pages)
{
    private const int KeyBytes = 40;

    private readonly Dictionary<ulong, long> _lastOf = [];

    public long Bytes => (long)KeyBytes * _lastOf.Count;

    /// <param name="keyHash">Seeded, so that no client can choose it.</param>
    public void Enqueue(ref WindowRecord record, ulong keyHash)
    {
        record.KeyHash = keyHash;
        record.Marks |= RecordMarks.Keyed;
        ref var last = ref CollectionsMarshal.GetValueRefOrAddDefault(_lastOf, keyHash, out var hasEarlier);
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
    }
}
