using System.Security.Cryptography;

namespace FlyMQ.Tiering.S3;

/// <summary>Does everything once that tiered storage does, with two small objects of its own.</summary>
internal static class BucketCheck
{
    /// <summary>AWS refuses requests at 15 minutes, and the ages of objects decide when they may go.</summary>
    private static readonly TimeSpan MaxSkew = TimeSpan.FromMinutes(5);

    /// <returns>Null if all is well.</returns>
    public static async Task<(S3Cause Cause, string Text)?> ProblemOfAsync(
        IObjectStore store,
        string prefix,
        TimeProvider time,
        CancellationToken cancellation
    )
    {
        var key = $"{prefix}/checks/{RandomNumberGenerator.GetHexString(16, lowercase: true)}".TrimStart('/');
        var (copy, content) = ($"{key}.copy", RandomNumberGenerator.GetBytes(64));
        try
        {
            await store.PutAsync(key, content, cancellation).ConfigureAwait(false);
            var problem = await ProblemOfUseAsync().ConfigureAwait(false);
            await store.DeleteAsync(key, cancellation).ConfigureAwait(false);
            await store.DeleteAsync(copy, cancellation).ConfigureAwait(false);
            return problem;
        }
        catch (ObjectStoreException error)
        {
            return ProblemOf(error);
        }

        async Task<(S3Cause, string)?> ProblemOfUseAsync()
        {
            try
            {
                await store.CopyAsync(key, copy, cancellation).ConfigureAwait(false);
                var read = new byte[content.Length];
                var count = await store.GetAsync(copy, position: 1, read, cancellation).ConfigureAwait(false);
                var listed = (await store.ListAsync(key, after: null, cancellation).ConfigureAwait(false)).Objects;
                if (!read.AsSpan(0, count).SequenceEqual(content.AsSpan(1)))
                {
                    return (S3Cause.Store, $"{copy} does not have the bytes that were written");
                }

                if (!listed.Select(found => found.Key).SequenceEqual([key, copy]))
                {
                    return (S3Cause.Store, $"a listing does not show {key} and its copy as soon as they are written");
                }

                var skew = (listed[0].WrittenAt - time.GetUtcNow()).Duration();
                return skew > MaxSkew
                    ? (
                        S3Cause.Clock,
                        $"the clocks of this machine and of the store differ by {skew.TotalMinutes:0} minutes"
                    )
                    : null;
            }
            catch (ObjectStoreException error)
            {
                return ProblemOf(error);
            }
        }
    }

    private static (S3Cause, string) ProblemOf(ObjectStoreException error) =>
        (S3Failures.CauseOf(error), error.Message);
}
