using System.Threading.Channels;
using FlyMQ.Base.Files;
using FlyMQ.Base.Platforms;
using FlyMQ.Base.Threads;
using FlyMQ.Tiering;

namespace FlyMQ.Hosting.Buckets;

/// <summary>
/// A bucket in a folder, which several nodes may share through NFS. A dead mount holds a thread for as long as it likes.
/// So each call has a thread of its own, their number is limited, and a caller stops waiting at its time limit.
/// </summary>
public sealed class FolderStore : IObjectStore
{
    public const int MaxThreads = 32;

    private readonly Channel<bool> _threads = Channel.CreateBounded<bool>(MaxThreads);
    private readonly BucketFolder _folder;
    private readonly FolderObjects _objects;
    private readonly StoreCalls _calls;

    /// <param name="dataDir">The node's data folder, which the bucket must lie apart from.</param>
    public FolderStore(BucketAddress bucket, string dataDir, IFiles files, TimeProvider time)
    {
        _folder = new BucketFolder(bucket.Name, dataDir, time);
        _objects = new FolderObjects(_folder, files);
        _calls = new StoreCalls(bucket, time, CauseOf, Explain);
    }

    /// <summary>Each page reads all names of the folders that it touches, so pages are larger than those of S3.</summary>
    public int PageSize { get; init; } = 10_000;

    public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancellation) =>
        ChangeAsync("Writing", key, content.Length, ending => _objects.Put(key, content, ending), cancellation);

    public Task<int> GetAsync(string key, long position, Memory<byte> buffer, CancellationToken cancellation) =>
        CallAsync("Reading", key, buffer.Length, _ => _objects.Get(key, position, buffer.Span), cancellation);

    public Task<ObjectPage> ListAsync(string prefix, string? after, CancellationToken cancellation) =>
        CallAsync(
            "Listing",
            prefix,
            bytes: 0,
            ending => new FolderListing(_folder, PageSize, ending).PageOf(prefix, after),
            cancellation
        );

    public Task CopyAsync(string sourceKey, string key, CancellationToken cancellation) =>
        ChangeAsync(
            "Copying",
            sourceKey,
            StoreCalls.LargestCopyBytes,
            ending => _objects.Copy(sourceKey, key, ending),
            cancellation
        );

    public Task DeleteAsync(string key, CancellationToken cancellation) =>
        ChangeAsync("Deleting", key, bytes: 0, _ => _objects.Delete(key), cancellation);

    public void Dispose() { }

    private static StoreCause CauseOf(Exception error) =>
        error switch
        {
            ObjectStoreException known => known.Cause,
            _ when SystemErrors.IsDenied(error) => StoreCause.Right,
            { InnerException: { } inner } => CauseOf(inner),
            _ => StoreCause.Store,
        };

    private static string Explain(StoreCause cause, Exception error) =>
        error switch
        {
            ObjectStoreException => error.Message,
            _ when cause == StoreCause.Right => $"the broker's user lacks the right ({error.Message})",
            _ => $"the file system has failed ({error.Message})",
        };

    private Task<bool> ChangeAsync(
        string verb,
        string key,
        int bytes,
        Action<CancellationToken> change,
        CancellationToken cancellation
    ) =>
        CallAsync(
            verb,
            key,
            bytes,
            ending =>
            {
                change(ending);
                _folder.RemoveLeftovers();
                return true;
            },
            cancellation
        );

    private Task<T> CallAsync<T>(
        string verb,
        string key,
        int bytes,
        Func<CancellationToken, T> work,
        CancellationToken cancellation
    ) => _calls.RunAsync(verb, key, bytes, ending => OnOwnThreadAsync(work, ending), cancellation);

    private async Task<T> OnOwnThreadAsync<T>(Func<CancellationToken, T> work, CancellationToken ending)
    {
        await _threads.Writer.WriteAsync(true, ending).ConfigureAwait(false);
        var result = default(T)!;
        await OwnThread.Start(Run, TaskScheduler.Default).WaitAsync(ending).ConfigureAwait(false);
        return result;

        void Run()
        {
            try
            {
                result = _folder.WhileMounted(() => work(ending));
            }
            finally
            {
                _threads.Reader.TryRead(out _);
            }
        }
    }
}
