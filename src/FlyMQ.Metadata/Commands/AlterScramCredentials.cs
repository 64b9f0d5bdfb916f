using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Commands;

/// <summary>
/// Changes the credentials of users, each change for itself. A user begins with the first credential and ends with the last one. Credentials were checked by the proposer.
/// </summary>
public sealed record AlterScramCredentials(Guid Id, ImmutableArray<ScramChange> Changes) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.AlterScramCredentials;

    internal override void Write(MetadataWriter writer) => writer.List(Changes, static (w, change) =>
    {
        w.Text(change.User);
        w.Int((sbyte)change.Mechanism);
        w.List(change.Credential is { } credential ? [credential] : ImmutableArray<ScramCredential>.Empty, Structures.Credential);
    });

    internal static AlterScramCredentials Read(Guid id, ref MetadataReader reader) => new(id, reader.List(static (ref MetadataReader r) =>
        new ScramChange(r.Text(), (ScramMechanism)r.Int(), r.List(Structures.ReadCredential).FirstOrDefault())));

    internal override CommandResult Apply(ImageEdit edit) => CommandResult.Ok with { Items = [.. Changes.Select(c => Alter(edit, c, Limits))] };

    private static CommandItem Alter(ImageEdit edit, ScramChange change, ImageLimits limits)
    {
        var user = edit.Image.UserOrNull(change.User);
        if (change.Credential is null && user?.CredentialOrNull(change.Mechanism) is null)
        {
            return new CommandItem(change.User, Guid.Empty, -1, ErrorCode.ResourceNotFound, "Attempt to delete a user credential that does not exist");
        }

        var others = (user?.Credentials ?? []).Where(c => c.Mechanism != change.Mechanism);
        var after = new UserImage(change.User, [.. (change.Credential is { } added ? others.Append(added) : others).OrderBy(c => c.Mechanism)]) { CreatedAt = user?.CreatedAt ?? edit.Image.Version };
        if (limits.RefusalOfUser(edit.Image, after) is var (error, message))
        {
            return new CommandItem(change.User, Guid.Empty, -1, error, message);
        }

        edit.Put(after);
        return new CommandItem(change.User, Guid.Empty, -1, ErrorCode.None);
    }
}
