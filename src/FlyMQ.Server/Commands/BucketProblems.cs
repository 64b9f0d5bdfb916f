using FlyMQ.Hosting.Buckets;
using FlyMQ.Hosting.Options;
using FlyMQ.Tiering;

namespace FlyMQ.Server.Commands;

/// <summary>Tries the bucket for <c>flymq config check</c>, and names the key that is wrong.</summary>
internal static class BucketProblems
{
    /// <param name="config">A configuration without problems.</param>
    /// <returns>It with the bucket's problem and warnings.</returns>
    public static async Task<EffectiveConfig> AddToAsync(EffectiveConfig config)
    {
        var bucket = config.Options!.Bucket;
        if (bucket.Name is null)
        {
            return config;
        }

        using var store = Stores.Open(config.Options, TimeProvider.System);
        var problem = await BucketCheck.ProblemOfAsync(store, bucket.Prefix, TimeProvider.System, default);
        if (store.KeepsVersions)
        {
            var warning =
                $"The bucket {bucket.Name} has versioning, so deleted records stay in it and cost money. "
                + "Switch that off, or let a lifecycle rule delete the versions that are no longer current.";
            config = config with { Warnings = [.. config.Warnings, warning] };
        }

        if (problem is null)
        {
            return config;
        }

        var hasUrl = EntryOf(TieringKeys.Url).Text.Length > 0;
        var entry = EntryOf(KeyOrNull(bucket, problem.Cause) ?? (hasUrl ? TieringKeys.Url : BucketKeys.Bucket));
        return config with { Problems = [new(entry.Key.Name, entry.Shown, entry.Source, problem.Message)] };

        OptionEntry EntryOf(OptionKey key) => config.Entries.First(each => each.Key == key);
    }

    /// <summary>Null for the key that names the bucket.</summary>
    private static OptionKey? KeyOrNull(BucketOptions bucket, StoreCause cause) =>
        bucket.Kind == StoreKind.S3 ? KeyOfS3OrNull(bucket, cause) : null;

    private static OptionKey? KeyOfS3OrNull(BucketOptions bucket, StoreCause cause) =>
        cause switch
        {
            StoreCause.Address or StoreCause.Handshake or StoreCause.Store when bucket.Endpoint is not null =>
                BucketKeys.Endpoint,
            StoreCause.Address or StoreCause.Region => BucketKeys.Region,
            StoreCause.Certificate => BucketKeys.CertificateFile,
            StoreCause.Key or StoreCause.Secret or StoreCause.Right when bucket.UsesPlatformCredentials =>
                BucketKeys.PlatformCredentials,
            StoreCause.Key or StoreCause.Right => BucketKeys.AccessKeyId,
            StoreCause.Secret => BucketKeys.SecretAccessKey,
            _ => null,
        };
}
