using FlyMQ.Protocol;

namespace FlyMQ.Coordination;

/// <summary>
/// A coordinator's state for one partition of its internal topic: groups or transactions. A decision changes members and deadlines, and says which
/// records to append. What was recorded last is replaced only in <see cref="Apply"/>. Each key has an entry: a group, a transactional id.
/// Not thread-safe: one owner.
/// </summary>
public interface ICoordinatorShard
{
    /// <summary>The names of all entries.</summary>
    IReadOnlyCollection<string> Entries { get; }

    /// <summary>The <see cref="CoordinatorRecord.Bytes"/> of all records that the shard holds: the size that its log would have without old records.</summary>
    long RecordBytes { get; }

    /// <summary>The memory that the shard is charged for.</summary>
    long MemoryBytes { get; }

    /// <summary>The records that say all that the log says of an entry.</summary>
    IEnumerable<CoordinatorRecord> RecordsOf(string entry);

    /// <summary>The records that wait for the marker of their transaction. <see cref="RecordsOf"/> leaves them out.</summary>
    IEnumerable<TransactionalRecord> PendingRecords => [];

    /// <summary>Whether a record that <see cref="RecordsOf"/> returned is still the last of its key.</summary>
    bool Holds(CoordinatorRecord record);

    /// <summary>Reads a record of the partition. Null for kinds that this release does not know.</summary>
    /// <exception cref="Protocol.Wire.MalformedMessageException">The bytes are not what their version says.</exception>
    CoordinatorRecord? Decode(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? value);

    /// <summary>Takes in a record that a load has read. Records come in the log's order.</summary>
    void Load(CoordinatorRecord record, ShardContext context);

    /// <summary>Takes in a record that was appended. Requests that waited for it are answered through <paramref name="effects"/>.</summary>
    void Apply(CoordinatorRecord record, ShardContext context, Effects effects);

    /// <summary>Does the long work that <see cref="Loaded"/> needs for an entry. The owner gives way between entries, and no session runs meanwhile.</summary>
    void Prepare(string entry)
    {
    }

    /// <summary>The whole partition is loaded, and clients may come: sessions begin now.</summary>
    void Loaded(ShardContext context);

    /// <summary>Whether an entry knows a member by this name. Its deadlines wait for the requests of such members.</summary>
    bool HasMember(string entry, string member) => false;

    /// <summary>Entries with a deadline that has passed: each wants a <see cref="Tick"/>.</summary>
    IReadOnlyList<string> Due(ShardContext context);

    /// <summary>Does the work that is due for one entry, such as ending sessions.</summary>
    void Tick(string entry, Effects effects, ShardContext context);

    /// <summary>
    /// The time before which no entry is due; <see cref="long.MaxValue"/> without any deadline. On the clock of <see cref="ShardContext.NowMs"/>. Asked for after each decision.
    /// </summary>
    long NextDeadlineMs();

    /// <summary>Entries that hold something of topics that are gone: each wants an <see cref="Upkeep"/>. Asked when a topic was deleted, so it must not look through all entries.</summary>
    IReadOnlyCollection<string> Orphaned(ShardContext context);

    /// <summary>Deletes what has expired or lost its reason, for one entry. Called from time to time, and when topics were deleted.</summary>
    void Upkeep(string entry, Effects effects, ShardContext context);

    /// <summary>
    /// A decision about an entry failed: its soft state is given up, and it becomes what the log says. Requests that wait get the error. Other entries notice nothing.
    /// </summary>
    void Restore(string entry, ErrorCode error, Effects effects, ShardContext context);

    /// <summary>The shard ends here: requests that wait get the error, and nothing is kept.</summary>
    void Abandon(ErrorCode error, Effects effects);
}
