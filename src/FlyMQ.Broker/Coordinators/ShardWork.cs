using System.Net;
using FlyMQ.Coordination;
using FlyMQ.Partitions;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Coordinators;

/// <summary>One thing asked of a shard.</summary>
/// <param name="Entry">The group or other entry whose deadlines may have changed; null for none.</param>
/// <param name="Decide">Runs on the shard's owner.</param>
/// <param name="Fail">Called instead of an answer when it could not be decided or appended.</param>
/// <param name="MayAppend">False for what only reads, and for heartbeats. Others wait while the log has no room, and may be overtaken.</param>
/// <param name="Bytes">The memory that it takes while it waits for room.</param>
/// <param name="Abandoned">Cancelled when nobody wants it done any more. If it waits for room then, it is not decided.</param>
/// <param name="IsForAnswer">Whether the decision is of no use to a client that does not hear the answer. Then it is not made after the client has gone, whatever the request waits for.</param>
public readonly record struct ShardWork<TShard>(
    string? Entry, Action<TShard, Effects, ShardContext> Decide, Action<ErrorCode> Fail, bool MayAppend = true, long Bytes = 0, CancellationToken Abandoned = default, bool IsForAnswer = false)
{
    /// <summary>The address whose time the request uses (<see cref="ShardTurns{TShard}"/>). Null for the broker's own work.</summary>
    public IPAddress? Network { get; init; }

    /// <summary>The member that the request claims to come from, or the empty string. If the entry has it, its deadlines wait for the request. They always do for null.</summary>
    public string? Member { get; init; }

    /// <summary>Lets the decision's transactional records into the log.</summary>
    public TransactionGuard? Transaction { get; init; }

    public bool IsAbandoned => Abandoned.IsCancellationRequested;

    /// <summary>Whether nobody would notice if it was never decided.</summary>
    public bool IsForNobody => IsForAnswer && IsAbandoned;
}
