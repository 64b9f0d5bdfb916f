using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Admin.Browsing;

/// <summary>The batches of a fetch that a reader may see: no markers, and none of aborted transactions.</summary>
/// <param name="Reached">The offset after all whole batches; null if there is none.</param>
/// <param name="AbortedBytes">The size of the aborted batches.</param>
internal sealed record FetchedBatches(
    List<(ReadOnlyMemory<byte> Bytes, RecordBatchHeader Header)> Visible,
    long? Reached,
    long AbortedBytes
)
{
    public static ReadOnlyMemory<byte> BytesOf(FetchResponse.PartitionData data) =>
        (data.Records as SequenceRecordsSource)?.Records.First ?? default;

    /// <param name="limit">Batches from this offset on are left out.</param>
    public static FetchedBatches Of(FetchResponse.PartitionData data, long limit = long.MaxValue)
    {
        var aborted = new AbortedBatches(data);
        List<(ReadOnlyMemory<byte>, RecordBatchHeader)> visible = [];
        var (reached, abortedBytes) = ((long?)null, 0L);
        for (var reader = new RecordBatchReader(BytesOf(data)); !(reached >= limit) && reader.MoveNext(); )
        {
            var header = reader.Header;
            reached = header.NextOffset.Value;
            if (aborted.IsAborted(reader.Current, header))
            {
                abortedBytes += header.SizeInBytes;
            }
            else if (!header.IsControl)
            {
                visible.Add((reader.Current, header));
            }
        }

        return new FetchedBatches(visible, reached, abortedBytes);
    }
}
