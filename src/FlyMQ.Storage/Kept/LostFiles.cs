using FlyMQ.Base.Files;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Kept;

/// <summary>Lets the collector report the files that logs have lost. Otherwise only a late reader would notice.</summary>
internal static class LostFiles
{
    /// <param name="generations">All kept files, ascending.</param>
    public static void Find(LogStore store, List<long> generations)
    {
        foreach (var log in store.Logs.Cast<PartitionLog>().Where(log => log.FenceReason is null))
        {
            var segments = log.State.Segments;
            if (segments.Any(s => s.Kept is { } kept && (IsLost(kept.FirstGeneration) || IsLost(kept.LastGeneration))))
            {
                _ = log.TryFenceForLostKept();
            }

            var lost = HasFolder(log) ? Array.Find(segments, s => LacksPlaces(s, store.Files))?.PlacesPath : log.Folder;
            if (lost is not null && !log.LacksFiles && !log.State.IsDeleted)
            {
                store.Events.FileLost(lost);
            }

            log.LacksFiles = lost is not null;
        }

        bool IsLost(long generation) => generations.BinarySearch(generation) < 0;
    }

    /// <summary>Called for a folder whose places refer to a missing file.</summary>
    public static void FindIn(LogStore store, string folder) =>
        _ = store.Logs.Cast<PartitionLog>().FirstOrDefault(log => log.Folder == folder)?.TryFenceForLostKept();

    public static bool HasFolder(PartitionLog log) =>
        log.Files.Files.FileExists(Path.Combine(log.Folder, LogFileNames.PartitionMetadata));

    private static bool LacksPlaces(Segment segment, IFiles files)
    {
        if (segment.Kept is not { } kept || !segment.TryRetain())
        {
            return false;
        }

        try
        {
            using var places = files.Open(segment.PlacesPath, FileOpenMode.Read);
            // A truncation may have come in between.
            return PlaceEntry.Read(places, kept.Count - 1) is null && segment.Kept == kept && !segment.IsUnlinked;
        }
        catch (IOException e) when (e is not StorageShortageException)
        {
            return !segment.IsUnlinked;
        }
        finally
        {
            segment.Release();
        }
    }
}
