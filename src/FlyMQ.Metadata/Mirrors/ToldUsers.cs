using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>The users that a FlyMQ tells a mirror, in a tagged field of DescribeUserScramCredentials.</summary>
public static class ToldUsers
{
    /// <summary>A user that follows the asker's cluster has no credentials, so that neither waits for the other.</summary>
    /// <param name="asker">The id of the mirror's cluster.</param>
    public static byte[] Of(ClusterImage image, IEnumerable<UserImage> users, string asker)
    {
        var isMutual = image.Mirrors.Values.Any(mirror =>
            mirror is { IsPromoted: false, Settings.CopiesUsers: true } && mirror.SourceClusterId == asker
        );
        var writer = new MetadataWriter();
        writer.List(
            [.. users.Select(u => new UserImage(u.Name, isMutual && u.CopiedFrom == asker ? [] : u.Credentials))],
            Structures.User
        );
        return writer.Written.ToArray();
    }

    /// <exception cref="MetadataFormatException">The bytes are no users.</exception>
    public static ImmutableArray<UserImage> Read(ReadOnlySpan<byte> bytes)
    {
        var reader = new MetadataReader(bytes);
        return reader.List(Structures.ReadUser);
    }
}
