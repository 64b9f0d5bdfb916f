using System.Collections.Concurrent;
using FlyMQ.TestKit.Stores;
using FlyMQ.Tiering;

namespace FlyMQ.Server.Tests.Buckets;

/// <summary>A bucket in memory with short listings. It notes its changes, and refuses the calls that a test chooses.</summary>
internal sealed class WatchedStore : IObjectStore
{
    private const int PageKeys = 7;

    private readonly MemoryStore _store = new();
    private volatile Func<string, string, bool> _refuses = static (_, _) => false;

    public ConcurrentDictionary<string, byte[]> Objects => _store.Objects;

    /// <summary>PUT, COPY and DELETE, with the key that they change.</summary>
    public ConcurrentQueue<(string Verb, string Key)> Changes { get; } = new();

    /// <summary>A change of a key waits for this task.</summary>
    public Func<string, Task> Delay { get; set; } = static _ => Task.CompletedTask;

    /// <summary>Takes the verb and the key of a change.</summary>
    public void Refuse(Func<string, string, bool> refuses) => _refuses = refuses;

    public void Mend() => Refuse(static (_, _) => false);

    public string[] KeysWith(string part) =>
        [.. Objects.Keys.Where(key => key.Contains(part, StringComparison.Ordinal)).Order(StringComparer.Ordinal)];

    public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        ChangeAsync("PUT", key, () => _store.PutAsync(key, content, cancellation));

    public Task CopyAsync(string sourceKey, string key, CancellationToken cancellation) =>
        ChangeAsync("COPY", key, () => _store.CopyAsync(sourceKey, key, cancellation));

    public Task DeleteAsync(string key, CancellationToken cancellation) =>
        ChangeAsync("DELETE", key, () => _store.DeleteAsync(key, cancellation));

    public Task<int> GetAsync(string key, long position, Memory<byte> buffer, CancellationToken cancellation) =>
        _store.GetAsync(key, position, buffer, cancellation);

    public async Task<ObjectPage> ListAsync(string prefix, string? after, CancellationToken cancellation)
    {
        var all = (await _store.ListAsync(prefix, after, cancellation)).Objects;
        return new ObjectPage([.. all.Take(PageKeys)], HasMore: all.Count > PageKeys);
    }

    public void Dispose() { }

    private async Task ChangeAsync(string verb, string key, Func<Task> change)
    {
        if (_refuses(verb, key))
        {
            throw new ObjectStoreException(ObjectFault.Unreachable, $"{verb} {key} has no answer.");
        }

        await Delay(key);
        await change();
        Changes.Enqueue((verb, key));
    }
}
