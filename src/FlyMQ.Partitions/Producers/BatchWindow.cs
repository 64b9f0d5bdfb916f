using System.Runtime.CompilerServices;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Producers;

/// <summary>An appended batch: the sequences by which its duplicates are recognised, and the offsets that they are answered with.</summary>
/// <param name="TimestampMs">The greatest of its records: its append time where the topic has append times.</param>
internal readonly record struct AppendedBatch(int FirstSequence, int LastSequence, Offset LastOffset, int OffsetDelta, long TimestampMs)
{
    public Offset FirstOffset => LastOffset - OffsetDelta;

    public Offset NextOffset => LastOffset + 1;
}

/// <summary>The last five batches of a producer: as many as an idempotent client has in flight (KIP-98). Touched by the partition's writer only.</summary>
internal struct BatchWindow
{
    public const int Capacity = 5;

    /// <summary>Sequences wrap, so one that lies further back could also lie ahead.</summary>
    private const int MaxEarlierSequences = 1 << 30;

    private Batches _batches;
    private byte _count;
    private byte _newest;

    public readonly bool IsEmpty => _count == 0;

    /// <summary>Not to be asked of an empty window.</summary>
    public readonly AppendedBatch Newest => _batches[_newest];

    public readonly int Count => _count;

    /// <summary>So many sequences just before the oldest batch are known to be stored, without a gap. 0 unless the window is full.</summary>
    public int EarlierSequences { readonly get; set; }

    /// <param name="age">0 for the newest, below <see cref="Count"/>.</param>
    public readonly AppendedBatch this[int age] => _batches[(_newest + Capacity - age) % Capacity];

    public void Add(in AppendedBatch batch)
    {
        if (_count == Capacity)
        {
            // A cleaned log lacks batches, and a producer that was forgotten may have begun anywhere.
            var (leaving, next) = (this[Capacity - 1], this[Capacity - 2]);
            var isUnbroken = RecordBatchHeader.IncrementSequence(leaving.LastSequence, 1) == next.FirstSequence;
            EarlierSequences = isUnbroken ? (int)Math.Min(MaxEarlierSequences, EarlierSequences + 1L + leaving.OffsetDelta) : 0;
        }

        _newest = (byte)(IsEmpty ? 0 : (_newest + 1) % Capacity);
        _batches[_newest] = batch;
        _count = (byte)Math.Min(_count + 1, Capacity);
    }

    public void Clear() => (_count, EarlierSequences) = (0, 0);

    /// <summary>True if all sequences of a batch are among the <see cref="EarlierSequences"/>.</summary>
    public readonly bool HasEarlier(in RecordBatchHeader batch) =>
        _count == Capacity && (unchecked(this[Capacity - 1].FirstSequence - batch.BaseSequence) & int.MaxValue) is var back && back > batch.LastOffsetDelta && back <= EarlierSequences;

    public readonly bool TryFind(int firstSequence, int lastSequence, out AppendedBatch found)
    {
        for (var age = 0; age < _count; age++)
        {
            found = this[age];
            if (found.FirstSequence == firstSequence && found.LastSequence == lastSequence)
            {
                return true;
            }
        }

        found = default;
        return false;
    }

    [InlineArray(Capacity)]
    private struct Batches
    {
        private AppendedBatch _first;
    }
}
