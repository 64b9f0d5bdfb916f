using System.Globalization;
using FlyMQ.Observability.Process;

namespace FlyMQ.Hosting.Running;

/// <summary>
/// The one format version of a data folder: <c>version</c> in <c>meta.properties</c>. Format 1 has no such file.
/// </summary>
internal static class DataFormat
{
    /// <summary>
    /// The format that this binary writes. It reads all earlier ones. Raise it with any change that an earlier release
    /// would misread, and mark the folder before the first such byte is written.
    /// </summary>
    public const int Current = 5;

    /// <summary>The format of release 0.2.0. A cluster's folders keep it until the upgrade is finalised.</summary>
    public const int WithKept = 4;

    /// <summary>The format of release 6035b765, which has no kept files.</summary>
    public const int BeforeKept = 3;

    /// <summary>
    /// Release cb406eff wrote <c>version=1</c>, the version of Kafka's file, into its folders of format 2.
    /// </summary>
    public const int Unmarked = 1;

    public const string VersionKey = "version";
    public const string WriterKey = "written.by";

    /// <summary>The version that the folder had, until its upgrade is complete; 0 if it had none.</summary>
    public const string UpgradedKey = "upgraded.from";

    /// <summary>The folder's <c>version</c>; null when it has none.</summary>
    /// <exception cref="StartException">It is newer than <see cref="Current"/>, or no version at all.</exception>
    public static int? Require(IReadOnlyDictionary<string, string> properties, string folder)
    {
        if (!properties.TryGetValue(VersionKey, out var text))
        {
            return null;
        }

        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var version) || version < 1)
        {
            throw new StartException(
                $"The data folder {folder} has {VersionKey}={text} in {FolderIdentity.FileName}, which is no format "
                    + "version. Restore that file from a backup. Nothing was changed."
            );
        }

        if (version > Current)
        {
            var writer = properties.TryGetValue(WriterKey, out var release) ? $", such as FlyMQ {release}" : "";
            throw new StartException(
                $"The data folder {folder} has format {version} ({FolderIdentity.FileName}), and FlyMQ "
                    + $"{ProductVersion.Text} reads formats 1 to {Current}. It needs a release that reads format "
                    + $"{version}{writer}. Nothing was changed."
            );
        }

        return version;
    }
}
