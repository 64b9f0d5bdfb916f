using FlyMQ.Base.Files;
using FlyMQ.Hosting.Buckets;
using FlyMQ.Hosting.Options;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Azure;
using FlyMQ.Tiering.S3;

namespace FlyMQ.Server.Commands;

/// <summary>Makes the store that a node's settings name. None touches its bucket before its first call.</summary>
internal static class Stores
{
    /// <param name="options">They name a bucket.</param>
    public static IObjectStore Open(BrokerOptions options, TimeProvider time) =>
        options.Bucket.Kind switch
        {
            StoreKind.Folder => new FolderStore(options.Bucket.Address, options.DataDir, OsFiles.Instance, time),
            StoreKind.Azure => new AzureStore(options.Bucket, time),
            _ => new S3Store(options.Bucket, time),
        };
}
