using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Quorum.Nodes;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.ShareGroups.Letters;

/// <summary>Asks a partition's leader to redrive or discard dead jobs of a share group.</summary>
public sealed record ChangeDead(ShareKey Key, DeadChoice Choice) : INodeMessage<ChangeDead>
{
    public static ChangeDead Read(ref MetadataReader reader) =>
        new(
            ShareKey.Read(ref reader),
            new DeadChoice(
                Discards: reader.Bool(),
                IsDryRun: reader.Bool(),
                SinceMs: reader.Int(),
                (Death)reader.Int32(),
                reader.Bool() ? reader.List(static (ref MetadataReader offsets) => offsets.Int()) : null
            )
        );

    public void Write(MetadataWriter writer)
    {
        Key.Write(writer);
        writer.Bool(Choice.Discards);
        writer.Bool(Choice.IsDryRun);
        writer.Int(Choice.SinceMs);
        writer.Int((int)Choice.Reason);
        writer.Bool(Choice.Offsets is not null);
        if (Choice.Offsets is { } offsets)
        {
            writer.List(offsets, static (fields, offset) => fields.Int(offset));
        }
    }
}

public sealed record ChangedDead(ErrorCode Error, DeadOutcome Outcome = default) : INodeMessage<ChangedDead>
{
    public static ChangedDead Read(ref MetadataReader reader) =>
        new((ErrorCode)reader.Int32(), new DeadOutcome(reader.Int(), reader.Int(), reader.Int()));

    public void Write(MetadataWriter writer)
    {
        writer.Int((int)Error);
        writer.Int(Outcome.Jobs);
        writer.Int(Outcome.WithoutRecord);
        writer.Int(Outcome.NotDead);
    }
}
