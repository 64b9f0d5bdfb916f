using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using FlyMQ.Records;

namespace FlyMQ.Broker.Tracing;

/// <summary>
/// The newest sampled records of all partitions, by offset. A fetch finds the traces of its records here, because they go from their file to the socket unread.
/// Safe to call from any thread. A fetch of a partition without such records takes no lock.
/// </summary>
/// <param name="max">The bound on all of them. Past it, the partition of the oldest forgets its first one.</param>
internal sealed class SampledRecords(int max)
{
    // Held by whoever adds or forgets. Each list has its own lock, which is taken second.
    private readonly Lock _adding = new();
    private readonly ConcurrentDictionary<TopicIdPartition, List<SampledRecord>> _byPartition = new();
    private readonly Queue<TopicIdPartition> _byAge = new();

    /// <param name="partition">The partition that has taken a batch.</param>
    /// <param name="baseOffset">The offset of the batch.</param>
    /// <param name="records">With offsets that count from the batch's first record.</param>
    public void Add(TopicIdPartition partition, Offset baseOffset, List<SampledRecord> records)
    {
        lock (_adding)
        {
            foreach (var (delta, context) in records)
            {
                // Without the trace's state, which may be ten times as large as the rest.
                Add(partition, new SampledRecord(baseOffset + delta.Value, new ActivityContext(context.TraceId, context.SpanId, context.TraceFlags, isRemote: true)));
            }

            while (_byAge.Count > max)
            {
                ForgetFirstOf(_byAge.Dequeue());
            }
        }
    }

    /// <summary>Whether there is one from an offset up to another, which is left out. Allocates nothing.</summary>
    public bool HasAny(TopicIdPartition partition, Offset from, Offset upTo)
    {
        if (!_byPartition.TryGetValue(partition, out var list))
        {
            return false;
        }

        lock (list)
        {
            return IndexOf(list, from) < IndexOf(list, upTo);
        }
    }

    /// <summary>Links to the spans of the first of them, each span once; null when there is none.</summary>
    public List<ActivityLink>? LinksTo(TopicIdPartition partition, Offset from, Offset upTo, int maxLinks)
    {
        if (!_byPartition.TryGetValue(partition, out var list))
        {
            return null;
        }

        lock (list)
        {
            var first = IndexOf(list, from);
            var count = Math.Min(IndexOf(list, upTo) - first, maxLinks);
            return count <= 0 ? null : [.. list.GetRange(first, count).Select(r => r.Context).Distinct().Select(c => new ActivityLink(c))];
        }
    }

    private static int IndexOf(List<SampledRecord> list, Offset offset) => CollectionsMarshal.AsSpan(list).BinarySearch(new At(offset)) is var index && index >= 0 ? index : ~index;

    private void Add(TopicIdPartition partition, SampledRecord record)
    {
        var list = _byPartition.GetOrAdd(partition, static _ => []);
        lock (list)
        {
            // An idempotent producer may send a batch twice.
            var index = IndexOf(list, record.Offset);
            if (index == list.Count || list[index].Offset != record.Offset)
            {
                list.Insert(index, record);
                _byAge.Enqueue(partition);
            }
        }
    }

    private void ForgetFirstOf(TopicIdPartition partition)
    {
        var list = _byPartition[partition];
        lock (list)
        {
            list.RemoveAt(0);
            if (list.Count == 0)
            {
                _byPartition.TryRemove(partition, out _);
            }
            else if (list.Count < list.Capacity / 4)
            {
                list.TrimExcess();
            }
        }
    }

    private readonly struct At(Offset offset) : IComparable<SampledRecord>
    {
        public int CompareTo(SampledRecord? other) => offset.CompareTo(other!.Offset);
    }
}
