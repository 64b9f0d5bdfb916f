using System.Collections.Immutable;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Encoding;

/// <summary>The structures that commands and images share, in both directions. A field is only ever appended.</summary>
public static class Structures
{
    public static void Endpoint(MetadataWriter writer, BrokerEndpoint endpoint)
    {
        writer.Text(endpoint.Listener);
        writer.Text(endpoint.Host);
        writer.Int(endpoint.Port);
        writer.Int(endpoint.Security);
    }

    public static BrokerEndpoint ReadEndpoint(ref MetadataReader reader) =>
        new(reader.Text(), reader.Text(), reader.Int32(), (short)reader.Int());

    public static void Limits(MetadataWriter writer, ImageLimits limits)
    {
        writer.Int(limits.Partitions);
        writer.Int(limits.ConfigBytes);
        writer.Int(limits.ValueBytes);
        writer.Int(limits.Subscriptions.Patterns);
        writer.Int(limits.Subscriptions.Prefixes);
    }

    // Older commands end before the bounds of subscriptions.
    public static ImageLimits ReadLimits(ref MetadataReader reader) =>
        new(reader.Int32(), reader.Int(), reader.Int32(), reader.AtEnd ? ImageLimits.None.Subscriptions : new(reader.Int32(), reader.Int32()));

    public static void Broker(MetadataWriter writer, BrokerImage broker)
    {
        writer.Int(broker.Id);
        writer.Int(broker.Epoch);
        writer.Uuid(broker.IncarnationId);
        writer.List(broker.Endpoints, Endpoint);
        writer.Text(broker.Rack);
        writer.Bool(broker.Fenced);
        writer.Bool(broker.InControlledShutdown);
        var hasLastFields = broker.IsDemoted || broker.Generation != 0;
        if (broker.DirectoryId != Guid.Empty || broker.MinInSyncReplicas != 0 || broker.Address is not null || hasLastFields)
        {
            writer.Uuid(broker.DirectoryId);
            writer.Int(broker.MinInSyncReplicas);
            if (broker.Address is not null || broker.FormerDirectoryId != Guid.Empty || hasLastFields)
            {
                writer.Text(broker.Address);
                writer.Uuid(broker.FormerDirectoryId);
            }

            if (hasLastFields)
            {
                writer.Bool(broker.IsDemoted);
            }

            if (broker.Generation != 0)
            {
                writer.Int(broker.Generation);
            }
        }
    }

    public static BrokerImage ReadBroker(ref MetadataReader reader) => new(
        reader.Int32(), reader.Int(), reader.Uuid(), reader.List(ReadEndpoint), reader.TextOrNull(), reader.Bool(), reader.Bool())
    {
        DirectoryId = reader.Uuid(), MinInSyncReplicas = reader.Int32(), Address = reader.TextOrNull(), FormerDirectoryId = reader.Uuid(),
        IsDemoted = reader.Bool(), Generation = reader.Int32(),
    };

    public static void Topic(MetadataWriter writer, TopicImage topic)
    {
        writer.Uuid(topic.Id);
        writer.Text(topic.Name);
        writer.Bool(topic.IsInternal);
        writer.List(topic.Partitions, Partition);
        writer.Map(topic.Configs);
        if (!topic.Pointers.IsEmpty || topic.Mirror is not null || !topic.FormerIds.IsEmpty)
        {
            writer.List(topic.Pointers, TierCodec.Write);
        }

        if (topic.Mirror is { } mirror)
        {
            writer.Struct(mirror, MirrorCodec.Write);
        }
        else if (!topic.FormerIds.IsEmpty)
        {
            writer.Struct(topic, static (_, _) => { });
        }

        if (!topic.FormerIds.IsEmpty)
        {
            MirrorCodec.WriteIds(writer, topic.FormerIds);
        }
    }

    public static TopicImage ReadTopic(ref MetadataReader reader) =>
        new(reader.Uuid(), reader.Text(), reader.Bool(), reader.List(ReadPartition), reader.Map())
        {
            Pointers = reader.AtEnd ? [] : reader.List(TierCodec.ReadPointer),
            Mirror = reader.Struct(static (ref MetadataReader r) => r.AtEnd ? null : MirrorCodec.ReadTopic(ref r)),
            FormerIds = reader.AtEnd ? [] : MirrorCodec.ReadIds(ref reader),
        };

    private static void Partition(MetadataWriter writer, PartitionImage partition)
    {
        writer.Int(partition.Leader);
        writer.Int(partition.LeaderEpoch.Value);
        writer.Int(partition.PartitionEpoch);
        writer.Ints(partition.Replicas.AsSpan());
        writer.Ints(partition.Isr.AsSpan());
        var hasDoubts = !partition.Unverified.IsEmpty || partition.UncleanEpoch != default;
        if (!partition.Eligible.IsEmpty || !partition.Incomplete.IsEmpty || partition.IsMoving || hasDoubts)
        {
            writer.Ints(partition.Eligible.AsSpan());
            writer.Ints(partition.Incomplete.AsSpan());
        }

        if (partition.IsMoving || hasDoubts)
        {
            writer.Ints(partition.Adding.AsSpan());
            writer.Ints(partition.Removing.AsSpan());
            writer.Ints(partition.FormerOrder.AsSpan());
        }

        if (hasDoubts)
        {
            writer.Int(partition.UncleanEpoch.Value);
            writer.List(partition.Unverified, static (w, replica) =>
            {
                w.Int(replica.Id);
                if (replica.Log is { } log)
                {
                    Report(w, log);
                }
            });
        }
    }

    public static void Report(MetadataWriter writer, LogReport log)
    {
        writer.Int(log.Start.Value);
        writer.Int(log.Committed.Value);
        writer.Int(log.End.Value);
        writer.Int(log.LastEpoch.Value);
        writer.Bool(log.IsOverdue);
    }

    public static LogReport ReadReport(ref MetadataReader reader) => new(new(reader.Int()), new(reader.Int()), new(reader.Int()), new(reader.Int32()), reader.Bool());

    private static PartitionImage ReadPartition(ref MetadataReader reader) =>
        new(reader.Int32(), new LeaderEpoch(reader.Int32()), reader.Int32(), reader.Ints(), reader.Ints())
        {
            Eligible = reader.AtEnd ? [] : reader.Ints(), Incomplete = reader.AtEnd ? [] : reader.Ints(),
            Adding = reader.AtEnd ? [] : reader.Ints(), Removing = reader.AtEnd ? [] : reader.Ints(), FormerOrder = reader.AtEnd ? [] : reader.Ints(),
            UncleanEpoch = new LeaderEpoch(reader.Int32()),
            Unverified = reader.AtEnd ? [] : reader.List(static (ref MetadataReader r) => new UnverifiedReplica(r.Int32(), r.AtEnd ? null : ReadReport(ref r))),
        };

    public static void User(MetadataWriter writer, UserImage user)
    {
        writer.Text(user.Name);
        writer.List(user.Credentials, Credential);
        if (user.CreatedAt != 0 || user.CopiedFrom is not null)
        {
            writer.Int(user.CreatedAt);
        }

        if (user.CopiedFrom is not null)
        {
            writer.Text(user.CopiedFrom);
        }
    }

    public static UserImage ReadUser(ref MetadataReader reader) => new(reader.Text(), reader.List(ReadCredential)) { CreatedAt = reader.Int(), CopiedFrom = reader.TextOrNull() };

    public static void Credential(MetadataWriter writer, ScramCredential credential)
    {
        writer.Int((sbyte)credential.Mechanism);
        writer.Int(credential.Iterations);
        writer.Bytes(credential.Salt.AsSpan());
        writer.Bytes(credential.StoredKey.AsSpan());
        writer.Bytes(credential.ServerKey.AsSpan());
        if (credential.IsInitial)
        {
            writer.Bool(true);
        }
    }

    public static ScramCredential ReadCredential(ref MetadataReader reader) =>
        new((ScramMechanism)reader.Int(), reader.Int32(), reader.Bytes(), reader.Bytes(), reader.Bytes()) { IsInitial = reader.Bool() };

    public static void QuotaEntity(MetadataWriter writer, QuotaEntity entity)
    {
        writer.Text(entity.User);
        writer.Text(entity.ClientId);
        writer.Text(entity.Ip);
    }

    // Addresses were once kept as clients wrote them, so that one could have two entities.
    public static QuotaEntity ReadQuotaEntity(ref MetadataReader reader) =>
        new(reader.TextOrNull(), reader.TextOrNull(), reader.TextOrNull() is { } ip ? Quotas.QuotaEntity.NameOf(ip) ?? ip : null);

    public static void Acl(MetadataWriter writer, AclRule rule)
    {
        writer.Int((sbyte)rule.ResourceType);
        writer.Text(rule.ResourceName);
        writer.Int((sbyte)rule.Pattern);
        writer.Text(rule.Principal);
        writer.Text(rule.Host);
        writer.Int((sbyte)rule.Operation);
        writer.Int((sbyte)rule.Permission);
    }

    public static AclRule ReadAcl(ref MetadataReader reader) => new(
        (AclResourceType)reader.Int(), reader.Text(), (AclPatternType)reader.Int(), reader.Text(), reader.Text(), (AclOperation)reader.Int(), (AclPermission)reader.Int());

    public static void Result(MetadataWriter writer, (Guid Id, CommandResult Result) remembered)
    {
        writer.Uuid(remembered.Id);
        writer.Int((short)remembered.Result.Error);
        writer.Text(remembered.Result.Message);
        writer.Int(remembered.Result.Value);
        writer.List(remembered.Result.Items, static (w, item) =>
        {
            w.Text(item.Name);
            w.Uuid(item.TopicId);
            w.Int(item.Partition);
            w.Int((short)item.Error);
            w.Text(item.Message);
        });
        if (remembered.Result.ChangedMembership)
        {
            writer.Bool(true);
        }
    }

    public static (Guid Id, CommandResult Result) ReadResult(ref MetadataReader reader) => (
        reader.Uuid(),
        new CommandResult((ErrorCode)reader.Int(), reader.TextOrNull())
        {
            Value = reader.Int(),
            Items = reader.List(static (ref MetadataReader r) => new CommandItem(r.Text(), r.Uuid(), r.Int32(), (ErrorCode)r.Int(), r.TextOrNull())),
            ChangedMembership = reader.Bool(),
        });
}
