using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Quotas;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>
/// The rules, users and quotas that this cluster took over from a source when it was promoted. When that source fails
/// back, those of them that it has not changed since follow this cluster.
/// </summary>
/// <param name="Digests">A hash of each, which tells nothing to a cluster that does not have the same.</param>
public sealed record Handover(string SourceClusterId, ImmutableArray<long> Digests)
{
    /// <summary>Notes what a mirror has brought, in the place of an earlier note of the same source.</summary>
    public static void Note(ImageEdit edit, MirrorImage mirror)
    {
        var (image, source) = (edit.Image, mirror.SourceClusterId);
        ImmutableArray<long> digests =
        [
            .. mirror.Access.Rules.Where(image.Acls.Contains).Select(DigestOf),
            .. image.Users.Values.Where(user => user.CopiedFrom == source).Select(DigestOf),
            .. mirror.Access.Quotas.SelectMany(quota => quota.Value, (quota, value) => DigestOf(quota.Key, value)),
        ];
        if (!digests.IsEmpty)
        {
            var others = image.Handovers.Where(earlier => earlier.SourceClusterId != source);
            edit.SetHandovers([.. others.TakeLast(CreateMirror.MaxMirrors - 1), new(source, digests)]);
        }
    }

    /// <summary>Adds a new mirror, and makes what its source has taken over from this cluster a copy of the source's.</summary>
    /// <param name="told">The source's <see cref="Digests"/> for this cluster.</param>
    public static void Begin(ImageEdit edit, MirrorImage mirror, ImmutableArray<long> told)
    {
        if (told.IsEmpty)
        {
            edit.Put(mirror);
            return;
        }

        var (image, source, digests) = (edit.Image, mirror.SourceClusterId, told.ToHashSet());
        var rules = image.Acls.Where(rule =>
            rule.ResourceType is AclResourceType.Topic or AclResourceType.Group or AclResourceType.TransactionalId
            && !image.Mirrors.Values.Any(other => !other.IsPromoted && other.Acls.Contains(rule))
            && digests.Contains(DigestOf(rule))
        );
        edit.SetLeftAcls(image.LeftAcls.SetItems(rules.Select(rule => KeyValuePair.Create(rule, source))));
        foreach (var user in image.Users.Values.Where(user => digests.Contains(DigestOf(user))))
        {
            if (!image.Mirrors.Values.Any(other => !other.IsPromoted && other.SourceClusterId == user.CopiedFrom))
            {
                edit.Put(user with { CopiedFrom = source });
            }
        }

        var quotas =
            from quota in image.Quotas
            let changed = quota.Value.Where(value => !digests.Contains(DigestOf(quota.Key, value)))
            let taken = quota.Value.RemoveRange(changed.Select(value => value.Key))
            where !taken.IsEmpty
            select KeyValuePair.Create(quota.Key, taken);
        var access = mirror.Access with { Quotas = mirror.Access.Quotas.SetItems(quotas), HandedOver = told };
        edit.Put(mirror with { Access = access.Under(mirror.Settings) });
    }

    /// <summary>The rules of a mirror's source that it has taken over from this cluster.</summary>
    public static IEnumerable<AclRule> ReturningRules(MirroredAccess access) =>
        access.HandedOver.IsEmpty ? [] : access.Rules.IntersectBy(access.HandedOver, DigestOf);

    public static void Write(MetadataWriter writer, Handover handover)
    {
        writer.Text(handover.SourceClusterId);
        WriteDigests(writer, handover.Digests);
    }

    public static Handover Read(ref MetadataReader reader) => new(reader.Text(), ReadDigests(ref reader));

    public static void WriteDigests(MetadataWriter writer, ImmutableArray<long> digests) =>
        writer.List(digests, static (w, digest) => w.Int(digest));

    public static ImmutableArray<long> ReadDigests(ref MetadataReader reader) =>
        reader.List(static (ref MetadataReader r) => r.Int());

    private static long DigestOf(AclRule rule) => DigestOf("rule", writer => Structures.Acl(writer, rule));

    // The keys depend on a random salt, so no password can be guessed from this.
    private static long DigestOf(UserImage user) =>
        DigestOf("user", writer => Structures.User(writer, new UserImage(user.Name, user.Credentials)));

    private static long DigestOf(QuotaEntity entity, KeyValuePair<string, double> value) => DigestOf("quota", writer =>
        {
            Structures.QuotaEntity(writer, entity);
            writer.Text(value.Key);
            writer.Double(value.Value);
        });

    private static long DigestOf(string kind, Action<MetadataWriter> write)
    {
        var writer = new MetadataWriter();
        writer.Text(kind);
        write(writer);
        return BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(writer.Written.Span));
    }
}
