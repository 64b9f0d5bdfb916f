using System.Buffers;
using System.IO.Compression;
using System.IO.Pipelines;

namespace FlyMQ.Observability.Prometheus;

/// <summary>
/// A whole page, compressed, as scrapers get it. It is complete before the first byte is sent, so a client that reads slowly keeps a few bytes of text and not the groups and
/// topics that the page was made from.
/// </summary>
internal sealed class WrittenPage
{
    // Blocks of this size are not on the large object heap.
    private const int BlockBytes = 64 * 1024;

    private readonly ReadOnlySequence<byte> _compressed;

    private WrittenPage(ReadOnlySequence<byte> compressed) => _compressed = compressed;

    public long CompressedBytes => _compressed.Length;

    /// <param name="format">The form of the page.</param>
    /// <param name="write">Writes the page.</param>
    /// <param name="cancellation">Abandons it.</param>
    public static async Task<WrittenPage> WriteAsync(ExpositionFormat format, Func<ExpositionWriter, CancellationToken, Task> write, CancellationToken cancellation)
    {
        // Nobody reads before the end, so the writer must not wait for a reader.
        var blocks = new Pipe(new PipeOptions(pauseWriterThreshold: 0, minimumSegmentSize: BlockBytes, useSynchronizationContext: false));
        var text = PipeWriter.Create(new GZipStream(blocks.Writer.AsStream(), CompressionLevel.Fastest));
        try
        {
            await write(new ExpositionWriter(text, format), cancellation).ConfigureAwait(false);
            await text.CompleteAsync().ConfigureAwait(false);
        }
        catch (Exception error)
        {
            await text.CompleteAsync(error).ConfigureAwait(false);
            throw;
        }

        // The blocks are not given back to the pool, because several clients may still read them. The collector takes them after the last one.
        return new WrittenPage((await blocks.Reader.ReadAsync(cancellation).ConfigureAwait(false)).Buffer);
    }

    /// <summary>Sends the page as it is kept. The client decompresses it.</summary>
    public async Task SendCompressedAsync(Stream client, CancellationToken cancellation)
    {
        foreach (var block in _compressed)
        {
            await client.WriteAsync(block, cancellation).ConfigureAwait(false);
        }
    }

    /// <summary>Sends the page as text.</summary>
    public async Task SendTextAsync(Stream client, CancellationToken cancellation)
    {
        var text = new GZipStream(PipeReader.Create(_compressed).AsStream(), CompressionMode.Decompress);
        await using (text.ConfigureAwait(false))
        {
            await text.CopyToAsync(client, cancellation).ConfigureAwait(false);
        }
    }
}
