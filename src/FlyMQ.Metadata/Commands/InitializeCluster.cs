using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Mirrors;

namespace FlyMQ.Metadata.Commands;

/// <summary>
/// Gives the cluster its id and its feature levels. Each node proposes it at each start: the first id stays, and so does the level of each feature.
/// A feature that a newer release brings is added.
/// </summary>
public sealed record InitializeCluster(Guid Id, Guid ClusterId, ImmutableSortedDictionary<string, short> Features) : MetadataCommand(Id)
{
    /// <summary>See <see cref="ClusterImage.Secret"/>. The first one stays, too.</summary>
    public ImmutableArray<byte> Secret { get; init; } = [];

    /// <summary>The users that a new cluster begins with.</summary>
    public ImmutableArray<UserImage> Users { get; init; } = [];

    public override CommandType Type => CommandType.InitializeCluster;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(ClusterId);
        writer.List(Features, static (w, f) =>
        {
            w.Text(f.Key);
            w.Int(f.Value);
        });
        if (!Secret.IsEmpty || !Users.IsEmpty)
        {
            writer.Bytes(Secret.AsSpan());
            writer.List(Users, Structures.User);
        }
    }

    internal static InitializeCluster Read(Guid id, ref MetadataReader reader) => new(
        id,
        reader.Uuid(),
        reader.List(static (ref MetadataReader r) => KeyValuePair.Create(r.Text(), (short)r.Int())).ToImmutableSortedDictionary(StringComparer.Ordinal))
    {
        Secret = reader.Bytes(),
        Users = reader.List(Structures.ReadUser),
    };

    internal override CommandResult Apply(ImageEdit edit)
    {
        // A single node proposes this before it registers, and its last run must not seem longer by that.
        ClusterHistory.BeginRun(edit, Id, continues: true);
        var image = edit.Image;
        foreach (var user in image.ClusterId == Guid.Empty ? Users : [])
        {
            edit.Put(user);
        }

        edit.SetCluster(
            image.ClusterId == Guid.Empty ? ClusterId : image.ClusterId,
            image.Features.AddRange(Features.Where(f => !image.Features.ContainsKey(f.Key))),
            image.Secret.IsEmpty ? Secret : image.Secret);

        return CommandResult.Ok;
    }
}
