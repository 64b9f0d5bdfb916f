using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using DotNext.IO.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using DotNext.Net.Cluster.Consensus.Raft.StateMachine;
using FlyMQ.Base.Files;
using FlyMQ.Quorum.Raft.Log;
using LogEntry = FlyMQ.Quorum.Raft.Log.LogEntry;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>Shows <see cref="RaftLog"/> to the engine. No write is ever cancelled.</summary>
/// <remarks>
/// <see cref="IPersistentState"/> has an internal setter, so only a subclass of the library's log can implement it.
/// This class inherits that one property, and implements every other member again. It never runs the base's
/// constructor, which would create files and start background work.
/// </remarks>
internal sealed class EngineLog : WriteAheadLog, IPersistentState
{
    /// <summary>A follower that is far behind gets its entries in requests of about this size.</summary>
    public const int BatchBytes = 1 << 20;

    private VoterParts _parts = null!;

    private EngineLog()
        : base(null!, null!) { }

    long IPersistentState.Term => Log.Term;

    int IPersistentState.Version => 0;

    long IAuditTrail.LastEntryIndex => Log.LastIndex;

    long IAuditTrail.LastCommittedEntryIndex => Log.CommitIndex;

    private RaftLog Log => _parts.Log;

    public static IPersistentState Of(VoterParts parts)
    {
        var log = (EngineLog)RuntimeHelpers.GetUninitializedObject(typeof(EngineLog));
        GC.SuppressFinalize(log);
        log._parts = parts;
        return log;
    }

    /// <summary>The engine would derive a member's id from its address, which may change.</summary>
    public static ClusterMemberId MemberIdOf(int nodeId)
    {
        Span<byte> bytes = stackalloc byte[ClusterMemberId.Size];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, nodeId);
        return new ClusterMemberId(bytes);
    }

    Task IAuditTrail.InitializeAsync(CancellationToken token) => Task.CompletedTask;

    bool IPersistentState.IsVotedFor(in ClusterMemberId id) =>
        Log.State.VotedFor is var vote && (vote == VoterState.Nobody || vote == NodeIdOf(id));

    ValueTask<long> IPersistentState.IncrementTermAsync(ClusterMemberId member, CancellationToken token) =>
        new(Log.StandAsync());

    ValueTask IPersistentState.UpdateTermAsync(long term, bool resetLastVote, CancellationToken token) =>
        new(Log.RaiseTermAsync(term));

    ValueTask IPersistentState.UpdateVotedForAsync(ClusterMemberId member, CancellationToken token) =>
        new(Log.ChangeStateAsync(state => state with { VotedFor = NodeIdOf(member) }));

    // The engine appends one entry of its own: the empty one of a candidate that has counted a majority.
    ValueTask<long> IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(TEntry entry, CancellationToken token) =>
        Log.BeginLeading(entry.Term) is { } index
            ? new(index)
            : ValueTask.FromException<long>(new NotLeaderException());

    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(
        ILogEntryProducer<TEntry> entries,
        long startIndex,
        bool skipCommitted,
        CancellationToken token
    )
    {
        // The engine notes the terms of the entries as they are read.
        List<LogEntry> read = [];
        while (await entries.MoveNextAsync().ConfigureAwait(false))
        {
            read.Add(LogEntry.Of(entries.Current));
        }

        await Log.AppendAsFollowerAsync(startIndex, read).ConfigureAwait(false);
    }

    // The engine installs a snapshot this way.
    async ValueTask IAuditTrail<IRaftLogEntry>.AppendAsync<TEntry>(
        TEntry entry,
        long startIndex,
        CancellationToken token
    )
    {
        try
        {
            await Log.SaveSnapshotAsync(startIndex, LogEntry.Of(entry), isReceived: true).ConfigureAwait(false);
        }
        catch (StorageShortageException shortage)
        {
            throw new QuorumRefusedException(shortage.Message);
        }
        catch (IOException error)
        {
            _parts.Fatal("the disk could not flush the snapshot", error);
            throw;
        }
    }

    ValueTask<long> IAuditTrail.CommitAsync(long endIndex, CancellationToken token) => Log.CommitAsync(endIndex, token);

    ValueTask IAuditTrail.WaitForApplyAsync(long index, CancellationToken token) =>
        new(_parts.Applier.WaitForAsync(index, token));

    ValueTask IAuditTrail.WaitForApplyAsync(CancellationToken token) =>
        new(_parts.Applier.WaitForAsync(_parts.Applier.Index + 1, token));

    ValueTask<TResult> IAuditTrail<IRaftLogEntry>.ReadAsync<TResult>(
        ILogEntryConsumer<IRaftLogEntry, TResult> reader,
        long startIndex,
        long endIndex,
        CancellationToken token
    )
    {
        // Only the reader of a single entry's term asks for metadata.
        var entries = reader.LogEntryMetadataOnly
            ? [new LogEntry(Log.TermAt(startIndex), default)]
            : Log.Read(startIndex, endIndex, BatchBytes);
        if (entries is not null)
        {
            return reader.ReadAsync<LogEntry, List<LogEntry>>(entries, snapshotIndex: null, token);
        }

        // The newest image serves as the snapshot. It is encoded only once the follower has asked for it.
        var (position, image) = _parts.Applier.Applied;
        List<LogEntry> snapshot = [new LogEntry(position.Term, default) { Image = image }];
        return reader.ReadAsync<LogEntry, List<LogEntry>>(snapshot, position.Index, token);
    }

    private static int NodeIdOf(ClusterMemberId member)
    {
        Span<byte> bytes = stackalloc byte[ClusterMemberId.Size];
        member.Format(bytes);
        return BinaryPrimitives.ReadInt32LittleEndian(bytes);
    }
}
