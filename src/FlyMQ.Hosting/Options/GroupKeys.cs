using FlyMQ.Broker.Groups;
using FlyMQ.Coordination.Groups;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

internal static class GroupKeys
{
    public static readonly OptionSection Section = new("groups", "Groups of consumers. All but `member_memory_bytes` are for the classic protocol.");

    private static readonly CoordinatorOptions Defaults = new();

    public static readonly OptionKey<int> InitialRebalanceDelayMs = Section.Key(
        "initial_rebalance_delay_ms", Whole(0), Defaults.Groups.InitialRebalanceDelayMs, "How long a new group waits for more members before its first rebalance.", "group.initial.rebalance.delay.ms");

    public static readonly OptionKey<int> MinSessionTimeoutMs = Section.Key(
        "min_session_timeout_ms", Whole(1), Defaults.Groups.MinSessionTimeoutMs, "The shortest session timeout a member may ask for.", "group.min.session.timeout.ms");

    public static readonly OptionKey<int> MaxSessionTimeoutMs = Section.Key(
        "max_session_timeout_ms", Whole(1), Defaults.Groups.MaxSessionTimeoutMs, "The longest session timeout a member may ask for.", "group.max.session.timeout.ms");

    public static readonly OptionKey<int> MaxSize = Section.Key("max_size", Whole(1), Defaults.Groups.MaxSize, "The maximum number of members of a group.", "group.max.size");

    public static readonly OptionKey<long> MemberMemoryBytes = Section.Key(
        "member_memory_bytes", Long(1024 * 1024), Defaults.MemberMemoryBytes,
        "What the members of all groups may keep in memory: ids, subscriptions under each protocol they offer, and assignments. Each member counts twice, because a group also keeps its last stored state. Above this limit, members that join are told to try again later. Hosts that use little of it share a reserve of a quarter more.");

    /// <summary>The options of the group coordinator: those of this section, and those of committed offsets.</summary>
    public static CoordinatorOptions Read(OptionValues values) => new()
    {
        MemberMemoryBytes = values.Get(MemberMemoryBytes),
        OffsetMemoryBytes = values.Get(OffsetKeys.MemoryBytes),
        Transactions = TransactionKeys.Read(values),
        CommitTimeoutMs = values.Get(OffsetKeys.CommitTimeoutMs),
        ExpirationCheckIntervalMs = values.Get(OffsetKeys.RetentionCheckIntervalMs),
        Groups = new GroupOptions
        {
            InitialRebalanceDelayMs = values.Get(InitialRebalanceDelayMs),
            MinSessionTimeoutMs = values.Get(MinSessionTimeoutMs),
            MaxSessionTimeoutMs = values.Get(MaxSessionTimeoutMs),
            MaxSize = values.Get(MaxSize),
            Consumer = ConsumerGroupKeys.Read(values),
            Share = ShareGroupKeys.Read(values),
            OffsetMetadataMaxBytes = values.Get(OffsetKeys.MetadataMaxBytes),
            ExpirationDelayMs = values.Get(OffsetKeys.RetentionCheckIntervalMs),
            OffsetsRetentionMs = values.Get(OffsetKeys.RetentionMinutes) * OffsetKeys.MsPerMinute,
        },
    };
}
