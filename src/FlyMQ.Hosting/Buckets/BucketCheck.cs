using System.Security.Cryptography;
using FlyMQ.Tiering;

namespace FlyMQ.Hosting.Buckets;

/// <summary>Does everything once that tiered storage does, with two small objects of its own.</summary>
public static class BucketCheck
{
    /// <summary>AWS refuses requests at 15 minutes, and the ages of objects decide when they may go.</summary>
    private static readonly TimeSpan MaxSkew = TimeSpan.FromMinutes(5);

    /// <returns>Null if all is well.</returns>
    public static async Task<ObjectStoreException?> ProblemOfAsync(
        IObjectStore store,
        string prefix,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        var folder = $"{prefix}/checks/{RandomNumberGenerator.GetHexString(16, lowercase: true)}".TrimStart('/');
        var (key, copy, content) = ($"{folder}/object", $"{folder}/object.copy", RandomNumberGenerator.GetBytes(64));
        if (await FailureOfAsync(() => store.PutAsync(key, content, cancellation)) is { } unwritten)
        {
            return unwritten;
        }

        var ofUse = await FailureOfAsync(UseAsync);
        var ofDeletion = await FailureOfAsync(async () =>
        {
            await store.DeleteAsync(key, cancellation);
            await store.DeleteAsync(copy, cancellation);
        });
        return ofUse ?? ofDeletion ?? await ProblemOfMissingKeyAsync(store, $"{folder}/missing", cancellation);

        async Task UseAsync()
        {
            await store.CopyAsync(key, copy, cancellation);
            var read = new byte[content.Length];
            var count = await store.GetAsync(copy, position: 1, read, cancellation);
            if (!read.AsSpan(0, count).SequenceEqual(content.AsSpan(1)))
            {
                throw new ObjectStoreException(StoreCause.Store, $"{copy} does not have the bytes that were written");
            }

            var listed = (await store.ListAsync(folder, after: null, cancellation)).Objects;
            if (!listed.Select(found => found.Key).SequenceEqual([key, copy]))
            {
                throw new ObjectStoreException(
                    StoreCause.Store,
                    $"a listing does not show just {key} and its copy as soon as they are written"
                );
            }

            if ((listed[0].WrittenAt - time.GetUtcNow()).Duration() is var skew && skew > MaxSkew)
            {
                throw new ObjectStoreException(
                    StoreCause.Clock,
                    $"the clocks of this machine and of the store differ by {skew.TotalMinutes:0} minutes"
                );
            }
        }
    }

    private static async Task<ObjectStoreException?> ProblemOfMissingKeyAsync(
        IObjectStore store,
        string key,
        CancellationToken cancellation
    ) =>
        await FailureOfAsync(() => store.GetAsync(key, position: 0, new byte[1], cancellation)) switch
        {
            { Fault: ObjectFault.Missing } => null,
            { Cause: StoreCause.Right } refused => new(
                StoreCause.Right,
                "the store answers 403 for a key that does not exist, so a restore cannot tell a missing object from a "
                    + $"forbidden one. At AWS, allow s3:ListBucket on the whole bucket, without a condition. {refused.Message}"
            ),
            null => new(StoreCause.Store, $"the store answers with bytes for {key}, which does not exist"),
            var other => other,
        };

    private static async Task<ObjectStoreException?> FailureOfAsync(Func<Task> call)
    {
        try
        {
            await call();
            return null;
        }
        catch (ObjectStoreException error)
        {
            return error;
        }
    }
}
