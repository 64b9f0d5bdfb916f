using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tiers;

/// <summary>Why a partition is not backed up. The numbers are stored.</summary>
public enum BackupHoldup
{
    /// <summary>The upload is under way.</summary>
    None = 0,
    Bucket = 1,
    Transaction = 2,

    /// <summary>A new leader's high watermark has not reached the start of its epoch.</summary>
    Replicas = 3,

    /// <summary>The leader's log is fenced.</summary>
    Log = 4,
}

/// <summary>A partition's part in backups. A request that nobody waits for any more is still answered, so none expires.</summary>
/// <param name="AskedAt">The image version of the last <see cref="RequestBackup"/> that has named the partition.</param>
/// <param name="DoneFor">The version of the last request whose records the pointer has.</param>
public readonly record struct BackupState(long AskedAt, long DoneFor, BackupHoldup Holdup)
{
    /// <summary>The image version of the <see cref="CloseTopics"/> since which it takes no records; else 0.</summary>
    public long ClosedAt { get; init; }

    public bool IsAsked => AskedAt > DoneFor;

    public bool IsClosed => ClosedAt != 0;

    /// <summary>The pointer has all records, and no further one can come.</summary>
    public bool IsFinal => IsClosed && DoneFor > ClosedAt;
}

/// <summary>
/// Asks the controller for a catalog, and then the leaders of these partitions for all their records. It needs
/// <see cref="MetadataVersions.Backups"/>.
/// </summary>
public sealed record RequestBackup(Guid Id, ImmutableArray<TopicIdPartition> Partitions) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.RequestBackup;

    // A deletion that frees a full disk waits for it.
    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer) => writer.List(Partitions, static (w, id) =>
        {
            w.Uuid(id.TopicId);
            w.Int(id.Partition);
        });

    internal static RequestBackup Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.List(static (ref MetadataReader r) => new TopicIdPartition(r.Uuid(), r.Int32())));

    internal override CommandResult Apply(ImageEdit edit)
    {
        if (edit.Image.Tiers is not { } tiers)
        {
            return CommandResult.Ok;
        }

        var version = edit.Image.Version;
        edit.SetTiers(tiers with { BackupAt = version });
        foreach (var indexes in Partitions.GroupBy(id => id.TopicId, id => id.Partition))
        {
            if (edit.Image.TopicOrNull(indexes.Key) is not { Pointers.IsEmpty: false } topic)
            {
                continue;
            }

            var pointers = topic.Pointers.ToBuilder();
            foreach (var index in indexes.Where(index => topic.PointerOrNull(index) is not null))
            {
                var backup = pointers[index].Backup with { AskedAt = version, Holdup = BackupHoldup.None };
                pointers[index] = pointers[index] with { Backup = backup };
            }

            edit.Put(topic with { Pointers = pointers.MoveToImmutable() });
        }

        return CommandResult.Ok;
    }
}

/// <param name="DoneFor">Raises <see cref="BackupState.DoneFor"/>.</param>
public sealed record BackupReport(TopicIdPartition Id, LeaderEpoch LeaderEpoch, long DoneFor, BackupHoldup Holdup);

/// <summary>Leaders answer a <see cref="RequestBackup"/>. It needs <see cref="MetadataVersions.Backups"/>.</summary>
public sealed record ReportBackups(Guid Id, ImmutableArray<BackupReport> Reports) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.ReportBackups;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer) => writer.List(Reports, static (w, report) =>
        {
            w.Uuid(report.Id.TopicId);
            w.Int(report.Id.Partition);
            w.Int(report.LeaderEpoch.Value);
            w.Int(report.DoneFor);
            w.Int((int)report.Holdup);
        });

    internal static ReportBackups Read(Guid id, ref MetadataReader reader) =>
        new(
            id,
            reader.List(
                static (ref MetadataReader r) =>
                    new BackupReport(new(r.Uuid(), r.Int32()), new(r.Int32()), r.Int(), (BackupHoldup)r.Int32())
            )
        );

    internal override CommandResult Apply(ImageEdit edit)
    {
        foreach (var reports in Reports.GroupBy(report => report.Id.TopicId))
        {
            if (edit.Image.TopicOrNull(reports.Key) is not { Pointers.IsEmpty: false } topic)
            {
                continue;
            }

            var pointers = topic.Pointers.ToBuilder();
            foreach (var ((_, index), epoch, doneFor, holdup) in reports)
            {
                // A deposed leader's high watermark may lack records.
                if (topic.PointerOrNull(index) is { Backup: var known } && topic.Partitions[index].LeaderEpoch == epoch)
                {
                    var backup = known with { DoneFor = Math.Max(known.DoneFor, doneFor), Holdup = holdup };
                    pointers[index] = pointers[index] with { Backup = backup };
                }
            }

            edit.Put(topic with { Pointers = pointers.MoveToImmutable() });
        }

        return CommandResult.Ok;
    }
}
