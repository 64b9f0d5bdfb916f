using System.Collections.Immutable;
using System.Security.Cryptography;
using FlyMQ.Base.Files;
using FlyMQ.Hosting.Options;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Raft;
using FlyMQ.Storage;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Holding;
using FlyMQ.Tiering.Restoring;

namespace FlyMQ.Hosting.Running;

/// <summary>
/// Fills one empty data folder from a catalog of another cluster. It gives the cluster a new id, so the source's objects
/// are only ever read. Partitions read their records where they are.
/// </summary>
public sealed class ClusterRestore
{
    /// <summary>Lies in the data folder until the restore is whole. No broker starts meanwhile.</summary>
    public const string UnfinishedFile = "restore-unfinished";

    private readonly BrokerOptions _options;
    private readonly RaftOptions _quorum;
    private readonly IFiles _files;

    private ClusterRestore(BrokerOptions options, RaftOptions quorum, IFiles files) =>
        (_options, _quorum, _files) = (options, quorum, files);

    public required RestoreSource Source { get; init; }

    /// <summary>The catalog that is restored.</summary>
    public required LoadedCatalog Chosen { get; init; }

    public required RestorePlan Plan { private get; init; }

    /// <summary>Gets the objects of the partitions that end at a savepoint.</summary>
    public required IObjectStore Store { private get; init; }

    /// <summary>The new cluster's first image, without its id and users.</summary>
    public required ClusterImage Preview { get; init; }

    /// <summary>By topic, for the tiered ones.</summary>
    public required ILookup<string, RestorePoint> Points { get; init; }

    public required RestoredGroups Groups { get; init; }

    /// <summary>Null if the catalog has none, or the settings have no secret for them.</summary>
    public required ImmutableArray<UserImage>? Users { get; init; }

    public ImmutableArray<int> Nodes => _quorum.VoterIds;

    /// <summary>Reads all that is needed from the bucket, and changes nothing.</summary>
    /// <exception cref="IOException">The message says why the cluster cannot be restored.</exception>
    public static async Task<ClusterRestore> PlanAsync(
        BrokerOptions options,
        IObjectStore store,
        string address,
        RestoreWish wish,
        IFiles files,
        CancellationToken cancellation
    )
    {
        var voters = options.Cluster.IsCluster ? options.Cluster.Nodes : [];
        var quorum = options.Metadata with
        {
            Files = files,
            Voters = voters.ToImmutableDictionary(node => node.Id, node => node.Address),
        };
        if (quorum.IsObserver)
        {
            throw Refused($"Node {quorum.NodeId} is not in cluster.nodes. Restore on one of those.");
        }

        RequireEmpty(options, files);
        var source = await RestoreSource.OpenAsync(store, options.Bucket.Address, address, cancellation);
        var chosen = wish.AtMs is { } atMs
            ? await source.History.AtAsync(atMs, image => image.Topics.Values)
            : source.Newest;
        chosen = WithoutGivenUp(chosen, source);
        var plan = new RestorePlan(
            source.History,
            chosen,
            source.Newest,
            [.. chosen.Image.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal)]
        );
        await plan.MakeAsync(wish, TopicNames.ConsumerOffsets);
        var configs = new ConfigResolver(quorum.NodeId, options.KafkaBrokerConfigs);
        var preview = new RestoredImage(Guid.Empty, [], quorum.VoterIds, quorum.NodeId) { Configs = configs }.From(
            chosen.Image,
            source.Bucket.Keys.Root,
            []
        );
        var nowMs = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds();
        return new ClusterRestore(options, quorum, files)
        {
            Preview = preview,
            Source = source,
            Chosen = chosen,
            Plan = plan,
            Store = store,
            Users = UsersOf(
                source.History.Listed[chosen.Place].Id,
                chosen.Content.SealedUsers,
                options.Tiering.CatalogSecret
            ),
            Groups = new RestoredGroups(chosen.Image, plan.Groups),
            Points = await plan.DescribeAsync(topic =>
                HeldRules.Of(configs, preview, preview.Topics[topic.Name], nowMs)
            ),
        };
    }

    /// <exception cref="StartException">The folder has the remains of a restore.</exception>
    public static void RequireFinished(IFiles files, string folder)
    {
        if (files.FileExists(Path.Combine(folder, UnfinishedFile)))
        {
            throw new StartException(
                $"A restore into {folder} was interrupted. Run \"flymq restore\" again, or empty the folder."
            );
        }
    }

    /// <summary>Writes the data folder, whose lock the caller holds. After a crash it can be called again.</summary>
    /// <returns>The new cluster's id, and the user admin if the catalog has none.</returns>
    public async Task<(Guid ClusterId, AdminUser? Admin)> WriteAsync(TimeProvider time)
    {
        RequireEmpty(_options, _files);
        var clusterId = Guid.NewGuid();
        var catalog = await WriteObjectsAsync(clusterId);
        var (folder, mark) = (_options.DataDir, Path.Combine(_options.DataDir, UnfinishedFile));
        AtomicFile.Write(_files, mark, []);
        foreach (var path in PathsOf(_options))
        {
            Action<string> delete = _files.FolderExists(path) ? _files.DeleteFolder : _files.Delete;
            delete(path);
        }

        _files.SyncFolder(folder);
        var admin = Users is null or [] ? AdminUser.Create(folder, _options.AdminPassword) : null;
        var image = new RestoredImage(clusterId, [.. RandomNumberGenerator.GetBytes(32)], Nodes, _quorum.NodeId)
        {
            Configs = new ConfigResolver(_quorum.NodeId, _options.KafkaBrokerConfigs),
        }.From(catalog, Source.Bucket.Keys.Root, admin is null ? Users!.Value : [admin.User]);
        await Groups.WriteAsync(_files, _options.State.Limit(_options.Storage), image, time);
        RestoredMetadata.Write(_quorum, image);
        FolderIdentity.WriteNew(_files, folder, _quorum.NodeId, image);
        _files.Delete(mark);
        _files.SyncFolder(folder);
        return (image.ClusterId, admin);
    }

    private static RestoreException Refused(string message) => new(ErrorCode.InvalidRequest, message);

    private static ClusterImage With(ClusterImage image, List<TopicImage> topics) =>
        image with
        {
            Topics = image.Topics.SetItems(topics.Select(topic => KeyValuePair.Create(topic.Name, topic))),
            TopicsById = image.TopicsById.SetItems(topics.Select(topic => KeyValuePair.Create(topic.Id, topic))),
        };

    /// <summary>Empties the topics that were deleted after the catalog, and whose objects the source has given up.</summary>
    private static LoadedCatalog WithoutGivenUp(LoadedCatalog chosen, RestoreSource source)
    {
        List<TopicImage> emptied =
        [
            .. from topic in chosen.Image.Topics.Values
            where source.Newest.HasGivenUp(topic.Id)
            select topic with
            {
                Pointers = [.. topic.Pointers.Select(pointer => new TierPointer(0, 0) { Start = pointer.Next })],
            },
        ];
        source.History.Notes.AddRange(
            emptied.Select(topic => $"{topic.Name} comes back empty, because it has left the trash since.")
        );
        var ends = chosen.Content.Savepoint.Ends.RemoveAll(end => source.Newest.HasGivenUp(end.Id.TopicId));
        var savepoint = chosen.Content.Savepoint with { Ends = ends };
        return new(
            chosen.Place,
            chosen.WrittenAtMs,
            new(With(chosen.Image, emptied), chosen.Content.SealedUsers, savepoint)
        );
    }

    /// <summary>All that a restore writes, but for its mark and admin's password.</summary>
    private static string[] PathsOf(BrokerOptions options)
    {
        var store = LogStore.FilesIn(options.DataDir);
        return
        [
            Path.Combine(options.DataDir, FolderIdentity.FileName),
            options.Metadata.Folder,
            store.Checkpoint,
            store.CleanShutdown,
            store.Starts,
            store.Topics,
            store.Journal,
        ];
    }

    private static void RequireEmpty(BrokerOptions options, IFiles files)
    {
        if (
            !files.FileExists(Path.Combine(options.DataDir, UnfinishedFile))
            && Array.Find(PathsOf(options), path => files.FileExists(path) || files.FolderExists(path)) is { } used
        )
        {
            throw Refused($"The data folder is in use: {used} exists. A restore needs an empty one.");
        }
    }

    private static ImmutableArray<UserImage>? UsersOf(
        ObjectId catalog,
        ImmutableArray<byte> sealedUsers,
        CatalogSecret? secret
    ) =>
        sealedUsers.IsEmpty || secret is null
            ? null
            : secret.TryOpen(catalog, sealedUsers.AsSpan())
                ?? throw Refused(
                    "The catalog's users were encrypted with another tiering.catalog_secret. "
                        + "Give that one, or none to restore without users."
                );

    /// <returns>The catalog's image with the planned pointers. It skips the versions and producer ids of later catalogs.</returns>
    private async Task<ClusterImage> WriteObjectsAsync(Guid clusterId)
    {
        var (version, producerId) = (Source.Newest.Image.Version, Source.Newest.Image.NextProducerId);
        var keys = new ObjectKeys(_options.Bucket.Address.Prefix, clusterId);
        var target = new Bucket(() => Store, keys, static () => ClusterImage.Empty, CancellationToken.None);
        var topics = await Plan.WriteAsync(target, () => new(version, Guid.NewGuid()), _options.Tiering);
        return With(Chosen.Image, topics) with { Version = version, NextProducerId = producerId };
    }
}
