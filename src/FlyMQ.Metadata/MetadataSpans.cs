using System.Diagnostics;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata;

/// <summary>
/// The span of what is appended to the metadata log: from the proposal until this node's image shows it. It lies in the span that is current, which is that
/// of the request that writes metadata; what the broker writes by itself stands alone. Whether it is recorded is up to who listens.
/// </summary>
public static class MetadataSpans
{
    public const string AppendEntries = "flymq.raft.append_entries";

    /// <summary>Which command, a string: <c>CreateTopics</c>.</summary>
    public const string Command = "flymq.raft.command";

    public const string SourceName = "FlyMQ.Metadata";

    public static readonly ActivitySource Source = new(SourceName);

    public static Activity? Start(MetadataCommand command)
    {
        if (!Source.HasListeners())
        {
            return null;
        }

        var span = Source.StartActivity(AppendEntries);
        // The log's own work goes on behind the caller's back, and must not take this request along.
        Activity.Current = null;
        return span?.SetTag(Command, command.Type.ToString());
    }

    /// <summary>The span of a command that another node has proposed: from its arrival here until it is flushed or committed. Null unless its proposer traces it.</summary>
    public static Activity? StartReplica(ReadOnlySpan<byte> command)
    {
        if (command.IsEmpty || !Source.HasListeners())
        {
            return null;
        }

        // The head of a command, as CommandCodec writes it behind the format.
        var (type, _, _, traceParent) = new MetadataReader(command[1..]).Struct(static (ref MetadataReader r) => ((CommandType)r.UInt(), r.UInt(), r.Uuid(), r.TextOrNull()));
        if (!ActivityContext.TryParse(traceParent, traceState: null, isRemote: true, out var parent))
        {
            return null;
        }

        var span = Source.StartActivity(AppendEntries, ActivityKind.Internal, parent);
        Activity.Current = null;
        return span?.SetTag(Command, type.ToString());
    }

    public static void Answered(this Activity span, CommandResult result)
    {
        if (!result.IsOk)
        {
            span.SetStatus(ActivityStatusCode.Error, result.Error.KafkaName());
        }
    }
}
