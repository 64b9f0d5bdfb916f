using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tiers;

/// <summary>A leader's change of one pointer.</summary>
/// <param name="Revision">That of the pointer which the leader has built on.</param>
/// <param name="Start">Raises the pointer's start.</param>
public sealed record TierChange(TopicIdPartition Id, LeaderEpoch LeaderEpoch, long Revision, Offset Start)
{
    /// <summary>Null if only the start or the bytes change.</summary>
    public ManifestLink? Manifest { get; init; }

    /// <summary>With a manifest, the bytes that it adds, or takes away. Else the pointer's bytes, or −1 if they are not known.</summary>
    public long Bytes { get; init; } = -1;
}

/// <summary>
/// Leaders commit uploads and cleaned ranges, and raise start offsets. Each change is judged for itself.
/// </summary>
public sealed record CommitTier(Guid Id, ImmutableArray<TierChange> Changes) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.CommitTier;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer) => writer.List(Changes, static (w, change) =>
        {
            w.Uuid(change.Id.TopicId);
            w.Int(change.Id.Partition);
            w.Int(change.LeaderEpoch.Value);
            w.Int(change.Revision);
            w.Int(change.Start.Value);
            w.Int(change.Bytes);
            TierCodec.Write(w, change.Manifest);
        });

    internal static CommitTier Read(Guid id, ref MetadataReader reader) =>
        new(
            id,
            reader.List(
                static (ref MetadataReader r) =>
                    new TierChange(new(r.Uuid(), r.Int32()), new(r.Int32()), r.Int(), new(r.Int()))
                    {
                        Bytes = r.Int(),
                        Manifest = TierCodec.ReadManifestOrNull(ref r),
                    }
            )
        );

    internal override CommandResult Apply(ImageEdit edit)
    {
        var items = new CommandItem[Changes.Length];
        foreach (var ofTopic in Changes.Index().GroupBy(each => each.Item.Id.TopicId))
        {
            var topic = edit.Image.TopicOrNull(ofTopic.Key);
            ImmutableArray<TierPointer>.Builder? changed = null;
            foreach (var (place, change) in ofTopic)
            {
                var index = change.Id.Partition;
                var pointer = topic?.PointerOrNull(index) is { } stored ? changed?[index] ?? stored : null;
                var error = pointer is null
                    ? ErrorCode.UnknownTopicOrPartition
                    : Judge(change, pointer, topic!.Partitions[index], edit.Image);
                if (error == ErrorCode.None)
                {
                    (changed ??= topic!.Pointers.ToBuilder())[index] = Changed(pointer!, change, edit.Image.Version);
                }

                items[place] = new CommandItem("", ofTopic.Key, index, error);
            }

            if (changed is not null)
            {
                edit.Put(topic! with { Pointers = changed.MoveToImmutable() });
            }
        }

        return CommandResult.Ok with
        {
            Items = [.. items],
        };
    }

    private static ErrorCode Judge(TierChange change, TierPointer pointer, PartitionImage state, ClusterImage image) =>
        change.Manifest switch
        {
            _ when change.LeaderEpoch != state.LeaderEpoch => ErrorCode.FencedLeaderEpoch,
            null => ErrorCode.None,
            _ when change.Revision != pointer.Revision => ErrorCode.InvalidUpdateVersion,
            // A sweep may have deleted the upload's objects.
            var manifest when manifest.Id.Version < image.Tiers!.Fence => ErrorCode.InvalidUpdateVersion,
            _ when image.Tiers!.Stranger is not null => ErrorCode.InconsistentClusterId,
            var manifest when !Advances(manifest, pointer, image) => ErrorCode.InvalidRequest,
            _ => ErrorCode.None,
        };

    // An upload raises the end, and the cleaner and a repair keep it. A repair may bring back uncleaned records.
    private static bool Advances(ManifestLink next, TierPointer pointer, ClusterImage image) =>
        (
            next.CleanedBelow >= pointer.CleanedBelow
            || (next.Rewrites > pointer.Rewrites && MetadataVersions.Of(image) >= MetadataVersions.Backups)
        )
        && next.CleanedBelow <= next.End
        && (
            next.Rewrites == pointer.Rewrites
                ? next.End > pointer.End
                : next.Rewrites == pointer.Rewrites + 1 && next.End == pointer.End
        );

    private static TierPointer Changed(TierPointer pointer, TierChange change, long version)
    {
        pointer = pointer with { Start = Offset.Max(pointer.Start, change.Start) };
        var bytes = pointer.HasRecords ? pointer.Bytes : 0;
        if (change.Manifest is { } manifest)
        {
            // A deletion may have overtaken the upload.
            bytes = pointer.Start < manifest.End ? Math.Max(0, bytes + change.Bytes) : 0;
            return pointer with { Manifest = manifest, Revision = version, Bytes = bytes };
        }

        var isCounted = change.Bytes >= 0 && change.Revision == pointer.Revision && change.Start == pointer.Start;
        return pointer with { Bytes = isCounted ? change.Bytes : bytes };
    }
}
