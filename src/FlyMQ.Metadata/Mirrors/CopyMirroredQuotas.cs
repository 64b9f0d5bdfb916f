using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>Remembers the quotas of a mirror's source, and sets those that were not set or removed here.</summary>
public sealed record CopyMirroredQuotas(Guid Id, Guid MirrorId, ImmutableArray<QuotaChange> Quotas)
    : MirrorCommand(Id, MirrorId)
{
    public override CommandType Type => CommandType.CopyMirroredQuotas;

    /// <summary>The values of the source that hold here.</summary>
    public static QuotaChange Following(ClusterImage image, MirrorImage mirror, QuotaChange there)
    {
        var (here, last) = (image.QuotasOf(there.Entity), mirror.Access.QuotasOf(there.Entity));
        var values = there.Values.Where(value =>
            here.TryGetValue(value.Key, out var now)
                ? now == value.Value || (last.TryGetValue(value.Key, out var copied) && now == copied)
                : !last.ContainsKey(value.Key)
        );
        return there with { Values = [.. values] };
    }

    internal override void Write(MetadataWriter writer)
    {
        writer.Uuid(MirrorId);
        new AlterClientQuotas(Id, Quotas).Write(writer);
    }

    internal static CopyMirroredQuotas Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Uuid(), AlterClientQuotas.Read(id, ref reader).Changes);

    protected override CommandResult Apply(ImageEdit edit, MirrorImage mirror)
    {
        if (mirror is not { IsPromoted: false, Settings.CopiesQuotas: true })
        {
            return new CommandResult(ErrorCode.PolicyViolation, $"The mirror '{mirror.Name}' copies no quotas.");
        }

        var known = mirror.Access.Quotas;
        foreach (var quota in Quotas)
        {
            var after = Following(edit.Image, mirror, quota).ApplyTo(edit.Image.QuotasOf(quota.Entity));
            if (Limits.RefusalOfQuotas(edit.Image, quota.Entity, after) is var (error, message))
            {
                return new CommandResult(error, message);
            }

            edit.SetQuotas(quota.Entity, after);
            known = known.SetItem(quota.Entity, quota.ApplyTo(mirror.Access.QuotasOf(quota.Entity)));
        }

        edit.Put(mirror with { Access = mirror.Access with { Quotas = known } });
        return CommandResult.Ok;
    }
}
