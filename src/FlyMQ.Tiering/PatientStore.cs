namespace FlyMQ.Tiering;

/// <summary>Repeats a call without an answer. Work of many calls would otherwise never end on a flaky store.</summary>
/// <param name="pauseAsync">Hears of a failure and of the attempt's number from 1, and waits before the next.</param>
public sealed class PatientStore(IObjectStore store, int attempts, Func<ObjectStoreException, int, Task> pauseAsync)
    : IObjectStore
{
    public Task<int> GetAsync(string key, long position, Memory<byte> buffer, CancellationToken cancellation) =>
        RepeatAsync(() => store.GetAsync(key, position, buffer, cancellation));

    public Task<ObjectPage> ListAsync(string prefix, string? after, CancellationToken cancellation) =>
        RepeatAsync(() => store.ListAsync(prefix, after, cancellation));

    public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        ChangeAsync(() => store.PutAsync(key, content, cancellation));

    public Task CopyAsync(string sourceKey, string key, CancellationToken cancellation) =>
        ChangeAsync(() => store.CopyAsync(sourceKey, key, cancellation));

    public Task DeleteAsync(string key, CancellationToken cancellation) =>
        ChangeAsync(() => store.DeleteAsync(key, cancellation));

    public void Dispose() => store.Dispose();

    private Task ChangeAsync(Func<Task> change) =>
        RepeatAsync(async () =>
        {
            await change().ConfigureAwait(false);
            return true;
        });

    private async Task<T> RepeatAsync<T>(Func<Task<T>> call)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await call().ConfigureAwait(false);
            }
            catch (ObjectStoreException e) when (e.Fault == ObjectFault.Unreachable && attempt < attempts)
            {
                await pauseAsync(e, attempt).ConfigureAwait(false);
            }
        }
    }
}
