using System.Collections.Concurrent;
using FlyMQ.Records;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Settling;

namespace FlyMQ.Storage.Logs;

/// <summary>Creates, deletes and sets aside the logs of a running store. <see cref="ILogStore"/> says what each call promises.</summary>
/// <param name="store">The store.</param>
/// <param name="logs">The logs of the store.</param>
/// <param name="folders">Makes and renames their folders.</param>
/// <param name="strays">The logs that are set aside.</param>
/// <param name="checkpointer">Forgets the logs that leave.</param>
/// <param name="dataDir">The data folder, for messages.</param>
internal sealed class LogCatalog(LogStore store, ConcurrentDictionary<TopicIdPartition, PartitionLog> logs, LogFolders folders, StrayLogs strays, Checkpointer checkpointer, string dataDir)
{
    private const int CreatedTogether = 8;

    public async ValueTask<IPartitionLog> CreateAsync(TopicIdPartition id, string topic, LogConfig config)
    {
        await FreeNamesAsync(topic, [id]).ConfigureAwait(false);
        return Create(id, topic, config);
    }

    public async ValueTask<IReadOnlyList<IPartitionLog>> CreateAsync(string topic, IReadOnlyList<TopicIdPartition> ids, LogConfig config)
    {
        await FreeNamesAsync(topic, ids).ConfigureAwait(false);
        var created = new List<IPartitionLog>(ids.Count);
        await store.OnOwnThreadAsync(() =>
        {
            var missing = ids.Where(id => !logs.ContainsKey(id) && !strays.Has(topic, id)).ToList();
            store.Space.WithRoomFor(config.MayUseReserve ? 0 : missing.Count, () =>
            {
                // The flushes of a single log are quicker than one of the whole file system, which others write to.
                var made = ids.Count >= CreatedTogether ? folders.MakeTogether(topic, missing) : [];
                created.AddRange(ids.Select(id => Create(id, topic, config, hasNewFolder: made.Contains(id))));
            });
        }).ConfigureAwait(false);
        return created;
    }

    public async ValueTask DeleteAsync(IReadOnlyCollection<TopicIdPartition> ids)
    {
        if (ids.Any(store.Waiting.Has))
        {
            await store.OnSettlerAsync(() => store.Waiting.Delete(ids)).ConfigureAwait(false);
        }

        var leaving = new List<PartitionLog>(ids.Count);
        foreach (var id in ids)
        {
            if (logs.TryRemove(id, out var log))
            {
                log.Leave("The partition was deleted.");
                leaving.Add(log);
            }
        }

        if (leaving.Count == 0)
        {
            return;
        }

        List<string> gone = [];
        await store.OnSettlerAsync(() =>
        {
            leaving.ForEach(checkpointer.Forget);
            gone = folders.RenameDeleted(leaving);
        }).ConfigureAwait(false);
        await RemoveAsync(gone).ConfigureAwait(false);
    }

    /// <summary>Settler. Deletes the folders of deleted logs that could not be deleted at first.</summary>
    public void DeleteLeftFolders()
    {
        if (!folders.HasLeft)
        {
            return;
        }

        try
        {
            _ = RemoveAsync(folders.DeleteLeft());
        }
        catch (IOException)
        {
            // The next turn tries again, and so does the next deletion.
        }
    }

    /// <summary>Settler. Moves logs that the metadata does not know out of the store, and keeps their records.</summary>
    public void SetAside(IReadOnlyCollection<TopicIdPartition> ids)
    {
        // A log that is set aside takes nothing of the journal along: its files hold everything.
        if (!store.TryCheckpoint())
        {
            throw new IOException(store.Failure ?? $"There is no room in {dataDir} to settle the journal: {SpaceWatch.Describe(store.Files, dataDir)}.");
        }

        foreach (var id in ids)
        {
            // Records of the journal may wait for the folder of an absent log.
            if (!logs.TryGetValue(id, out var log) || log.IsAbsent)
            {
                continue;
            }

            strays.SetAside(log, checkpointer.Of(id));
            logs.TryRemove(id, out _);
            checkpointer.Forget(log);
            var folder = strays.PathOf(log.Topic, id);
            log.Leave("The cluster's metadata does not know the partition.");
            log.Settled.Forget(folder);
            store.Events.LogSetAside(log.Topic, id.Partition, id.TopicId, folder);
        }
    }

    /// <summary>Removes the folders of deleted logs on another thread. Large files take long, and producers may wait for the settler.</summary>
    public Task RemoveAsync(List<string> paths)
    {
        // On a full disk, logs have been deleted where they were.
        store.Collector.NoteDeletion();
        return store.Removals.TryAdd(paths) ? Task.CompletedTask : store.OnOwnThreadAsync(() => paths.ForEach(store.Removals.Remove));
    }

    // A full disk may have kept the folder of a deleted log where it was. There may be room now.
    private async ValueTask FreeNamesAsync(string topic, IReadOnlyList<TopicIdPartition> ids)
    {
        if (folders.StuckFolderOf(topic, ids) is null)
        {
            return;
        }

        await store.OnSettlerAsync(DeleteLeftFolders).ConfigureAwait(false);
        if (folders.StuckFolderOf(topic, ids) is { } folder)
        {
            throw new IOException($"{folder} belongs to a deleted topic and cannot be deleted yet.");
        }
    }

    private PartitionLog Create(TopicIdPartition id, string topic, LogConfig config, bool hasNewFolder = false)
    {
        if (logs.TryGetValue(id, out var there))
        {
            return there;
        }

        if (store.Failure is { } failure)
        {
            throw new IOException(failure);
        }

        var folder = folders.PathOf(topic, id.Partition);
        var log = new PartitionLog(store, id, topic, folder, config);
        if (!hasNewFolder)
        {
            folders.RemoveUnfinished(folder);
            if (!store.Files.FolderExists(folder) && !strays.TryBringBack(topic, id, folder))
            {
                folders.Make(folder, id.TopicId);
                hasNewFolder = true;
            }
        }

        if (hasNewFolder)
        {
            logs[id] = log;
            return log;
        }

        if (PartitionMetadataFile.Read(store.Files, folder) != id.TopicId)
        {
            throw new IOException($"{folder} exists and belongs to another topic.");
        }

        // A stray's folder holds its records, also when it could not be opened the first time.
        var (checkpoint, fence) = strays.CheckpointIn(folder, id);
        LogRecovery.Open(log, checkpoint, fence, clean: false, buffers: null);
        if (log.EndOffset > Offset.Zero)
        {
            store.Events.LogBack(topic, id.Partition, log.StartOffset.Value, log.EndOffset.Value);
        }

        logs[id] = log;
        // The next checkpoint is to know it. The settler passes over logs that are not in the store, so it may have missed it once.
        store.QueueToSettle(log);
        store.QueueToCount(log);
        return log;
    }
}
