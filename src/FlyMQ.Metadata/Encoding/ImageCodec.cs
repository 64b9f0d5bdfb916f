using System.Buffers.Binary;
using System.Collections.Immutable;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Encoding;

/// <summary>
/// A whole image as bytes, for snapshots: magic, format, one structure, and the CRC-32C of all before it. Topics go in order of their
/// names, so that equal images have equal bytes.
/// </summary>
public static class ImageCodec
{
    private static ReadOnlySpan<byte> Magic => "FlyMQ image\n"u8;

    private const byte Format = 1;

    public static ReadOnlyMemory<byte> Encode(ClusterImage image)
    {
        var writer = new MetadataWriter(MetadataWriter.CapacityFor(image, Write) + sizeof(uint));
        Write(writer, image);
        var crc = Crc32C.Compute(writer.Written.Span);
        Span<byte> tail = stackalloc byte[4];
        BinaryPrimitives.WriteUInt32LittleEndian(tail, crc);
        foreach (var b in tail)
        {
            writer.Byte(b);
        }

        return writer.Written;
    }

    private static void Write(MetadataWriter writer, ClusterImage image)
    {
        foreach (var b in Magic)
        {
            writer.Byte(b);
        }

        writer.Byte(Format);
        writer.Struct(image, static (w, i) =>
        {
            w.Int(i.Version);
            w.Uuid(i.ClusterId);
            w.Int(i.NextProducerId);
            w.List(i.Features, static (w, f) =>
            {
                w.Text(f.Key);
                w.Int(f.Value);
            });
            w.List([.. i.Brokers.Values], Structures.Broker);
            w.List([.. i.Topics.Values.OrderBy(t => t.Name, StringComparer.Ordinal)], Structures.Topic);
            w.List(i.Configs, static (w, c) =>
            {
                w.Int((sbyte)c.Key.Type);
                w.Text(c.Key.Name);
                w.Map(c.Value);
            });
            w.List([.. i.Recent.InOrder], Structures.Result);
            w.List([.. i.Deleted.InOrder], static (w, id) => w.Uuid(id));
            w.List([.. i.Users.Values], Structures.User);
            w.Bytes(i.Secret.AsSpan());
            w.List(i.Acls, Structures.Acl);
            w.List(i.AuditHeads, static (w, h) =>
            {
                w.Int(h.Key);
                w.Int(h.Value.Seq);
                w.Text(h.Value.Hash);
            });
            w.List(i.Quotas, static (w, q) =>
            {
                Structures.QuotaEntity(w, q.Key);
                w.List(q.Value, static (w, v) =>
                {
                    w.Text(v.Key);
                    w.Double(v.Value);
                });
            });
            var hasHistory = i.History != ClusterHistory.None;
            var hasMirrors = !i.Mirrors.IsEmpty || !i.LeftAcls.IsEmpty || !i.Handovers.IsEmpty || hasHistory;
            // Nodes compare these bytes, and one of an earlier release writes nothing here.
            if (!ReferenceEquals(i.Schemas, SchemaImage.Empty))
            {
                w.Struct(i.Schemas, SchemaCodec.Write);
            }
            else if (i.Tiers is not null || hasMirrors)
            {
                w.Struct(i.Schemas, static (_, _) => { });
            }

            if (i.Tiers is { } tiers)
            {
                w.Struct(tiers, TierCodec.Write);
            }
            else if (hasMirrors)
            {
                w.Struct(i, static (_, _) => { });
            }

            if (hasMirrors)
            {
                w.List([.. i.Mirrors.Values], MirrorCodec.Write);
            }

            if (!i.LeftAcls.IsEmpty || !i.Handovers.IsEmpty || hasHistory)
            {
                w.List(i.LeftAcls, static (w, left) =>
                {
                    w.Struct(left.Key, Structures.Acl);
                    w.Text(left.Value);
                });
                w.List(i.Handovers, Handover.Write);
            }

            if (hasHistory)
            {
                w.Struct(i.History, ClusterHistory.Write);
            }
        });
    }

    /// <exception cref="MetadataFormatException">Damaged, or of a format this release does not know.</exception>
    public static ClusterImage Decode(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length < Magic.Length + 5 || !bytes.StartsWith(Magic))
        {
            throw new MetadataFormatException("these bytes are not a FlyMQ metadata snapshot");
        }

        if (bytes[Magic.Length] is var format and not Format)
        {
            throw new MetadataFormatException($"snapshot format {format} is not known (known: {Format})");
        }

        if (Crc32C.Compute(bytes[..^4]) != BinaryPrimitives.ReadUInt32LittleEndian(bytes[^4..]))
        {
            throw new MetadataFormatException("the metadata snapshot does not match its checksum");
        }

        var reader = new MetadataReader(bytes[(Magic.Length + 1)..^4]);
        return reader.Struct(static (ref MetadataReader r) =>
        {
            var image = new ClusterImage
            {
                Version = r.Int(),
                ClusterId = r.Uuid(),
                NextProducerId = r.Int(),
                Features = r.List(static (ref MetadataReader r) => KeyValuePair.Create(r.Text(), (short)r.Int())).ToImmutableSortedDictionary(StringComparer.Ordinal),
                Brokers = r.List(Structures.ReadBroker).ToImmutableSortedDictionary(b => b.Id, b => b),
            };
            image = WithTopics(image, r.List(Structures.ReadTopic));
            var configs = r.List(static (ref MetadataReader r) => KeyValuePair.Create(new ConfigResource((ConfigResourceType)r.Int(), r.Text()), r.Map()));
            image = image with
            {
                Configs = configs.ToImmutableSortedDictionary(),
                ConfigBytes = image.ConfigBytes + configs.Sum(c => ImageLimits.SizeOf(c.Key, c.Value)),
                Subscriptions = configs.Aggregate(image.Subscriptions, (sizes, c) => sizes.With(c.Key, ImmutableDictionary<string, string>.Empty, c.Value)),
            };
            image = image with
            {
                Recent = r.List(Structures.ReadResult).Aggregate(RecentCommands.None, (recent, c) => recent.With(c.Id, c.Result)),
                Deleted = r.List(static (ref MetadataReader r) => r.Uuid()).Aggregate(DeletedTopics.None, (deleted, id) => deleted.With(id)),
            };
            var users = r.List(Structures.ReadUser);
            image = image with
            {
                Users = users.ToImmutableSortedDictionary(u => u.Name, u => u, StringComparer.Ordinal),
                ConfigBytes = image.ConfigBytes + users.Sum(ImageLimits.SizeOf),
                Secret = r.Bytes(),
            };
            var acls = r.List(Structures.ReadAcl);
            image = image with
            {
                Acls = [.. acls],
                AclBytes = acls.Sum(a => a.Bytes),
                AuditHeads = r.List(static (ref MetadataReader r) => KeyValuePair.Create(r.Int32(), new AuditHead(r.Int(), r.Text()))).ToImmutableSortedDictionary(),
            };
            var quotas = image.Quotas.SetItems(r.List(static (ref MetadataReader r) => KeyValuePair.Create(Structures.ReadQuotaEntity(ref r), ReadQuotas(ref r))));
            image = image with
            {
                Quotas = quotas,
                Schemas = r.Struct(static (ref MetadataReader r) => r.AtEnd ? SchemaImage.Empty : SchemaCodec.ReadImage(ref r)),
                Tiers = r.Struct(static (ref MetadataReader r) => r.AtEnd ? null : TierCodec.ReadImage(ref r)),
                ConfigBytes = image.ConfigBytes + quotas.Sum(q => ImageLimits.SizeOf(q.Key, q.Value)),
            };
            var mirrors = r.List(MirrorCodec.ReadMirror);
            image = image with { LeftAcls = image.LeftAcls.SetItems(r.List(static (ref MetadataReader r) => KeyValuePair.Create(r.Struct(Structures.ReadAcl), r.Text()))) };
            image = image with { Handovers = [.. r.List(Handover.Read)], History = r.Struct(ClusterHistory.Read) };
            return mirrors.IsEmpty ? image : image with
            {
                Mirrors = mirrors.ToImmutableSortedDictionary(m => m.Name, m => m, StringComparer.Ordinal),
                ConfigBytes = image.ConfigBytes + mirrors.Sum(m => m.Bytes),
            };
        });
    }

    internal static ImmutableSortedDictionary<string, double> ReadQuotas(ref MetadataReader reader) =>
        reader.List(static (ref MetadataReader r) => KeyValuePair.Create(r.Text(), r.Double())).ToImmutableSortedDictionary(StringComparer.Ordinal);

    private static ClusterImage WithTopics(ClusterImage image, ImmutableArray<TopicImage> topics) => image with
    {
        Topics = topics.ToImmutableDictionary(t => t.Name, StringComparer.Ordinal),
        TopicsById = topics.ToImmutableDictionary(t => t.Id),
        TopicByFoldedName = topics.ToImmutableDictionary(t => ClusterImage.Fold(t.Name), t => t.Name, StringComparer.Ordinal),
        PartitionCount = topics.Sum(t => t.Partitions.Length),
        ConfigBytes = topics.Sum(ImageLimits.SizeOf),
    };
}
