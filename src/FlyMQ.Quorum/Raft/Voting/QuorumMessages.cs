using System.Runtime.InteropServices;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Quorum.Raft.Log;

namespace FlyMQ.Quorum.Raft.Voting;

/// <summary>A request that needs at most an index.</summary>
internal sealed record Question(long Index = 0) : INodeMessage<Question>
{
    public static Question Read(ref MetadataReader reader) => new(reader.Int());

    public void Write(MetadataWriter writer) => writer.Int(Index);
}

internal sealed record StandingAnswer(long Term, bool IsVoter, Guid ClusterId, bool IsSeed = false)
    : INodeMessage<StandingAnswer>
{
    /// <summary>The node has never seen an election, nor belonged to a cluster.</summary>
    public bool IsNew => Term == 0 && ClusterId == Guid.Empty;

    /// <summary>The nodes that have called this one, and from where.</summary>
    public IReadOnlyList<(int NodeId, string Address)>? Callers { get; init; }

    /// <summary>The end of the node's log. It is sent only with <see cref="Callers"/>.</summary>
    public LogPosition Last { get; init; }

    /// <summary>Only for a node that has asked for it, and only with <see cref="Callers"/>.</summary>
    public Testimony? Testimony { get; init; }

    public static StandingAnswer Read(ref MetadataReader reader) =>
        new(reader.Int(), reader.Bool(), reader.Uuid(), reader.Bool())
        {
            Callers = reader.Bool() ? reader.List(static (ref r) => (r.Int32(), r.Text())) : null,
            Last = new(reader.Int(), reader.Int()),
            Testimony = reader.Bool() ? Testimony.Read(ref reader) : null,
        };

    public void Write(MetadataWriter writer)
    {
        writer.Int(Term);
        writer.Bool(IsVoter);
        writer.Uuid(ClusterId);
        writer.Bool(IsSeed);
        if (Callers is not null)
        {
            writer.Bool(true);
            writer.List(Callers, static (w, caller) =>
            {
                w.Int(caller.NodeId);
                w.Text(caller.Address);
            });
            writer.Int(Last.Index);
            writer.Int(Last.Term);
            writer.Bool(Testimony is not null);
            Testimony?.Write(writer);
        }
    }
}

/// <param name="Term">For a pre-vote, the term that the candidate would begin.</param>
internal sealed record VoteRequest(long Term, LogPosition Last) : INodeMessage<VoteRequest>
{
    public static VoteRequest Read(ref MetadataReader reader) => new(reader.Int(), new(reader.Int(), reader.Int()));

    public void Write(MetadataWriter writer)
    {
        writer.Int(Term);
        writer.Int(Last.Index);
        writer.Int(Last.Term);
    }
}

internal sealed record AppendRequest(long Term, LogPosition Previous, long CommitIndex, IReadOnlyList<LogEntry> Entries)
    : INodeMessage<AppendRequest>
{
    public long Bytes => Entries.Sum(entry => (long)LogRecord.Overhead + entry.Payload.Length);

    public static AppendRequest Read(ref MetadataReader reader) =>
        new(
            reader.Int(),
            new LogPosition(reader.Int(), reader.Int()),
            reader.Int(),
            reader.List(static (ref r) => new LogEntry(r.Int(), ImmutableCollectionsMarshal.AsArray(r.Bytes())))
        );

    public void Write(MetadataWriter writer)
    {
        writer.Int(Term);
        writer.Int(Previous.Index);
        writer.Int(Previous.Term);
        writer.Int(CommitIndex);
        writer.List(Entries, static (w, entry) =>
        {
            w.Int(entry.Term);
            w.Bytes(entry.Payload.Span);
        });
    }
}

/// <summary>A part of a snapshot. A chunk without bytes asks whether the follower wants the snapshot.</summary>
internal sealed record SnapshotChunk(
    long Term,
    LogPosition Last,
    int TotalBytes,
    int Offset,
    ReadOnlyMemory<byte> Bytes
) : INodeMessage<SnapshotChunk>
{
    public static SnapshotChunk Read(ref MetadataReader reader) =>
        new(
            reader.Int(),
            new LogPosition(reader.Int(), reader.Int()),
            reader.Int32(),
            reader.Int32(),
            ImmutableCollectionsMarshal.AsArray(reader.Bytes())
        );

    public void Write(MetadataWriter writer)
    {
        writer.Int(Term);
        writer.Int(Last.Index);
        writer.Int(Last.Term);
        writer.Int(TotalBytes);
        writer.Int(Offset);
        writer.Bytes(Bytes.Span);
    }
}

/// <param name="Value">The engine's verdict: a vote, a <c>PreVoteResult</c> or a <c>HeartbeatResult</c>.</param>
/// <param name="LastIndex">The last entry that the follower has, or may have, in common with the leader.</param>
internal sealed record RaftAnswer(long Term, byte Value, long LastIndex = 0) : INodeMessage<RaftAnswer>
{
    /// <summary>The value with which a follower asks for the next chunk of a snapshot.</summary>
    public const byte NextChunk = byte.MaxValue;

    /// <inheritdoc cref="FollowerPace.CannotCallLeader"/>
    public bool CannotCallLeader { get; init; }

    public static RaftAnswer Read(ref MetadataReader reader) =>
        new(reader.Int(), reader.Byte(), reader.Int()) { CannotCallLeader = reader.Bool() };

    public void Write(MetadataWriter writer)
    {
        writer.Int(Term);
        writer.Byte(Value);
        writer.Int(LastIndex);
        if (CannotCallLeader)
        {
            writer.Bool(true);
        }
    }
}

internal sealed record ProposeRequest(ReadOnlyMemory<byte> Command, bool IsVital) : INodeMessage<ProposeRequest>
{
    public static ProposeRequest Read(ref MetadataReader reader) =>
        new(ImmutableCollectionsMarshal.AsArray(reader.Bytes()), reader.Bool());

    public void Write(MetadataWriter writer)
    {
        writer.Bytes(Command.Span);
        writer.Bool(IsVital);
    }
}

/// <param name="Index">The image shows the result from this index on.</param>
/// <param name="Result">Null if the node does not lead, or has lost the lead meanwhile.</param>
internal sealed record ProposeAnswer(long Index, CommandResult? Result) : INodeMessage<ProposeAnswer>
{
    public static readonly ProposeAnswer TryAgain = new(0, null);

    public static ProposeAnswer Read(ref MetadataReader reader) =>
        new(reader.Int(), reader.Bool() ? reader.Struct(Structures.ReadResult).Result : null);

    public void Write(MetadataWriter writer)
    {
        writer.Int(Index);
        writer.Bool(Result is not null);
        if (Result is not null)
        {
            writer.Struct((Guid.Empty, Result), Structures.Result);
        }
    }
}

/// <param name="Release">Images of different releases may have different bytes.</param>
internal sealed record ImageChecksum(string Release, long Index, uint Crc) : INodeMessage<ImageChecksum>
{
    public static ImageChecksum Read(ref MetadataReader reader) =>
        new(reader.Text(), reader.Int(), (uint)reader.UInt());

    public void Write(MetadataWriter writer)
    {
        writer.Text(Release);
        writer.Int(Index);
        writer.UInt(Crc);
    }
}
