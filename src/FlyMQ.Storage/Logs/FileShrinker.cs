using FlyMQ.Base.Files;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Logs;

/// <summary>
/// Frees the blocks of a large deleted file in steps. A disk that gets a GiB back at once may serve nobody else for a quarter of a second (docs/decisions/0045). The file loses its name first, as in
/// a plain deletion. If a power loss brings the name back, the start removes the file again: it lies below its log's start, or in the folder of a deleted log.
/// </summary>
/// <param name="files">The file system.</param>
/// <param name="events">Reports a file that cannot be freed in steps.</param>
/// <param name="time">The clock that measures a step.</param>
/// <param name="isUrgent">True if the rest of a file has to be freed at once.</param>
/// <param name="sleep">Sleeps for the given time.</param>
internal sealed class FileShrinker(IFiles files, StorageEvents events, TimeProvider time, Func<bool> isUrgent, Action<TimeSpan> sleep)
{
    /// <summary>Each cut is at a multiple of this. Linux zeroes the rest of a folio that a cut splits, and a socket may still have to send those bytes.</summary>
    public static readonly long StepBytes = Math.Max(8 << 20, CrashCut.LargestFolioBytes);

    public static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(20);

    private static readonly TimeSpan ReportInterval = TimeSpan.FromMinutes(1);

    private long? _reportedAt;

    /// <summary>Deletes a file, and returns when its blocks are free or somebody else holds them.</summary>
    /// <param name="path">The file. It does no harm if the path names another file by now, because only a deleted file is shrunk.</param>
    /// <param name="bytes">The file's size.</param>
    /// <param name="unlink">Deletes the file's name.</param>
    /// <exception cref="IOException">The name could not be deleted.</exception>
    public void Delete(string path, long bytes, Action unlink)
    {
        using var file = bytes > StepBytes ? TryOpen(path) : null;
        unlink();
        if (file is not null)
        {
            Shrink(file);
        }
    }

    /// <summary>Cuts the file down, and the caller's close frees the rest. Does nothing while a reader, a backup or a hard link has the file.</summary>
    public void Shrink(IFile file)
    {
        try
        {
            if (!file.IsLastReference())
            {
                return;
            }

            for (var length = (file.Length - 1) / StepBytes * StepBytes; length > 0 && !isUrgent(); length -= StepBytes)
            {
                var began = time.GetTimestamp();
                file.Truncate(length);
                // The journal gets the disk for as long as the step had it.
                var took = time.GetElapsedTime(began);
                sleep(took < MaxPause ? took : MaxPause);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The close frees the rest.
            Report(e);
        }
    }

    private IFile? TryOpen(string path)
    {
        try
        {
            return files.Open(path, FileOpenMode.Existing);
        }
        catch (IOException e)
        {
            // A deletion needs neither a file handle nor the right to write.
            Report(e);
            return null;
        }
    }

    // All files of a deleted topic may fail for the same reason.
    private void Report(Exception cause)
    {
        if (_reportedAt is not { } reportedAt || time.GetElapsedTime(reportedAt) >= ReportInterval)
        {
            _reportedAt = time.GetTimestamp();
            events.CannotFreeInSteps(cause.Message);
        }
    }
}
