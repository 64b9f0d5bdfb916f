using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Commands;

/// <summary>Changes quotas, each entity for itself. Names and values were checked by the proposer.</summary>
public sealed record AlterClientQuotas(Guid Id, ImmutableArray<QuotaChange> Changes) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.AlterClientQuotas;

    internal override void Write(MetadataWriter writer) => writer.List(Changes, static (w, change) =>
    {
        Structures.QuotaEntity(w, change.Entity);
        w.List(change.Values, static (w, v) =>
        {
            w.Text(v.Key);
            w.Bool(v.Value is not null);
            w.Double(v.Value ?? 0);
        });
    });

    internal static AlterClientQuotas Read(Guid id, ref MetadataReader reader) => new(id, reader.List(static (ref MetadataReader r) =>
        new QuotaChange(Structures.ReadQuotaEntity(ref r), r.List(static (ref MetadataReader r) => (r.Text(), r.Bool() ? r.Double() : (double?)null)))));

    internal override CommandResult Apply(ImageEdit edit) => CommandResult.Ok with { Items = [.. Changes.Select(c => Alter(edit, c, Limits))] };

    private static CommandItem Alter(ImageEdit edit, QuotaChange change, ImageLimits limits)
    {
        var after = change.ApplyTo(edit.Image.QuotasOf(change.Entity));
        if (limits.RefusalOfQuotas(edit.Image, change.Entity, after) is var (error, message))
        {
            return new CommandItem(change.Entity.ToString(), Guid.Empty, -1, error, message);
        }

        edit.SetQuotas(change.Entity, after);
        return new CommandItem(change.Entity.ToString(), Guid.Empty, -1, ErrorCode.None);
    }
}
