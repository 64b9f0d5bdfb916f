using System.Runtime.InteropServices;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Quorum.Raft.Log;

/// <summary>One change of a <see cref="LogContent"/>, as the log's file keeps it.</summary>
internal abstract record LogRecord
{
    /// <summary>The most that a record takes in the file beside its command, with a frame of its own.</summary>
    public const int Overhead = 96;

    private enum Kind : byte
    {
        Entry = 1,
        Start = 2,
        State = 3,
    }

    public int MaxBytes => Overhead + (this is Entry entry ? entry.Value.Payload.Length : 0);

    public static void Write(MetadataWriter writer, LogRecord record)
    {
        switch (record)
        {
            case Entry(var index, var entry):
                writer.Byte((byte)Kind.Entry);
                writer.Int(index);
                writer.Int(entry.Term);
                writer.Bytes(entry.Payload.Span);
                break;
            case Start(var position):
                writer.Byte((byte)Kind.Start);
                writer.Int(position.Index);
                writer.Int(position.Term);
                break;
            case State(var state):
                writer.Byte((byte)Kind.State);
                writer.Ints(state.Voters.AsSpan());
                writer.Int(state.Term);
                writer.Int(state.VotedFor);
                writer.Bool(state.IsVoter);
                writer.Uuid(state.ClusterId);
                if (state.IsSeed)
                {
                    writer.Bool(true);
                }

                break;
        }
    }

    public static LogRecord Read(ref MetadataReader reader) =>
        (Kind)reader.Byte() switch
        {
            Kind.Entry => new Entry(
                reader.Int(),
                new LogEntry(reader.Int(), ImmutableCollectionsMarshal.AsArray(reader.Bytes()))
            ),
            Kind.Start => new Start(new LogPosition(reader.Int(), reader.Int())),
            Kind.State => new State(
                new VoterState(reader.Ints())
                {
                    Term = reader.Int(),
                    VotedFor = reader.Int32(),
                    IsVoter = reader.Bool(),
                    ClusterId = reader.Uuid(),
                    IsSeed = reader.Bool(),
                }
            ),
            var kind => throw new MetadataFormatException($"a record of kind {kind} is not known to this release"),
        };

    /// <summary>Appends an entry. If its index exists, the log is cut there first.</summary>
    public sealed record Entry(long Index, LogEntry Value) : LogRecord;

    /// <summary>A snapshot has taken the place of all entries up to a position.</summary>
    public sealed record Start(LogPosition Snapshot) : LogRecord;

    public sealed record State(VoterState Value) : LogRecord;
}
