using System.Collections.Concurrent;
using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Journal;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Replication.Local;

/// <summary>
/// Opens the log store of a node in a cluster. Where a single node refuses to start, this one goes on without the logs
/// that it has lost, as long as other replicas have them. It tells the cluster first: once the store has opened, a lost
/// log looks like a new one, and could be elected.
/// </summary>
public sealed partial class ReplicaStore(
    int nodeId,
    IMetadataQuorum metadata,
    IFiles files,
    string dataDir,
    TimeProvider time,
    ILogger logger
)
{
    private const int PartitionsOfCommand = 2000;

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private readonly StoreFiles _store = LogStore.FilesIn(dataDir);

    /// <summary>Whether the logs must be compared before they lead, as after a crash. Read it before the store is opened.</summary>
    public bool MayLackRecords =>
        !files.FileExists(_store.CleanShutdown) || FolderGeneration.IsUncounted(metadata.Image.BrokerOrNull(nodeId));

    /// <summary>Comes first. An old copy of the folder keeps its logs, but none of them may lead before it has caught up.</summary>
    /// <param name="isKnownOld">The quorum has found that out already.</param>
    /// <returns>The incarnation to register.</returns>
    public async Task<Guid> CountStartAsync(GenerationFile file, bool isKnownOld, CancellationToken cancellation)
    {
        if (file.Found.TroubleIn(metadata.Image, nodeId, isKnownOld) is { } trouble)
        {
            OldFolder(dataDir);
            await WithdrawAsync(OwnIn(metadata.Image), cancellation, trouble);
        }

        return file.CountStart(FolderGeneration.Of(metadata.Image.BrokerOrNull(nodeId)));
    }

    /// <param name="open">Opens the store. It is given the function that says which logs must not be missing.</param>
    public async Task<LogStore> OpenAsync(
        Func<Func<TopicIdPartition, string?>, LogStore> open,
        CancellationToken cancellation
    )
    {
        var image = metadata.Image;
        var own = OwnIn(image);
        var isNew = !files.FileExists(_store.Checkpoint);
        if (isNew && !LogFolderNames.In(files, _store.Topics).Any())
        {
            await WithdrawAsync(own, cancellation);
            return open(_ => null);
        }

        HashSet<TopicIdPartition> expected = [.. own];
        while (true)
        {
            // The store asks only about logs that it misses, from several threads.
            var missing = new ConcurrentDictionary<TopicIdPartition, string>();
            try
            {
                // A log that it opens without its folder is fenced, and is copied again like any damaged one.
                return open(id => expected.Contains(id) ? missing[id] = image.TopicOrNull(id.TopicId)!.Name : null);
            }
            catch (Exception e) when (IsDamage(e, isNew) && own.All(id => HasOtherCopy(image, id)))
            {
                await WithdrawAsync(own, cancellation);
                var name = string.Create(
                    CultureInfo.InvariantCulture,
                    $"damaged-{time.GetUtcNow():yyyyMMdd-HHmmss-fff}"
                );
                _store.MoveTo(files, Path.Combine(dataDir, name));
                // Without the advice for a node that has the only copy.
                SetAside(Path.Combine(dataDir, name), (e.InnerException as JournalDamagedException ?? e).Message);
                return open(_ => null);
            }
            catch (IOException) when (!missing.IsEmpty && missing.Keys.All(id => HasOtherCopy(image, id)))
            {
                await WithdrawAsync([.. missing.Keys], cancellation);
                var (first, topic) = missing.First();
                Missing(missing.Count, topic, first.Partition);
                expected.ExceptWith(missing.Keys);
            }
        }
    }

    private TopicIdPartition[] OwnIn(ClusterImage image) =>
        [
            .. from topic in image.TopicsById.Values
            from index in Enumerable.Range(0, topic.Partitions.Length)
            where topic.Partitions[index].Replicas.Contains(nodeId)
            select new TopicIdPartition(topic.Id, index),
        ];

    // Without a checkpoint, the store refuses a folder that has records.
    private static bool IsDamage(Exception error, bool lacksCheckpoint) =>
        error is JournalDamagedException or InvalidDataException
        || (lacksCheckpoint && error is IOException and not StorageShortageException);

    private bool HasOtherCopy(ClusterImage image, TopicIdPartition id) =>
        image.PartitionOrNull(id)?.HasOtherCompleteCopy(nodeId) == true;

    private async Task WithdrawAsync(
        TopicIdPartition[] lost,
        CancellationToken cancellation,
        ReplicaTrouble trouble = ReplicaTrouble.Lost
    )
    {
        foreach (var piece in lost.Chunk(PartitionsOfCommand))
        {
            var command = new WithdrawReplicas(Guid.NewGuid(), nodeId, trouble, [.. piece]);
            while (await metadata.ProposeAsync(command, cancellation) is { IsOk: false } refusal)
            {
                NotWithdrawn(refusal.Message);
                await Task.Delay(RetryPause, time, cancellation);
            }
        }
    }

    [LoggerMessage(
        7100,
        LogLevel.Error,
        "The node's logs cannot be opened. They were moved to {Folder}, and are copied again from the other nodes. "
            + "Delete that folder once all replicas are in sync. {Reason}"
    )]
    private partial void SetAside(string folder, string reason);

    [LoggerMessage(
        7101,
        LogLevel.Warning,
        "{Logs} logs are missing, among them {Topic}-{Partition}. They are copied again from their leaders."
    )]
    private partial void Missing(int logs, string topic, int partition);

    [LoggerMessage(
        7102,
        LogLevel.Warning,
        "The node cannot tell the cluster of its lost logs yet, and tries again. {Reason}"
    )]
    private partial void NotWithdrawn(string? reason);

    [LoggerMessage(
        7120,
        LogLevel.Error,
        "The data folder {Folder} is an old copy: this node has run on since it was made. Its replicas count as lost, "
            + "and lead again once they have caught up with the others."
    )]
    private partial void OldFolder(string folder);
}
