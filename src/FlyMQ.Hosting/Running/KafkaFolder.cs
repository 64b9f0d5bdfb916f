using FlyMQ.Base.Files;

namespace FlyMQ.Hosting.Running;

/// <summary>Recognises one of Apache Kafka's <c>log.dirs</c>. Kafka does not start with a foreign folder in it.</summary>
internal static class KafkaFolder
{
    private static readonly string[] Files =
    [
        "bootstrap.checkpoint",
        "recovery-point-offset-checkpoint",
        "replication-offset-checkpoint",
        "log-start-offset-checkpoint",
        "cleaner-offset-checkpoint",
    ];

    /// <param name="properties">The text of the folder's <c>meta.properties</c>; empty if it has none.</param>
    /// <exception cref="StartException">The folder is Kafka's, and FlyMQ has no data in it.</exception>
    public static void Refuse(IFiles files, string folder, string properties)
    {
        var isOurs =
            properties.Contains(DataFormat.WriterKey, StringComparison.Ordinal)
            || files.FolderExists(Path.Combine(folder, "metadata"))
            || files.FolderExists(Path.Combine(folder, "journal"));
        // Java begins each file of properties with a comment. A folder that Kafka has only formatted may have no more.
        var sign = isOurs
            ? null
            : Files.FirstOrDefault(name => files.FileExists(Path.Combine(folder, name)))
                ?? (properties.StartsWith('#') ? FolderIdentity.FileName : null);
        if (sign is not null)
        {
            throw new StartException(
                $"The data folder {folder} belongs to Apache Kafka (it has Kafka's {sign}). FlyMQ does not read "
                    + "Kafka's folders. Choose another folder with --data_dir. Nothing was changed."
            );
        }
    }
}
