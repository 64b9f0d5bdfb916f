using System.Collections.Concurrent;
using FlyMQ.Tiering;

namespace FlyMQ.TestKit.Stores;

/// <summary>A bucket in memory, which a test can take away or hold up.</summary>
internal sealed class MemoryStore : IObjectStore
{
    private readonly ConcurrentDictionary<string, DateTimeOffset> _writtenAt = new(StringComparer.Ordinal);
    private volatile TaskCompletionSource? _held;
    private volatile bool _isAway;

    public ConcurrentDictionary<string, byte[]> Objects { get; } = new(StringComparer.Ordinal);

    public bool IsAway
    {
        get => _isAway;
        set => _isAway = value;
    }

    /// <summary>Downloads of records wait until <see cref="ReleaseData"/>.</summary>
    public void HoldData() => _held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    public void ReleaseData() => _held?.TrySetResult();

    public async Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation)
    {
        await ReachAsync();
        _writtenAt[key] = DateTimeOffset.UtcNow;
        Objects[key] = content.ToArray();
    }

    public async Task<int> GetAsync(string key, long position, Memory<byte> buffer, CancellationToken cancellation)
    {
        await ReachAsync();
        await (
            key.EndsWith(".data", StringComparison.Ordinal) ? _held?.Task ?? Task.CompletedTask : Task.CompletedTask
        ).WaitAsync(cancellation);
        var bytes = Find(key);
        var rest = bytes.AsMemory((int)Math.Min(position, bytes.Length));
        var count = Math.Min(rest.Length, buffer.Length);
        rest[..count].CopyTo(buffer);
        return count;
    }

    public async Task<ObjectPage> ListAsync(string prefix, string? after, CancellationToken cancellation)
    {
        await ReachAsync();
        var found = Objects
            .ToArray()
            .Where(each =>
                each.Key.StartsWith(prefix, StringComparison.Ordinal) && string.CompareOrdinal(each.Key, after) > 0
            )
            .OrderBy(each => each.Key, StringComparer.Ordinal);
        return new ObjectPage(
            [
                .. found.Select(each => new StoredObject(
                    each.Key,
                    each.Value.Length,
                    _writtenAt.GetValueOrDefault(each.Key)
                )),
            ],
            HasMore: false
        );
    }

    public async Task CopyAsync(string sourceKey, string key, CancellationToken cancellation) =>
        await PutAsync(key, Find(sourceKey), cancellation);

    public async Task DeleteAsync(string key, CancellationToken cancellation)
    {
        await ReachAsync();
        Objects.TryRemove(key, out _);
    }

    public void Dispose() { }

    private byte[] Find(string key) =>
        Objects.GetValueOrDefault(key) ?? throw new ObjectStoreException(ObjectFault.Missing, $"{key} is missing.");

    private async Task ReachAsync()
    {
        await Task.Yield();
        if (_isAway)
        {
            throw new ObjectStoreException(ObjectFault.Unreachable, "The bucket is away.");
        }
    }
}
