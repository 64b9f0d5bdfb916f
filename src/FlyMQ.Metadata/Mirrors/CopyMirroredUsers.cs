using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>Lets users follow a mirror's source. It passes over those that were made, changed or deleted here.</summary>
/// <param name="Users">One without credentials is gone at the source.</param>
public sealed record CopyMirroredUsers(Guid Id, Guid MirrorId, ImmutableArray<UserImage> Users)
    : MirrorCommand(Id, MirrorId)
{
    public override CommandType Type => CommandType.CopyMirroredUsers;

    /// <summary>Whether the source's user holds here. Salts are random, so a user with the same keys is a copy.</summary>
    public static bool Follows(ClusterImage image, MirrorImage mirror, UserImage there) =>
        image.UserOrNull(there.Name) is not { } here ? !mirror.Access.Users.Contains(there.Name)
        : here.CopiedFrom is { } source ? source == mirror.SourceClusterId
        : HaveSameKeys(here, there);

    public static bool HaveSameKeys(UserImage one, UserImage other) =>
        one.Credentials.Length == other.Credentials.Length
        && one.Credentials.Zip(other.Credentials)
            .All(pair =>
                pair.First.StoredKey.SequenceEqual(pair.Second.StoredKey)
                && pair.First.ServerKey.SequenceEqual(pair.Second.ServerKey)
            );

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        writer.List(Users, Structures.User);
    }

    internal static CopyMirroredUsers Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Uuid(), reader.List(Structures.ReadUser));

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        if (mirror is not { IsPromoted: false, Settings.CopiesUsers: true })
        {
            return new CommandResult(ErrorCode.PolicyViolation, $"The mirror '{mirror.Name}' copies no users.");
        }

        var known = mirror.Access.Users;
        foreach (var user in Users)
        {
            known = user.Credentials.IsEmpty ? known.Remove(user.Name) : known;
            if (!Follows(edit.Image, mirror, user))
            {
                continue;
            }

            if (Limits.RefusalOfUser(edit.Image, user) is var (error, message))
            {
                return new CommandResult(error, message);
            }

            var createdAt = edit.Image.UserOrNull(user.Name)?.CreatedAt ?? edit.Image.Version;
            edit.Put(user with { CreatedAt = createdAt, CopiedFrom = mirror.SourceClusterId });
            known = user.Credentials.IsEmpty ? known : known.Add(user.Name);
        }

        edit.Put(mirror with { Access = mirror.Access with { Users = known } });
        return CommandResult.Ok;
    }
}
