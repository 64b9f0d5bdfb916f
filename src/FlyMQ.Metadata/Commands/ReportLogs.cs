using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Commands;

/// <param name="LeaderEpoch">An epoch without a leader. The replica has seen it, so its log does not grow.</param>
public sealed record ReportedLog(TopicIdPartition Id, LeaderEpoch LeaderEpoch, LogReport Log);

/// <summary>
/// A broker says where its unverified replicas end. The report that completes a comparison elects the leader.
/// </summary>
public sealed record ReportLogs(Guid Id, int BrokerId, long BrokerEpoch, ImmutableArray<ReportedLog> Logs)
    : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.ReportLogs;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer)
    {
        writer.Int(BrokerId);
        writer.Int(BrokerEpoch);
        writer.List(Logs, static (w, reported) =>
        {
            w.Uuid(reported.Id.TopicId);
            w.Int(reported.Id.Partition);
            w.Int(reported.LeaderEpoch.Value);
            Structures.Report(w, reported.Log);
        });
    }

    internal static ReportLogs Read(Guid id, ref MetadataReader reader) =>
        new(
            id,
            reader.Int32(),
            reader.Int(),
            reader.List(
                static (ref MetadataReader r) =>
                    new ReportedLog(new(r.Uuid(), r.Int32()), new(r.Int32()), Structures.ReadReport(ref r))
            )
        );

    internal override CommandResult Apply(ImageEdit edit)
    {
        if (Registrations.Check(edit.Image, BrokerId, BrokerEpoch) is { } refusal)
        {
            return refusal;
        }

        PartitionEdits.Apply(edit, Logs, static log => log.Id, ErrorCode.UnknownTopicId, Note);
        return CommandResult.Ok;
    }

    private (ErrorCode, PartitionImage) Note(Leaderships topic, PartitionImage partition, ReportedLog reported)
    {
        if (
            partition.HasLeader
            || partition.LeaderEpoch != reported.LeaderEpoch
            || partition.UnverifiedOrNull(BrokerId) is not { } replica
        )
        {
            return (ErrorCode.FencedLeaderEpoch, partition);
        }

        var unverified = partition.Unverified.Replace(replica, replica with { Log = reported.Log });
        return (
            ErrorCode.None,
            partition with
            {
                Unverified = unverified,
                PartitionEpoch = partition.PartitionEpoch + 1,
            }
        );
    }
}
