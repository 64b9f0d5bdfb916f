using System.Buffers;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Commands;

/// <summary>
/// A command as bytes: format (1), a head structure (type, version, id, trace parent) and a body structure. Throws
/// <see cref="MetadataFormatException"/> for what this release cannot read: skipping a command would make replicas differ.
/// </summary>
public static class CommandCodec
{
    /// <summary>The maximum size of a command. Every node stores it in its log, reads it at its start, and holds its effect in memory.</summary>
    public const int MaxBytes = 8 << 20;

    private const byte Format = 1;

    /// <summary>The bytes of a command that is proposed now, under the bounds of this node; or why it is refused.</summary>
    public static CommandResult? TryEncode(MetadataCommand command, ImageLimits limits, out ReadOnlyMemory<byte> bytes)
    {
        bytes = Encode(command with { Limits = command.LimitsOn(limits) });
        return bytes.Length <= MaxBytes
            ? null
            : new CommandResult(
                ErrorCode.InvalidRequest, $"The change takes {bytes.Length} bytes of the metadata log; accepted: at most {MaxBytes}. Ask for it in several requests.");
    }

    public static ReadOnlyMemory<byte> Encode(MetadataCommand command)
    {
        var writer = new MetadataWriter();
        writer.Byte(Format);
        writer.Struct(command, static (w, c) =>
        {
            w.UInt((ulong)c.Type);
            w.UInt((ulong)c.Version);
            w.Uuid(c.Id);
            w.Text(c.TraceParent);
            if (c.Limits != ImageLimits.None)
            {
                Structures.Limits(w, c.Limits);
            }
        });
        writer.Struct(command, static (w, c) => c.Write(w));
        return writer.Written;
    }

    public static MetadataCommand Decode(ReadOnlyMemory<byte> bytes) => Decode(bytes.Span);

    public static MetadataCommand Decode(in ReadOnlySequence<byte> bytes) =>
        bytes.IsSingleSegment ? Decode(bytes.FirstSpan) : Decode(bytes.ToArray());

    private static MetadataCommand Decode(ReadOnlySpan<byte> bytes)
    {
        var reader = new MetadataReader(bytes);
        if (reader.Byte() is var format and not Format)
        {
            throw new MetadataFormatException($"command format {format} is not known (known: {Format})");
        }

        var head = reader.Struct(static (ref MetadataReader r) =>
            (Type: (CommandType)r.UInt(), Version: r.UInt(), Id: r.Uuid(), TraceParent: r.TextOrNull(), Limits: r.AtEnd ? ImageLimits.None : Structures.ReadLimits(ref r)));
        return head switch
        {
            (CommandType.InitializeCluster, 1, _, _, _) => reader.Struct((ref MetadataReader r) => InitializeCluster.Read(head.Id, ref r)),
            (CommandType.FinalizeMetadataVersion, 1, _, _, _) => reader.Struct((ref MetadataReader r) => FinalizeMetadataVersion.Read(head.Id, ref r)),
            (CommandType.RecoverCluster, 1, _, _, _) => reader.Struct((ref MetadataReader r) => RecoverCluster.Read(head.Id, ref r)),
            (CommandType.RegisterBroker, 1, _, _, _) => reader.Struct((ref MetadataReader r) => RegisterBroker.Read(head.Id, ref r)),
            (CommandType.ChangeBrokerState, 1, _, _, _) => reader.Struct((ref MetadataReader r) => ChangeBrokerState.Read(head.Id, ref r)),
            (CommandType.UnregisterBroker, 1, _, _, _) => reader.Struct((ref MetadataReader r) => UnregisterBroker.Read(head.Id, ref r)),
            (CommandType.CreateTopics, 1, _, _, _) => reader.Struct((ref MetadataReader r) => CreateTopics.Read(head.Id, ref r)),
            (CommandType.DeleteTopics, 1, _, _, _) => reader.Struct((ref MetadataReader r) => DeleteTopics.Read(head.Id, ref r)),
            (CommandType.CreatePartitions, 1, _, _, _) => reader.Struct((ref MetadataReader r) => CreatePartitions.Read(head.Id, ref r)),
            (CommandType.AlterConfigs, 1, _, _, _) => reader.Struct((ref MetadataReader r) => AlterConfigs.Read(head.Id, ref r)),
            (CommandType.AllocateProducerIds, 1, _, _, _) => reader.Struct((ref MetadataReader r) => AllocateProducerIds.Read(head.Id, ref r)),
            (CommandType.AlterPartition, 1, _, _, _) => reader.Struct((ref MetadataReader r) => AlterPartition.Read(head.Id, ref r)),
            (CommandType.WithdrawReplicas, 1, _, _, _) => reader.Struct((ref MetadataReader r) => WithdrawReplicas.Read(head.Id, ref r)),
            (CommandType.ReassignPartitions, 1, _, _, _) => reader.Struct((ref MetadataReader r) => ReassignPartitions.Read(head.Id, ref r)),
            (CommandType.ReportLogs, 1, _, _, _) => reader.Struct((ref MetadataReader r) => ReportLogs.Read(head.Id, ref r)),
            (CommandType.DemoteBroker, 1, _, _, _) => reader.Struct((ref MetadataReader r) => DemoteBroker.Read(head.Id, ref r)),
            (CommandType.AdvanceGeneration, 1, _, _, _) => reader.Struct((ref MetadataReader r) => AdvanceGeneration.Read(head.Id, ref r)),
            (CommandType.ReplaceLeaders, 1, _, _, _) => reader.Struct((ref MetadataReader r) => ReplaceLeaders.Read(head.Id, ref r)),
            (CommandType.CreateAcls, 1, _, _, _) => reader.Struct((ref MetadataReader r) => CreateAcls.Read(head.Id, ref r)),
            (CommandType.DeleteAcls, 1, _, _, _) => reader.Struct((ref MetadataReader r) => DeleteAcls.Read(head.Id, ref r)),
            (CommandType.ElectLeaders, 1, _, _, _) => (MetadataCommand)reader.Struct((ref MetadataReader r) => ElectLeaders.Read(head.Id, ref r)),
            (CommandType.AlterScramCredentials, 1, _, _, _) => reader.Struct((ref MetadataReader r) => AlterScramCredentials.Read(head.Id, ref r)),
            (CommandType.KeepAuditHead, 1, _, _, _) => reader.Struct((ref MetadataReader r) => KeepAuditHead.Read(head.Id, ref r)),
            (CommandType.AlterClientQuotas, 1, _, _, _) => reader.Struct((ref MetadataReader r) => AlterClientQuotas.Read(head.Id, ref r)),
            (CommandType.RegisterSchema, 1, _, _, _) => reader.Struct((ref MetadataReader r) => RegisterSchema.Read(head.Id, ref r)),
            (CommandType.DeleteSchemas, 1, _, _, _) => reader.Struct((ref MetadataReader r) => DeleteSchemas.Read(head.Id, ref r)),
            (CommandType.CopyMirroredSchemas, 1, _, _, _) => reader.Struct((ref MetadataReader r) => CopyMirroredSchemas.Read(head.Id, ref r)),
            (CommandType.ReserveSchemaIds, 1, _, _, _) => reader.Struct((ref MetadataReader r) => new ReserveSchemaIds(head.Id, r.Int())),
            (CommandType.SetSchemaSettings, 1, _, _, _) => reader.Struct((ref MetadataReader r) => SetSchemaSettings.Read(head.Id, ref r)),
            (CommandType.CreateMirror, 1, _, _, _) => reader.Struct((ref MetadataReader r) => CreateMirror.Read(head.Id, ref r)),
            (CommandType.UpdateMirror, 1, _, _, _) => reader.Struct((ref MetadataReader r) => UpdateMirror.Read(head.Id, ref r)),
            (CommandType.DeleteMirror, 1, _, _, _) => reader.Struct((ref MetadataReader r) => new DeleteMirror(head.Id, r.Uuid())),
            (CommandType.CreateMirroredTopics, 1, _, _, _) => reader.Struct((ref MetadataReader r) => CreateMirroredTopics.Read(head.Id, ref r)),
            (CommandType.GrowMirroredTopics, 1, _, _, _) => reader.Struct((ref MetadataReader r) => GrowMirroredTopics.Read(head.Id, ref r)),
            (CommandType.PromoteMirroredTopics, 1, _, _, _) => reader.Struct((ref MetadataReader r) => PromoteMirroredTopics.Read(head.Id, ref r)),
            (CommandType.ReportMirroredPartitions, 1, _, _, _) => reader.Struct((ref MetadataReader r) => ReportMirroredPartitions.Read(head.Id, ref r)),
            (CommandType.CopyMirroredAcls, 1, _, _, _) => reader.Struct((ref MetadataReader r) => CopyMirroredAcls.Read(head.Id, ref r)),
            (CommandType.CopyMirroredUsers, 1, _, _, _) => reader.Struct((ref MetadataReader r) => CopyMirroredUsers.Read(head.Id, ref r)),
            (CommandType.CopyMirroredQuotas, 1, _, _, _) => reader.Struct((ref MetadataReader r) => CopyMirroredQuotas.Read(head.Id, ref r)),
            (CommandType.RetryMirroredTopics, 1, _, _, _) => reader.Struct((ref MetadataReader r) => RetryMirroredTopics.Read(head.Id, ref r)),
            (CommandType.SaveMirroredTopics, 1, _, _, _) => reader.Struct((ref MetadataReader r) => SaveMirroredTopics.Read(head.Id, ref r)),
            (CommandType.MarkMirrorSource, 1, _, _, _) => reader.Struct((ref MetadataReader r) => MarkMirrorSource.Read(head.Id, ref r)),
            (CommandType.CommitTier, 1, _, _, _) => reader.Struct((ref MetadataReader r) => CommitTier.Read(head.Id, ref r)),
            (CommandType.ReserveCatalog, 1, _, _, _) => reader.Struct((ref MetadataReader r) => ReserveCatalog.Read(head.Id, ref r)),
            (CommandType.AnnounceCatalog, 1, _, _, _) => reader.Struct((ref MetadataReader r) => AnnounceCatalog.Read(head.Id, ref r)),
            (CommandType.AdoptCatalog, 1, _, _, _) => reader.Struct((ref MetadataReader r) => AdoptCatalog.Read(head.Id, ref r)),
            (CommandType.DisownBucket, 1, _, _, _) => new DisownBucket(head.Id),
            (CommandType.ReportLosses, 1, _, _, _) => reader.Struct((ref MetadataReader r) => ReportLosses.Read(head.Id, ref r)),
            (CommandType.HoldPartitions, 1, _, _, _) => reader.Struct((ref MetadataReader r) => HoldPartitions.Read(head.Id, ref r)),
            (CommandType.ExpireCatalogs, 1, _, _, _) => reader.Struct((ref MetadataReader r) => ExpireCatalogs.Read(head.Id, ref r)),
            (CommandType.CloseTopics, 1, _, _, _) => reader.Struct((ref MetadataReader r) => CloseTopics.Read(head.Id, ref r)),
            (CommandType.RequestBackup, 1, _, _, _) => reader.Struct((ref MetadataReader r) => RequestBackup.Read(head.Id, ref r)),
            (CommandType.ReportBackups, 1, _, _, _) => reader.Struct((ref MetadataReader r) => ReportBackups.Read(head.Id, ref r)),
            (CommandType.EmptyTrash, 1, _, _, _) => reader.Struct((ref MetadataReader r) => EmptyTrash.Read(head.Id, ref r)),
            (CommandType.NoteInheritedConfigs, 1, _, _, _) => reader.Struct((ref MetadataReader r) => NoteInheritedConfigs.Read(head.Id, ref r)),
            (CommandType.ChangeRetentionHolds, 1, _, _, _) => reader.Struct((ref MetadataReader r) => ChangeRetentionHolds.Read(head.Id, ref r)),
            (CommandType.RestoreTopic, 1, _, _, _) => reader.Struct((ref MetadataReader r) => RestoreTopic.Read(head.Id, ref r)),
            (CommandType.ForgetSources, 1, _, _, _) => reader.Struct((ref MetadataReader r) => ForgetSources.Read(head.Id, ref r)),
            (CommandType.FenceUploads, 1, _, _, _) => new FenceUploads(head.Id),
            _ => throw new MetadataFormatException($"command {head.Type} version {head.Version} is not known to this release"),
        } with { TraceParent = head.TraceParent, Limits = head.Limits };
    }
}
