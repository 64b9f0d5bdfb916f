using System.Globalization;
using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// Kafka's <c>partition.metadata</c>: which topic id a folder belongs to (KIP-516), so that a re-created topic never sees old files. A line more than Kafka
/// writes has a checksum, for one changed letter would make the log another topic's.
/// </summary>
internal static class PartitionMetadataFile
{
    private const string IdKey = "topic_id: ", CrcKey = "crc: ", NewSuffix = ".new";

    /// <summary>Durable when it returns.</summary>
    public static void Write(IFiles files, string folder, Guid topicId) => AtomicFile.Write(files, PathIn(folder), Encode(topicId));

    /// <summary>
    /// The folders of several new logs with the file in each. Durable when it returns, with two flushes for all: a crash leaves each folder whole, or without the
    /// file, which the next start removes.
    /// </summary>
    public static void CreateWithFolders(IFiles files, IReadOnlyList<(string Folder, Guid TopicId)> logs)
    {
        if (logs.Count == 0)
        {
            return;
        }

        foreach (var (folder, topicId) in logs)
        {
            files.CreateFolderUnsynced(folder);
            using var file = files.Open(PathIn(folder) + NewSuffix, FileOpenMode.CreateNew);
            file.Write(Encode(topicId), 0);
        }

        files.SyncAll(logs[0].Folder);
        foreach (var (folder, _) in logs)
        {
            files.Rename(PathIn(folder) + NewSuffix, PathIn(folder));
        }

        files.SyncAll(logs[0].Folder);
    }

    /// <summary>Writes the file if it is missing or damaged.</summary>
    public static void Mend(IFiles files, string folder, Guid topicId)
    {
        if (!Encode(topicId).AsSpan().SequenceEqual(AtomicFile.TryRead(files, PathIn(folder))))
        {
            Write(files, folder, topicId);
        }
    }

    /// <summary>A line for a shell that makes the folders of a topic's logs, without records. It overwrites no file.</summary>
    /// <param name="folders">Their path up to the partition's number.</param>
    /// <param name="topicId">Their topic.</param>
    /// <param name="partitions">Their partitions.</param>
    public static string CommandToCreate(string folders, Guid topicId, IEnumerable<int> partitions) =>
        $@"(set -C; for p in {string.Join(' ', partitions)}; do mkdir -p '{folders}'$p && printf 'version: 0\n{IdKey}{Text(topicId)}\n' > '{folders}'$p/{LogFileNames.PartitionMetadata}; done)";

    private static string PathIn(string folder) => Path.Combine(folder, LogFileNames.PartitionMetadata);

    private static byte[] Encode(Guid topicId)
    {
        var text = $"version: 0\n{IdKey}{Text(topicId)}\n";
        return Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{text}{CrcKey}{Crc(text):x8}\n"));
    }

    /// <returns>Null when there is none.</returns>
    /// <exception cref="InvalidDataException">There is one that does not read.</exception>
    public static Guid? Read(IFiles files, string folder)
    {
        var path = PathIn(folder);
        if (!files.FileExists(path))
        {
            return null;
        }

        var text = Encoding.ASCII.GetString(AtomicFile.Read(files, path));
        var lines = text.Split('\n');
        if (lines is [_, var idLine, ..] && idLine.StartsWith(IdKey, StringComparison.Ordinal) && Parse(idLine[IdKey.Length..]) is { } id
            && (lines is [_, _, ""] || (lines is [var first, _, var crcLine, ""] && crcLine == string.Create(CultureInfo.InvariantCulture, $"{CrcKey}{Crc($"{first}\n{idLine}\n"):x8}"))))
        {
            return id;
        }

        throw new InvalidDataException($"{path} is damaged: it does not say whose log this is. Nothing was changed.");
    }

    private static uint Crc(string text) => Crc32C.Compute(Encoding.ASCII.GetBytes(text));

    // Kafka writes ids as URL-safe base64 of the sixteen bytes, most significant first.
    private static string Text(Guid id) => Convert.ToBase64String(id.ToByteArray(bigEndian: true)).TrimEnd('=').Replace('+', '-').Replace('/', '_');

    private static Guid? Parse(string text)
    {
        var bytes = new byte[16];
        return Convert.TryFromBase64String(text.Replace('-', '+').Replace('_', '/') + "==", bytes, out var written) && written == 16
            ? new Guid(bytes, bigEndian: true)
            : null;
    }
}
