using FlyMQ.Hosting.Options;
using FlyMQ.Tiering.S3;

namespace FlyMQ.Server.Commands;

/// <summary>Tries the bucket for <c>flymq config check</c>, and names the key that is wrong.</summary>
internal static class BucketProblems
{
    /// <param name="config">A configuration without problems.</param>
    public static async Task<List<ConfigProblem>> OfAsync(EffectiveConfig config)
    {
        var bucket = config.Options!.Bucket;
        if (bucket.Name is null)
        {
            return [];
        }

        using var store = new S3Store(bucket, TimeProvider.System);
        var problem = await BucketCheck.ProblemOfAsync(
            store,
            bucket.Prefix,
            TimeProvider.System,
            CancellationToken.None
        );
        if (problem is not var (cause, text))
        {
            return [];
        }

        OptionKey key = cause switch
        {
            S3Cause.Address or S3Cause.Handshake or S3Cause.Store when bucket.Endpoint is not null =>
                BucketKeys.Endpoint,
            S3Cause.Address or S3Cause.Region => BucketKeys.Region,
            S3Cause.Certificate => BucketKeys.CertificateFile,
            S3Cause.Key or S3Cause.Secret or S3Cause.Right when bucket.UsesPlatformCredentials =>
                BucketKeys.PlatformCredentials,
            S3Cause.Key or S3Cause.Right => BucketKeys.AccessKeyId,
            S3Cause.Secret => BucketKeys.SecretAccessKey,
            _ => BucketKeys.Bucket,
        };
        var entry = config.Entries.First(entry => entry.Key == key);
        return [new ConfigProblem(key.Name, entry.Shown, entry.Source, text)];
    }
}
