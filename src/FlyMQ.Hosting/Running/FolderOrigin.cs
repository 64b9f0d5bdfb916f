using System.Globalization;
using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Hosting.Options;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;

namespace FlyMQ.Hosting.Running;

/// <summary>
/// Tells a start that its data folder may be a copy, whose original still uses the bucket. The file has the place at
/// which the folder has last run, or the mark of a backup.
/// </summary>
internal static class FolderOrigin
{
    public const string FileName = "origin";

    private const string BackupMark = "backup\n";

    public static void MarkBackup(IFiles files, string folder) =>
        AtomicFile.Write(files, Path.Combine(folder, FileName), Encoding.UTF8.GetBytes(BackupMark));

    /// <summary>Has a backup give up the bucket and its history, and notes the folder's place. Called before tiering begins.</summary>
    /// <returns>The image version at which the folder was first seen at this place, if it has had another; else null.</returns>
    /// <exception cref="StartException"/>
    public static async Task<long?> ReviewAsync(
        IFiles files,
        BrokerOptions options,
        IMetadataQuorum metadata,
        CancellationToken cancellation
    )
    {
        var path = Path.Combine(options.DataDir, FileName);
        var text = files.FileExists(path) ? Encoding.UTF8.GetString(AtomicFile.Read(files, path)) : "";
        if (text == BackupMark)
        {
            await DisownAsync(metadata, cancellation);
            files.Delete(path);
            files.SyncFolder(options.DataDir);
            text = "";
        }

        var hosts = options
            .Listeners.Select(listener => listener.Advertised.Host)
            .Distinct()
            .Order(StringComparer.Ordinal);
        var folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(options.DataDir));
        var place = $"{Environment.MachineName}\n{folder}\n{string.Join(' ', hosts)}\n";
        if (text.StartsWith(place, StringComparison.Ordinal))
        {
            return long.TryParse(text.AsSpan(place.Length), CultureInfo.InvariantCulture, out var since) ? since : null;
        }

        long? movedAt = text != "" && metadata.Image.Tiers is not null ? metadata.Image.Version : null;
        if (options.Bucket.Name is not null)
        {
            TryWrite(files, path, string.Create(CultureInfo.InvariantCulture, $"{place}{movedAt}\n"));
        }

        return movedAt;
    }

    private static async Task DisownAsync(IMetadataQuorum metadata, CancellationToken cancellation)
    {
        if (metadata.Image.Tiers is null && MetadataVersions.Of(metadata.Image) < MetadataVersions.Histories)
        {
            return;
        }

        var refusal = MetadataVersions.Lacking(metadata.Image, MetadataVersions.Backups, "That")
            ?? (
                await metadata.ProposeAsync(new DisownBucket(Guid.NewGuid()), cancellation) is { IsOk: false } result
                    ? result.Message ?? $"{result.Error}"
                    : null
            );
        if (refusal is not null)
        {
            throw new StartException(
                $"The folder is a backup, and cannot note that for the bucket and for mirrors. Is its disk full? {refusal}"
            );
        }
    }

    private static void TryWrite(IFiles files, string path, string text)
    {
        try
        {
            AtomicFile.Write(files, path, Encoding.UTF8.GetBytes(text));
        }
        catch (StorageFullException)
        {
            // A node starts on a full disk too. The next start finds the former place, and waits again.
        }
    }
}
