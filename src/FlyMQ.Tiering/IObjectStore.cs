namespace FlyMQ.Tiering;

/// <summary>
/// A bucket. Keys are whole, with the configured prefix. Any thread may call, and several calls may be under way. Each
/// call ends in bounded time, and fails only with an <see cref="ObjectStoreException"/> or by its cancellation.
/// </summary>
/// <remarks>
/// Callers write a key once, or again with the same bytes, so a store needs no conditional write. They also retry, with
/// pauses. A call that has failed or was cancelled may still take effect later.
/// </remarks>
public interface IObjectStore : IDisposable
{
    /// <summary>Whether the store keeps what is deleted. That is known after a write and a deletion.</summary>
    bool KeepsVersions => false;

    /// <summary>
    /// Stores an object whole or not at all, and has the store check its bytes. Reads and listings show it once the call
    /// has succeeded.
    /// </summary>
    /// <param name="content">May be reused after the call has ended.</param>
    Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation);

    /// <summary>Fills a buffer, which is not empty, with an object's bytes from a position on.</summary>
    /// <param name="buffer">A call that has failed may still write the object's bytes into it.</param>
    /// <returns>The bytes read. They are fewer only if the object ends there, and 0 at or beyond its end.</returns>
    Task<int> GetAsync(string key, long position, Memory<byte> buffer, CancellationToken cancellation);

    /// <summary>One page of the objects whose keys begin with a prefix, in the order of their keys' bytes.</summary>
    /// <param name="after">Only greater keys are listed; null for all.</param>
    Task<ObjectPage> ListAsync(string prefix, string? after, CancellationToken cancellation);

    /// <summary>Copies an object within the store, without downloading it.</summary>
    Task CopyAsync(string sourceKey, string key, CancellationToken cancellation);

    /// <summary>Deletes an object. One that does not exist is no failure.</summary>
    Task DeleteAsync(string key, CancellationToken cancellation);
}

/// <param name="WrittenAt">By the store's clock.</param>
public readonly record struct StoredObject(string Key, long Bytes, DateTimeOffset WrittenAt);

/// <param name="HasMore">Further keys may follow the last of this page, which is then not empty.</param>
public sealed record ObjectPage(IReadOnlyList<StoredObject> Objects, bool HasMore);
