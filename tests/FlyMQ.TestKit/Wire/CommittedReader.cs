using System.Text;
using FlyMQ.Records;

namespace FlyMQ.TestKit.Wire;

/// <summary>Drops aborted records and markers from a fetch, as a <c>read_committed</c> consumer does.</summary>
internal static class CommittedReader
{
    public static List<string> Values(byte[] batches, IEnumerable<(long ProducerId, long FirstOffset)> aborted)
    {
        var ahead = new Queue<(long ProducerId, long FirstOffset)>(aborted.OrderBy(one => one.FirstOffset));
        HashSet<long> dropped = [];
        List<string> values = [];
        foreach (var batch in new RecordBatchReader(batches))
        {
            Assert.True(RecordBatchHeader.TryRead(batch.Span, out var header));
            while (ahead.TryPeek(out var next) && next.FirstOffset <= header.LastOffset.Value)
            {
                dropped.Add(ahead.Dequeue().ProducerId);
            }

            if (header.IsControl)
            {
                Assert.True(ControlRecord.TryReadMarker(batch, header, out var commits, out _));
                dropped.RemoveWhere(producer => !commits && producer == header.ProducerId);
            }
            else if (!(header.IsTransactional && dropped.Contains(header.ProducerId)))
            {
                using var opened = OpenedBatch.Open(batch, header, 1 << 20);
                foreach (var record in opened.Records)
                {
                    values.Add(Encoding.UTF8.GetString(record.Value));
                }
            }
        }

        return values;
    }
}
