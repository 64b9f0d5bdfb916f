using FlyMQ.Base.Files;
using FlyMQ.Hosting.Buckets;
using FlyMQ.Hosting.Options;
using FlyMQ.Quorum.Raft.Log;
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

        var hasUrl = EntryOf(TieringKeys.Url).Text.Length > 0;
        if (problem is not null)
        {
            return Failing(problem);
        }

        try
        {
            return
                StoredImage.ReadOrNull(OsFiles.Instance, config.Options!.Metadata.Folder) is { } image
                && await OwnObjects.ProblemOfAsync(store, bucket.Address, image) is { } elsewhere
                ? Naming(hasUrl ? TieringKeys.Url : BucketKeys.Prefix, elsewhere)
                : config;
        }
        catch (ObjectStoreException error)
        {
            return Failing(error);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            var warning =
                $"It was not checked whether the bucket has the objects of the data folder's cluster: {error.Message}";
            return config with { Warnings = [.. config.Warnings, warning] };
        }

        OptionEntry EntryOf(OptionKey key) => config.Entries.First(each => each.Key == key);

        EffectiveConfig Failing(ObjectStoreException error) =>
            Naming(KeyOrNull(bucket, error.Cause) ?? (hasUrl ? TieringKeys.Url : BucketKeys.Bucket), error.Message);

        EffectiveConfig Naming(OptionKey key, string what) =>
            config with
            {
                Problems = [new(key.Name, EntryOf(key).Shown, EntryOf(key).Source, what)],
            };
    }

    /// <summary>Null for the key that names the bucket.</summary>
    private static OptionKey? KeyOrNull(BucketOptions bucket, StoreCause cause) =>
        bucket.Kind switch
        {
            StoreKind.S3 => KeyOfS3OrNull(bucket, cause),
            StoreKind.Azure => KeyOfAzureOrNull(bucket, cause),
            _ => null,
        };

    private static OptionKey? KeyOfAzureOrNull(BucketOptions bucket, StoreCause cause) =>
        cause switch
        {
            StoreCause.Address or StoreCause.Handshake or StoreCause.Store => bucket.Endpoint is null
                ? AzureKeys.Account
                : AzureKeys.Endpoint,
            StoreCause.Certificate => AzureKeys.CertificateFile,
            StoreCause.Key or StoreCause.Right => bucket.SasToken is null ? AzureKeys.AccountKey : AzureKeys.SasToken,
            _ => null,
        };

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
