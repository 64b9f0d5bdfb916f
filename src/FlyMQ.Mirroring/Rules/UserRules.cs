using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Security;
using FlyMQ.Security.Users;

namespace FlyMQ.Mirroring.Rules;

/// <summary>Decides which of a source's users follow. Pure.</summary>
internal static class UserRules
{
    /// <param name="source">See <see cref="ToldUsers"/>.</param>
    /// <returns>The users of a <see cref="CopyMirroredUsers"/>.</returns>
    public static List<UserImage> Compare(
        IReadOnlyList<UserImage> source,
        ClusterImage image,
        MirrorImage mirror,
        LocalNames names,
        Findings findings
    )
    {
        List<UserImage> changes = [];
        var told = source.Where(user => !UserNames.IsBuiltIn(user.Name) && !user.Credentials.IsEmpty);
        foreach (var user in told.DistinctBy(user => user.Name))
        {
            var here = image.UserOrNull(user.Name);
            if (!IsUsable(user))
            {
                findings.Problem("user_unusable", $"Nobody could log in as the source's user {user.Name}.");
            }
            else if (!CopyMirroredUsers.Follows(image, mirror, user))
            {
                findings.Note(
                    "user_differs",
                    here is null
                        ? $"The user {user.Name} was deleted here, and is not copied again."
                        : $"The user {user.Name} keeps the password that was set here. The source's may differ."
                );
            }
            else if (
                here?.CopiedFrom is null
                || !mirror.Access.Users.Contains(user.Name)
                || !CopyMirroredUsers.HaveSameKeys(here, user)
            )
            {
                changes.Add(user);
            }
        }

        // Operators delete a user at the source to keep out an application that has moved.
        var moved = image
            .Acls.Where(rule => rule.ResourceType == AclResourceType.Topic && rule.LetsWork())
            .Where(rule => names.Promoted(rule).Any() || (image.LeftAcls.ContainsKey(rule) && names.Own(rule).Any()))
            .Select(rule => rule.Principal)
            .ToHashSet();
        var copied = image.Users.Values.Where(user => user.CopiedFrom == mirror.SourceClusterId).Select(u => u.Name);
        foreach (var name in copied.Union(mirror.Access.Users).Except(source.Select(user => user.Name)))
        {
            if (image.UserOrNull(name) is not null && moved.Contains(Principal.User(name).ToString()))
            {
                findings.Note("user_stays", $"The source has deleted the user {name}, who stays for a promoted topic.");
            }
            else
            {
                changes.Add(new UserImage(name, []));
            }
        }

        return changes;
    }

    private static bool IsUsable(UserImage user) =>
        user.Name.Length > 0
        && user.Credentials.Zip(user.Credentials.Skip(1)).All(pair => pair.First.Mechanism < pair.Second.Mechanism)
        && user.Credentials.All(credential =>
            Enum.IsDefined(credential.Mechanism)
            && credential
                is { Iterations: >= ScramHash.FewestIterations and <= ScramHash.MaxIterations, Salt.Length: > 0 }
            && credential.StoredKey.Length == ScramHash.SizeOf(credential.Mechanism)
            && credential.ServerKey.Length == credential.StoredKey.Length
        );
}
