namespace FlyMQ.Tiering.Restoring;

/// <summary>
/// The bucket as <c>flymq restore</c> sees it: it can only be read, and a call without an answer is repeated. A restore
/// makes a call for each partition, and one slow answer must not end it.
/// </summary>
/// <param name="pauseAsync">Hears of a failure, and waits before the next attempt.</param>
internal sealed class PatientReads(IObjectStore store, Func<ObjectStoreException, Task> pauseAsync) : IObjectStore
{
    private const int Attempts = 4;

    public Task<int> GetAsync(string key, long position, Memory<byte> buffer, CancellationToken cancellation) =>
        RepeatAsync(() => store.GetAsync(key, position, buffer, cancellation));

    public Task<ObjectPage> ListAsync(string prefix, string? after, CancellationToken cancellation) =>
        RepeatAsync(() => store.ListAsync(prefix, after, cancellation));

    public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) => throw ReadOnly();

    public Task CopyAsync(string sourceKey, string key, CancellationToken cancellation) => throw ReadOnly();

    public Task DeleteAsync(string key, CancellationToken cancellation) => throw ReadOnly();

    public void Dispose() => store.Dispose();

    private static NotSupportedException ReadOnly() => new("A restore only reads its source.");

    private async Task<T> RepeatAsync<T>(Func<Task<T>> call)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await call().ConfigureAwait(false);
            }
            catch (ObjectStoreException e) when (e.Fault == ObjectFault.Unreachable && attempt < Attempts)
            {
                await pauseAsync(e).ConfigureAwait(false);
            }
        }
    }
}
