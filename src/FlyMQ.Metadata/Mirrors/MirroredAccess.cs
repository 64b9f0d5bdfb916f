using System.Collections.Immutable;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Quotas;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>What a mirror remembers of its source's rights. It needs <see cref="MetadataVersions.MirroredAccess"/>.</summary>
public sealed record MirroredAccess
{
    // Every release has to count alike.
    private const int BytesOfUser = 70;

    public static readonly MirroredAccess None = new();

    /// <summary>The source's rules. A promotion puts their patterns in force, also when the source is gone.</summary>
    public ImmutableSortedSet<AclRule> Rules { get; init; } = [];

    /// <summary>The users that it has copied. One that is missing was deleted here, and is not copied again.</summary>
    public ImmutableSortedSet<string> Users { get; init; } = ImmutableSortedSet.Create<string>(StringComparer.Ordinal);

    /// <summary>The source's last values. A quota that differs from its value here was changed here, and stays.</summary>
    public ImmutableSortedDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>> Quotas { get; init; } =
        ImmutableSortedDictionary<QuotaEntity, ImmutableSortedDictionary<string, double>>.Empty;

    /// <summary>What the source has taken over from this cluster. See <see cref="Handover.Digests"/>.</summary>
    public ImmutableArray<long> HandedOver { get; init; } = [];

    public bool IsEmpty => Rules.IsEmpty && Users.IsEmpty && Quotas.IsEmpty && HandedOver.IsEmpty;

    public long Bytes =>
        Rules.Sum(rule => rule.Bytes)
        + ((long)HandedOver.Length * sizeof(long))
        + Users.Sum(name => BytesOfUser + (sizeof(char) * (long)name.Length))
        + Quotas.Sum(quota => ImageLimits.SizeOf(quota.Key, quota.Value));

    public static void Write(MetadataWriter writer, MirroredAccess access)
    {
        writer.List(access.Rules, Structures.Acl);
        writer.List(access.Users, static (w, name) => w.Text(name));
        writer.List(access.Quotas, static (w, quota) =>
        {
            Structures.QuotaEntity(w, quota.Key);
            w.List(quota.Value, static (w, value) =>
            {
                w.Text(value.Key);
                w.Double(value.Value);
            });
        });
        if (!access.HandedOver.IsEmpty)
        {
            Handover.WriteDigests(writer, access.HandedOver);
        }
    }

    public static MirroredAccess Read(ref MetadataReader reader) =>
        new()
        {
            Rules = [.. reader.List(Structures.ReadAcl)],
            Users = None.Users.Union(reader.List(static (ref MetadataReader r) => r.Text())),
            Quotas = None.Quotas.SetItems(
                reader.List(
                    static (ref MetadataReader r) =>
                        KeyValuePair.Create(Structures.ReadQuotaEntity(ref r), ImageCodec.ReadQuotas(ref r))
                )
            ),
            HandedOver = Handover.ReadDigests(ref reader),
        };

    public ImmutableSortedDictionary<string, double> QuotasOf(QuotaEntity entity) =>
        Quotas.GetValueOrDefault(entity) ?? ClusterImage.Empty.QuotasOf(entity);

    /// <summary>Forgets the users and quotas that follow no more.</summary>
    public MirroredAccess Under(MirrorSettings settings) =>
        this with
        {
            Users = settings.CopiesUsers ? Users : None.Users,
            Quotas = settings.CopiesQuotas ? Quotas : None.Quotas,
        };
}
