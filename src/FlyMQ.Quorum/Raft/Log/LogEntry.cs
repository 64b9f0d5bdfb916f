using DotNext.IO;
using DotNext.Net.Cluster.Consensus.Raft;
using FlyMQ.Metadata;

namespace FlyMQ.Quorum.Raft.Log;

/// <summary>An encoded command, or nothing: new leaders and read barriers write empty entries.</summary>
internal sealed class LogEntry(long term, ReadOnlyMemory<byte> payload) : IRaftLogEntry
{
    public long Term => term;

    public ReadOnlyMemory<byte> Payload => payload;

    /// <summary>The content of a snapshot, which the engine passes around as an entry.</summary>
    public ClusterImage? Image { get; init; }

    /// <summary>
    /// Set on the node that appended the entry, until it is applied. The result is null if the entry left the log
    /// before that.
    /// </summary>
    public TaskCompletionSource<CommandResult?>? Applied { get; set; }

    public bool IsSnapshot => Image is not null;

    bool IDataTransferObject.IsReusable => true;

    long? IDataTransferObject.Length => payload.Length;

    /// <summary>The engine's methods are generic, but it only hands back the entries that it was given.</summary>
    public static LogEntry Of<TEntry>(TEntry entry)
        where TEntry : IRaftLogEntry => (LogEntry)(object)entry;

    public void Complete(CommandResult? result)
    {
        Applied?.TrySetResult(result);
        Applied = null;
    }

    ValueTask IDataTransferObject.WriteToAsync<TWriter>(TWriter writer, CancellationToken token) =>
        writer.WriteAsync(payload, lengthFormat: null, token);
}
