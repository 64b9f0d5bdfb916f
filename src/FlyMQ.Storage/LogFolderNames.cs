using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage;

/// <summary>
/// Tells the folders of logs from what file systems and tools leave beside them: <c>lost+found</c>, <c>.snapshot</c>,
/// <c>.Trash-1000</c>. Those are neither read nor changed.
/// </summary>
public static class LogFolderNames
{
    private const int OffsetDigits = 20;

    private static readonly string[] OwnPrefixes =
    [
        LogFileNames.PartitionMetadata,
        LogFileNames.LeaderEpochs,
        LogFileNames.GiveUp,
        JournalSalvage.Unfinished,
    ];

    /// <summary>The paths of all folders of logs, including deleted and stray ones.</summary>
    /// <param name="topicsPath">May be missing.</param>
    public static IEnumerable<string> In(IFiles files, string topicsPath) =>
        (files.FolderExists(topicsPath) ? files.List(topicsPath) : [])
            .Where(entry => entry.IsFolder && IsOfLog(entry.Name))
            .Select(entry => Path.Combine(topicsPath, entry.Name))
            .Where(folder => !IsForeign(files, folder));

    /// <summary>True for a folder that only has a name like a log's: it holds something that the store never writes.</summary>
    internal static bool IsForeign(IFiles files, string folder) =>
        !files.FileExists(Path.Combine(folder, LogFileNames.PartitionMetadata))
        && (
            // Its owner alone may list it.
            Path.GetFileName(folder).StartsWith(".Trash-", StringComparison.Ordinal)
            || (ListOrNone(files, folder) is var entries && entries.Any(IsNotOurs) && !entries.Any(IsForRecords))
        );

    /// <summary>macOS puts a file <c>._NAME</c> beside each one that it copies.</summary>
    internal static bool IsForRecords(FolderEntry file) =>
        LogFileNames.TryParse(file.Name, LogFileNames.Log, out _)
        || (file.Name.EndsWith(JournalSalvage.Suffix, StringComparison.Ordinal) && !file.Name.StartsWith('.'));

    /// <summary>True for the folder of a deleted log, also if most of its files are gone.</summary>
    internal static bool IsDeleted(IFiles files, string folder) =>
        folder.EndsWith(LogFileNames.DeletedSuffix, StringComparison.Ordinal)
        && (
            Guid.TryParseExact(
                Path.GetExtension(folder[..^LogFileNames.DeletedSuffix.Length]).TrimStart('.'),
                "N",
                out _
            ) || !IsForeign(files, folder)
        );

    // A folder that cannot be read may be a log's. Whoever opens it meets the error.
    private static IReadOnlyList<FolderEntry> ListOrNone(IFiles files, string folder)
    {
        try
        {
            return files.List(folder);
        }
        catch (IOException e) when (e is not StorageShortageException)
        {
            return [];
        }
    }

    // Hidden files say nothing, because file systems leave them in any folder.
    private static bool IsNotOurs(FolderEntry entry) =>
        entry.IsFolder
        || !(
            entry.Name.StartsWith('.')
            || (entry.Name.Length > OffsetDigits && entry.Name[..OffsetDigits].All(char.IsAsciiDigit))
            || OwnPrefixes.Any(prefix => entry.Name.StartsWith(prefix, StringComparison.Ordinal))
        );

    private static bool IsOfLog(string name) =>
        name.LastIndexOf('-') is > 0 and var dash
        && (
            name[dash..] is LogFileNames.DeletedSuffix or LogFileNames.StraySuffix
            || int.TryParse(name.AsSpan(dash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out _)
        );
}
