using FlyMQ.Base.Threads;
using FlyMQ.Broker.Limits;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Schemas;

namespace FlyMQ.Registry.Store;

/// <summary>
/// Runs the parsing and comparing for the registry's routes, one job at a time and outside the thread pool. No parsed schema outlasts
/// its job. Each connection has at most one job waiting. Safe to call from any thread.
/// </summary>
public sealed class SchemaWork(MemoryGuard guard)
{
    /// <summary>Two schemas that each use up their budget, and their comparison.</summary>
    private const long MostBytes = 160L << 20;

    /// <summary>A short name stands for a long one, so a parsed schema may be far larger than its text.</summary>
    private const int BytesPerTextByte = 512;

    private readonly SemaphoreSlim _turn = new(1);

    /// <summary>The bytes of the texts that parsing a stored schema reads.</summary>
    public static long TextBytesOf(SchemaImage image, StoredSchema schema) =>
        schema.TextBytes + StoredTexts.Closure(image, schema.References).Sum(reference => (long)reference.TextBytes);

    /// <summary>The memory that a job may take which has parsed so many bytes at once.</summary>
    public static long BytesFor(long textBytes) => Math.Min(MostBytes, textBytes * BytesPerTextByte);

    /// <summary>Cancellation abandons only a job that has not begun.</summary>
    /// <param name="textBytes">The texts that the job has parsed at once, at most.</param>
    /// <exception cref="NoMemoryException">The node has no memory for it now.</exception>
    public async Task<T> RunAsync<T>(long textBytes, Func<T> job, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            cancellation.ThrowIfCancellationRequested();
            using var claim = await guard.ClaimSoonAsync(BytesFor(textBytes), cancellation).ConfigureAwait(false);
            T result = default!;
            await OwnThread
                .Start(() => result = job(), TaskScheduler.Default, TaskCreationOptions.RunContinuationsAsynchronously)
                .ConfigureAwait(false);
            return result;
        }
        finally
        {
            _turn.Release();
        }
    }

    public static ParsedSchema Parse(SchemaImage image, StoredSchema schema) =>
        ParsedSchema.Parse(StoredTexts.SourceOf(image, schema));
}
