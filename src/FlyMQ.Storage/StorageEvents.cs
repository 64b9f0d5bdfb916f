using Microsoft.Extensions.Logging;

namespace FlyMQ.Storage;

/// <summary>The storage's log lines (ids 3000–3999).</summary>
public sealed partial class StorageEvents(ILogger logger)
{
    [LoggerMessage(3000, LogLevel.Critical, "{Reason}")]
    public partial void JournalFailed(Exception exception, string reason);

    [LoggerMessage(3001, LogLevel.Error, "Log {Topic}-{Partition} takes no more writes: {Reason}")]
    public partial void LogFenced(string topic, int partition, string reason);

    [LoggerMessage(3002, LogLevel.Information, "The last run did not end cleanly: replaying the journal over {Logs} logs.")]
    public partial void Recovering(int logs);

    [LoggerMessage(3003, LogLevel.Information, "Replayed {DoneMiB} of {TotalMiB} MiB of the journal.")]
    public partial void Replayed(long doneMiB, long totalMiB);

    [LoggerMessage(3027, LogLevel.Information, "The journal does not confirm the end of {Path}. The recovery begins again, and writes everything after the last checkpoint anew.")]
    public partial void RecoversAgain(string path);

    [LoggerMessage(3004, LogLevel.Information, "Recovered {Logs} logs with {Records} journal records in {ElapsedMs} ms.")]
    public partial void Recovered(int logs, long records, long elapsedMs);

    [LoggerMessage(
        3024, LogLevel.Warning,
        "There is no room in {Folder} to finish the recovery: {Free}. Nothing is lost. Clients can fetch and delete records. Produces, commits and joins are refused until there is room.")]
    public partial void RecoveryLacksRoom(string folder, string free);

    [LoggerMessage(3005, LogLevel.Warning, "Less than {MinFreeBytes} bytes are free in {Folder}: produces are refused until there is room again (storage.min_free_bytes, and room for the next files of each partition).")]
    public partial void StorageFull(long minFreeBytes, string folder);

    [LoggerMessage(3020, LogLevel.Warning, "Less than {Inodes} inodes are free in {Folder}: produces are refused until files are deleted.")]
    public partial void FewInodes(long inodes, string folder);

    [LoggerMessage(3021, LogLevel.Warning, "Less than {Bytes} bytes are free in {Folder}: commits of offsets and changes of groups are refused too, until there is more room.")]
    public partial void ReserveLow(long bytes, string folder);

    [LoggerMessage(3022, LogLevel.Information, "There is room for groups again in {Folder}: commits of offsets are accepted.")]
    public partial void ReserveHasRoom(string folder);

    [LoggerMessage(3023, LogLevel.Warning, "There is too little room in {Folder} for the indexes of a clean stop. The next start recovers as after a crash.")]
    public partial void NoCleanStop(string folder);

    [LoggerMessage(3006, LogLevel.Information, "There is room again in {Folder}: produces are accepted.")]
    public partial void StorageHasRoom(string folder);

    [LoggerMessage(3013, LogLevel.Warning, "The journal cannot be written for now: what it holds is acknowledged when it can, and produces are refused until then. {Message}")]
    public partial void JournalLacksRoom(string message);

    [LoggerMessage(3016, LogLevel.Information, "The journal is written again, after {ElapsedMs} ms.")]
    public partial void JournalHasRoom(long elapsedMs);

    [LoggerMessage(3007, LogLevel.Information, "Deleted segment {BaseOffset} of {Topic}-{Partition} ({Bytes} bytes): {Reason}.")]
    public partial void SegmentDeleted(string topic, int partition, long baseOffset, long bytes, string reason);

    [LoggerMessage(3040, LogLevel.Debug, "Cleaned {Topic}-{Partition} up to offset {Offset} in {ElapsedMs} ms, and removed {Bytes} bytes.")]
    public partial void LogCleaned(string topic, int partition, long offset, long bytes, long elapsedMs);

    [LoggerMessage(3041, LogLevel.Warning, "{Topic}-{Partition} cannot be compacted, and keeps growing. The cleaner tries again every minute. {Reason}")]
    public partial void CannotClean(Exception? exception, string topic, int partition, string reason);

    [LoggerMessage(3042, LogLevel.Error, "The cleaner has failed, and tries again later.")]
    public partial void CleanerFailed(Exception exception);

    [LoggerMessage(3008, LogLevel.Warning, "Segments cannot be written for now; their records stay in the journal and in memory, and it is tried again. {Message}")]
    public partial void SettlingStalled(string message);

    [LoggerMessage(3009, LogLevel.Critical, "{Reason}")]
    public partial void StoreFailed(Exception exception, string reason);

    [LoggerMessage(3010, LogLevel.Warning, "The creation of {Path} had not finished: the folder held no records and was removed.")]
    public partial void UnfinishedLogRemoved(string path);

    [LoggerMessage(3011, LogLevel.Warning, "Cannot delete {Path}: {Message}")]
    public partial void CannotDelete(string path, string message);

    [LoggerMessage(3025, LogLevel.Information, "A large file cannot be freed in steps, so its deletion may pause the disk (logged at most once a minute): {Message}")]
    public partial void CannotFreeInSteps(string message);

    [LoggerMessage(3012, LogLevel.Warning, "The indexes of {Path} are missing or damaged, and are built anew from that file.")]
    public partial void IndexRebuilt(string path);

    [LoggerMessage(
        3026, LogLevel.Warning, "The producer snapshot {Path} is damaged or unreadable, so producers are read from the log. If a batch has been deleted, its retry may be stored again.")]
    public partial void SnapshotDamaged(string path);

    [LoggerMessage(3014, LogLevel.Information, "Segments can be written again.")]
    public partial void SettlingGoesOn();

    [LoggerMessage(
        3015, LogLevel.Warning,
        "There are more log files in use than the {Limit} that may be open at a time, a share of the files that the process may open: they are closed and opened in turn, which is slower. Raise that limit (LimitNOFILE of systemd, ulimit -n).")]
    public partial void LogFilesShared(int limit);

    [LoggerMessage(
        3017, LogLevel.Warning,
        "The metadata does not know {Topic}-{Partition} (topic id {TopicId}): its log is set aside as {Folder}. Nothing is deleted, and it comes back when the metadata knows it again.")]
    public partial void LogSetAside(string topic, int partition, Guid topicId, string folder);

    [LoggerMessage(3018, LogLevel.Information, "The metadata knows {Topic}-{Partition} again: its log is back, with the offsets {StartOffset} to {EndOffset}.")]
    public partial void LogBack(string topic, int partition, long startOffset, long endOffset);

    [LoggerMessage(3019, LogLevel.Warning, "{Logs} logs are set aside in {Folder}: their names end in -stray, and the metadata does not know them.")]
    public partial void LogsAreAside(int logs, string folder);

    [LoggerMessage(3043, LogLevel.Warning, "The room of deleted records in {Folder} cannot be freed now: {Reason}")]
    public partial void CannotCollect(string folder, string reason);

    [LoggerMessage(3044, LogLevel.Warning, "Files in {Folder} cannot be written again now, so they may still hold deleted records: {Reason}")]
    public partial void CannotErase(string folder, string reason);

    [LoggerMessage(3045, LogLevel.Warning, "Files in {Folder} may still hold deleted records, which leave them after the next start. A stop gives that work a third of shutdown.timeout_ms, and leaves what a backup reads.")]
    public partial void NotErased(string folder);

    [LoggerMessage(3046, LogLevel.Error, "{Path} is missing or damaged. Its log stops when that file is needed. Bring it back.")]
    public partial void FileLost(string path);

    [LoggerMessage(3047, LogLevel.Warning, "{Path} was missing or damaged, and is written anew. No record is lost.")]
    public partial void FileRebuilt(string path);

    [LoggerMessage(3048, LogLevel.Warning, "{Path} does not say whose log it is, and no partition lacks one. It is set aside as {Folder}, and nothing is deleted.")]
    public partial void NamelessSetAside(string path, string folder);

    [LoggerMessage(3049, LogLevel.Error, "The journal's records from its damage on are given up, because {Marker} exists. Any partition may lack its latest records. {Damage}")]
    public partial void JournalGivenUp(string marker, string damage);

    [LoggerMessage(3050, LogLevel.Error, "The records of {Topic}-{Partition} before offset {Offset} are given up, because {Marker} exists.")]
    public partial void LogGivenUp(string topic, int partition, long offset, string marker);
}
