using System.Buffers;
using System.Runtime.InteropServices;

namespace FlyMQ.Records;

/// <summary>
/// Record batches on their way to a client. The length is known when a response's size is computed; the bytes are copied when there is room for them in the client's
/// socket, in pieces and in order. Dispose gives back what the source holds (a tail chunk, a segment's handle). Used by one thread at a time.
/// </summary>
public interface IRecordsSource : IDisposable
{
    int Length { get; }

    /// <summary>The number of batches that the source holds in memory. Tracking a batch costs about as much memory as a small batch itself.</summary>
    int HeldBatches => 0;

    /// <summary>Copies all of the bytes.</summary>
    /// <exception cref="IOException">The bytes could not be read.</exception>
    void CopyTo(IBufferWriter<byte> destination) => CopyTo(destination, 0, Length);

    /// <summary>Copies the bytes from <paramref name="position"/> on. Each piece begins where the one before it ended.</summary>
    /// <exception cref="IOException">The bytes could not be read; the response's connection ends, nothing else does.</exception>
    void CopyTo(IBufferWriter<byte> destination, int position, int count);

    /// <summary>Whether the next bytes can be sent straight from a file.</summary>
    bool IsInFile => false;

    /// <summary>Sends the bytes from <paramref name="position"/> on to a socket, without a copy. They count as copied then.</summary>
    /// <returns>The number of bytes sent: fewer when the socket has no room for more, the file ends, or the next bytes have to be copied. None if the bytes are not <see cref="IsInFile"/>.</returns>
    int SendTo(SafeHandle socket, int position, int count) => 0;

    /// <summary>
    /// Gives back the memory that the source holds, because its client is not ready for the bytes. The next copy finds them again, in memory or in a file. A client that does not read
    /// must not hold the memory that producers write to.
    /// </summary>
    void ReleaseMemory();
}
