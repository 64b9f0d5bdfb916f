using System.Net;
using FlyMQ.Protocol;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Coordinators;

/// <summary>Log lines of coordinators (ids 6000–6999).</summary>
public sealed partial class CoordinatorEvents(ILogger logger)
{
    [LoggerMessage(6000, LogLevel.Debug, "Loaded {Entries} entries of {Topic}-{Partition} from {Records} records in {ElapsedMs} ms.")]
    public partial void Loaded(string topic, int partition, int entries, long records, long elapsedMs);

    [LoggerMessage(6001, LogLevel.Error, "The coordinator of {Topic}-{Partition} failed. Its groups or transactional ids are unavailable until it is loaded again, which is tried in {Seconds} s.")]
    public partial void ShardFailed(Exception exception, string topic, int partition, int seconds);

    [LoggerMessage(6002, LogLevel.Warning, "A decision about {Entry} could not be appended to {Topic}-{Partition}: {Error}. Its request is refused.")]
    private partial void AppendFailedCore(string topic, int partition, string? entry, ErrorCode error);

    public void AppendFailed(string topic, int partition, string? entry, ErrorCode error) => AppendFailedCore(topic, partition, Short(entry), error);

    [LoggerMessage(6003, LogLevel.Warning, "A record of {Topic}-{Partition} at offset {Offset} cannot be read ({Message}) and is passed over.")]
    public partial void RecordSkipped(string topic, int partition, long offset, string message);

    [LoggerMessage(6004, LogLevel.Error, "A request about {Entry} failed in the coordinator of {Topic}-{Partition}. Nothing of it is kept, and other requests are not concerned.")]
    private partial void DecisionFailedCore(Exception exception, string topic, int partition, string? entry);

    public void DecisionFailed(Exception exception, string topic, int partition, string? entry) => DecisionFailedCore(exception, topic, partition, Short(entry));

    [LoggerMessage(6005, LogLevel.Warning, "A request about {Entry} is refused by the coordinator of {Topic}-{Partition}: its records cannot be written ({Message}).")]
    private partial void NotEncodedCore(string topic, int partition, string? entry, string message);

    public void NotEncoded(string topic, int partition, string? entry, string message) => NotEncodedCore(topic, partition, Short(entry), message);

    [LoggerMessage(6006, LogLevel.Error, "The coordinator of {Topic}-{Partition} ended or failed, and some requests that waited in it get no answer.")]
    public partial void NotAbandoned(Exception exception, string topic, int partition);

    [LoggerMessage(6007, LogLevel.Information, "Compacted {Topic}-{Partition}: {OldBytes} bytes are deleted, {Bytes} are left.")]
    public partial void Compacted(string topic, int partition, long oldBytes, long bytes);

    [LoggerMessage(6008, LogLevel.Warning, "{Topic}-{Partition} could not be compacted: {Error}. It keeps all its records, and is compacted when it has grown.")]
    public partial void NotCompacted(string topic, int partition, ErrorCode error);

    [LoggerMessage(6009, LogLevel.Warning, "A group's request does not fit into {Key} ({Limit} bytes), and is refused. Delete groups that are not needed, or raise that setting.")]
    public partial void MemoryFull(string key, long limit);

    [LoggerMessage(6010, LogLevel.Warning, "Refusing a request from {Remote} for now: too many large answers to OffsetFetch and DescribeGroups are being built. The client gets COORDINATOR_LOAD_IN_PROGRESS, and has to ask again.")]
    public partial void NoRoomForAnswer(IPEndPoint remote);

    [LoggerMessage(6011, LogLevel.Warning, "Refusing a JoinGroup or SyncGroup for now: too many answers wait for a flush of {Topic}-{Partition}. The client gets COORDINATOR_NOT_AVAILABLE, and has to ask again.")]
    public partial void NoRoomToWait(string topic, int partition);

    // Clients choose these names, and some are longer than a log line should be.
    private static string? Short(string? entry) => entry is { Length: > 100 } ? $"{entry[..100]}…" : entry;
}
