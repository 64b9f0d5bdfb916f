using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tiers;

public enum LossStage
{
    /// <summary>The bucket has all that the pointer needs.</summary>
    None = 0,

    /// <summary>The leader has yet to mend it.</summary>
    Found = 1,

    /// <summary>The leader cannot mend it. Followers upload what their logs have.</summary>
    Unmended = 2,

    /// <summary>An operator has agreed that readers skip these offsets.</summary>
    GivenUp = 3,
}

/// <summary>The records of a partition that the bucket lacks.</summary>
/// <param name="Start">The first lost offset.</param>
/// <param name="End">The offset after the last. Whole records may lie between the two.</param>
/// <param name="Offsets">The number of lost offsets.</param>
public sealed record TierLoss(TopicIdPartition Id, LossStage Stage, Offset Start, Offset End, long Offsets)
{
    /// <summary>Ranges that a reader has found damaged. A listing does not show that.</summary>
    public ImmutableArray<ObjectId> Suspects { get; init; } = [];

    public static TierLoss NoneOf(TopicIdPartition id) => new(id, LossStage.None, Offset.Zero, Offset.Zero, 0);

    /// <summary>Those whose records have not been deleted since.</summary>
    public static IEnumerable<TierLoss> In(ClusterImage image) =>
        from loss in image.Tiers?.Losses.Values ?? []
        where loss.Matters(image)
        orderby loss.Id.TopicId, loss.Id.Partition
        select loss;

    public bool Matters(ClusterImage image) => image.PointerOrNull(Id)?.Start < End;

    public bool Covers(TierLoss other) => Start <= other.Start && other.End <= End && other.Offsets <= Offsets;

    public static void Write(MetadataWriter writer, TierLoss loss)
    {
        writer.Uuid(loss.Id.TopicId);
        writer.Int(loss.Id.Partition);
        writer.Int((int)loss.Stage);
        writer.Int(loss.Start.Value);
        writer.Int(loss.End.Value);
        writer.Int(loss.Offsets);
        writer.List(loss.Suspects, TierCodec.Write);
    }

    public static TierLoss Read(ref MetadataReader reader) =>
        new(
            new(reader.Uuid(), reader.Int32()),
            (LossStage)reader.Int32(),
            new(reader.Int()),
            new(reader.Int()),
            reader.Int()
        )
        {
            Suspects = reader.List(TierCodec.ReadId),
        };
}

/// <summary>Tells all nodes what the bucket lacks, or no longer lacks. It needs <see cref="MetadataVersions.Backups"/>.</summary>
public sealed record ReportLosses(Guid Id, ImmutableArray<TierLoss> Losses) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.ReportLosses;

    // Disks fill up until a loss is mended.
    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer) => writer.List(Losses, TierLoss.Write);

    internal static ReportLosses Read(Guid id, ref MetadataReader reader) => new(id, reader.List(TierLoss.Read));

    internal override CommandResult Apply(ImageEdit edit)
    {
        if (edit.Image.Tiers is not { } tiers)
        {
            return CommandResult.Ok;
        }

        var losses = tiers.Losses;
        foreach (var loss in Losses)
        {
            var known = losses.GetValueOrDefault(loss.Id) is { } stored && stored.Matters(edit.Image) ? stored : null;
            if (loss.Stage == LossStage.GivenUp && (known is not { Stage: > LossStage.Found } || !loss.Covers(known)))
            {
                return new CommandResult(ErrorCode.InvalidUpdateVersion, "The loss has changed meanwhile. Try again.");
            }

            if (loss.Stage == LossStage.None || !loss.Matters(edit.Image))
            {
                losses = losses.Remove(loss.Id);
            }
            else if (known is null || known.Stage <= loss.Stage || !known.Covers(loss))
            {
                // An operator's word holds for the records that it has named, and for no others.
                losses = losses.SetItem(loss.Id, loss);
            }
        }

        edit.SetTiers(tiers with { Losses = losses });
        return CommandResult.Ok;
    }
}
