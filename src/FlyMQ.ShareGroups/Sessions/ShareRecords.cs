using System.Buffers;
using FlyMQ.Records;

namespace FlyMQ.ShareGroups.Sessions;

/// <summary>The batches of one partition in a share fetch's answer.</summary>
/// <param name="charge">Counts their memory until they are sent.</param>
internal sealed class ShareRecords(PooledBuffer batches, IDisposable charge) : IRecordsSource
{
    public int Length { get; } = batches.Length;

    public void CopyTo(IBufferWriter<byte> destination, int position, int count) =>
        destination.Write(batches.WrittenSpan.Slice(position, count));

    // The copy is none of the memory that producers write to.
    public void ReleaseMemory() { }

    public void Dispose()
    {
        batches.Dispose();
        charge.Dispose();
    }
}
