namespace FlyMQ.Security.Audit;

/// <summary>The type of an event, as the line names it.</summary>
public sealed class AuditType
{
    public static readonly AuditType AuthSuccess = new("auth.success");
    public static readonly AuditType AuthFailure = new("auth.failure");
    public static readonly AuditType AuthLogout = new("auth.logout");
    public static readonly AuditType AccessGranted = new("access.granted");
    public static readonly AuditType AccessDenied = new("access.denied");
    public static readonly AuditType TopicCreate = new("topic.create");
    public static readonly AuditType TopicDelete = new("topic.delete");
    public static readonly AuditType TopicModify = new("topic.modify");
    public static readonly AuditType UserCreate = new("user.create");
    public static readonly AuditType UserDelete = new("user.delete");
    public static readonly AuditType UserModify = new("user.modify");
    public static readonly AuditType AclChange = new("acl.change");
    public static readonly AuditType ClusterJoin = new("cluster.join");
    public static readonly AuditType ClusterLeave = new("cluster.leave");

    /// <summary>A change of a configuration that is no topic's: of brokers, loggers, a group or a subscription to client metrics.</summary>
    public static readonly AuditType ConfigChange = new("config.change");

    /// <summary>The admin API has moved a group's offsets. Over Kafka's protocol a reset looks like any commit.</summary>
    public static readonly AuditType GroupReset = new("group.reset");

    /// <summary>The admin API has given dead records of a share group another try.</summary>
    public static readonly AuditType GroupRedrive = new("group.redrive");
    public static readonly AuditType GroupDiscard = new("group.discard");

    /// <summary>The admin API has taken over another cluster's catalog in the bucket.</summary>
    public static readonly AuditType TieringAdopt = new("tiering.adopt");

    /// <summary>Changes of the schema registry: a new version, deleted versions, and a level or mode.</summary>
    public static readonly AuditType SchemaRegister = new("schema.register"), SchemaDelete = new("schema.delete"), SchemaConfig = new("schema.config");

    /// <summary>A mirror is created, changed or deleted, or topics of it are promoted.</summary>
    public static readonly AuditType MirrorChange = new("mirror.change");

    /// <summary>A request for a change has found everything as it asks.</summary>
    public static readonly AuditType RequestUnchanged = new("request.unchanged");

    /// <summary>Written by the trail about itself: its end was torn or its file was taken away, events could not be written, or the broker did not stop cleanly.</summary>
    public static readonly AuditType TrailRepair = new("audit.repair");

    /// <summary>Written by the trail before retention deletes its oldest archives, so that a verification does not report their lines as removed.</summary>
    public static readonly AuditType TrailRetention = new("audit.retention");

    /// <summary>Written by the trail: a signature over all lines before it.</summary>
    public static readonly AuditType TrailCheckpoint = new("audit.checkpoint");

    private AuditType(string name) => Name = name;

    /// <summary>All types, in the order of the documentation.</summary>
    public static IReadOnlyList<AuditType> All { get; } =
    [
        AuthSuccess, AuthFailure, AuthLogout, AccessGranted, AccessDenied, TopicCreate, TopicDelete, TopicModify, UserCreate, UserDelete, UserModify, AclChange, ClusterJoin,
        ClusterLeave, ConfigChange, GroupReset, GroupRedrive, GroupDiscard, TieringAdopt, SchemaRegister, SchemaDelete, SchemaConfig, MirrorChange, RequestUnchanged, TrailRepair, TrailRetention, TrailCheckpoint,
    ];

    public string Name { get; }

    public override string ToString() => Name;
}
