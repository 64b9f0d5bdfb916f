using FlyMQ.Partitions;
using FlyMQ.Records;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Tiering;

/// <summary>The kinds of work that can fail.</summary>
public enum TierWork
{
    Upload,
    Download,
    Catalog,
    Sweep,
    Groups,
    Copy,
    Compaction,
    Check,
    Repair,
}

/// <summary>The log lines of tiering (ids 9000–9199), and its count of failures. Any thread.</summary>
public sealed partial class TieringEvents(ILogger logger, TimeProvider time)
{
    /// <summary>In an outage every partition fails, again and again.</summary>
    private static readonly TimeSpan Quiet = TimeSpan.FromSeconds(10);

    /// <summary>Longer than a call that hangs and the longest pause after it.</summary>
    private static readonly TimeSpan Recent = TimeSpan.FromMinutes(2);

    private readonly Lock _gate = new();
    private readonly long[] _failures = new long[Enum.GetValues<TierWork>().Length];
    private readonly Dictionary<(TierWork, ObjectFault?), long> _loggedAt = [];
    private long _badObjects;
    private volatile string? _lastFailure;

    /// <summary>Some work has failed in the last two minutes.</summary>
    public bool HasFailed
    {
        get
        {
            lock (_gate)
            {
                return _loggedAt.Values.Any(at => time.GetElapsedTime(at) < Recent);
            }
        }
    }

    /// <summary>The message of the last failure, if that is <see cref="HasFailed">recent</see>.</summary>
    public string? RecentFailure => HasFailed ? _lastFailure : null;

    /// <summary>The failures in which an object was missing or damaged.</summary>
    public long BadObjects => Volatile.Read(ref _badObjects);

    public long FailuresOf(TierWork work) => Volatile.Read(ref _failures[(int)work]);

    /// <summary>Counts a failure. Of each kind, one in ten seconds is logged.</summary>
    public void Failed(TierWork work, IOException error, Partition? partition = null)
    {
        var kind = (work, (error as ObjectStoreException)?.Fault);
        lock (_gate)
        {
            _failures[(int)work]++;
            _lastFailure = error.Message;
            _badObjects += kind.Fault is ObjectFault.Missing or ObjectFault.Damaged ? 1 : 0;
            if (_loggedAt.TryGetValue(kind, out var at) && time.GetElapsedTime(at) < Quiet)
            {
                return;
            }

            _loggedAt[kind] = time.GetTimestamp();
        }

        var level = kind.Fault is ObjectFault.Unreachable ? LogLevel.Warning : LogLevel.Error;
        var subject = partition is null ? "the cluster" : $"{partition.Topic}-{partition.Id.Partition}";
        Failed(level, work, subject, error.Message);
    }

    /// <summary>A comparison has found objects missing or damaged.</summary>
    public void Lacks(string topic, int partition, int objects, string firstKey)
    {
        lock (_gate)
        {
            _badObjects += objects;
        }

        Lost(topic, partition, objects, firstKey);
    }

    [LoggerMessage(
        9001,
        LogLevel.Error,
        "Another cluster with this id has written the catalog {Key}. Uploads, retention and sweeps of tiered topics stop. See: flymq-cli tiering adopt --dry-run"
    )]
    public partial void Stranger(string key);

    [LoggerMessage(
        9002,
        LogLevel.Warning,
        "The log of {Topic}-{Partition} lacks records that the bucket has. It is emptied, and begins again at offset {Offset}."
    )]
    public partial void BucketWins(string topic, int partition, Offset offset);

    [LoggerMessage(
        9003,
        LogLevel.Error,
        "The log of {Topic}-{Partition} differs from the bucket below offset {Offset}, and no unclean election explains it. It keeps its records, and does not lead."
    )]
    public partial void KeepsOtherRecords(string topic, int partition, Offset offset);

    [LoggerMessage(9004, LogLevel.Information, "The sweep has deleted {Objects} objects with {Bytes} bytes.")]
    public partial void Swept(long objects, long bytes);

    [LoggerMessage(
        9005,
        LogLevel.Error,
        "The topic {Topic} is tiered, and this node's settings name no bucket. The node neither uploads nor deletes its records, and cannot read the tiered ones."
    )]
    public partial void NoBucket(string topic);

    [LoggerMessage(
        9010,
        LogLevel.Information,
        "The deleted topic {Topic} ({TopicId}) has left the trash. The next sweep deletes its records in the bucket."
    )]
    public partial void TrashExpired(string topic, string topicId);

    [LoggerMessage(
        9011,
        LogLevel.Warning,
        "The log of {Topic}-{Partition} is emptied, because an adopted catalog has other records. It begins again at offset {Offset}."
    )]
    public partial void Reset(string topic, int partition, Offset offset);

    [LoggerMessage(
        9020,
        LogLevel.Information,
        "The restored topic {Topic} has its own copies of the restored records. Keep the source while flymq-cli tiering status counts partitions that are restoring, and for all that was not restored."
    )]
    public partial void Copied(string topic);

    [LoggerMessage(
        9030,
        LogLevel.Debug,
        "Cleaned {Topic}-{Partition} in the bucket up to offset {Offset} in {ElapsedMs} ms, and removed {Bytes} bytes."
    )]
    public partial void Cleaned(string topic, int partition, Offset offset, long bytes, long elapsedMs);

    [LoggerMessage(
        9100,
        LogLevel.Information,
        "Node {Node} has not answered for a savepoint, so restores will prefer another time. {Reason}"
    )]
    public partial void NoSavepoint(int node, string reason);

    [LoggerMessage(
        9101,
        LogLevel.Information,
        "The sweep spares a partition, because it cannot tell what an old catalog needs there. {Reason}"
    )]
    public partial void Spared(string reason);

    [LoggerMessage(
        9121,
        LogLevel.Warning,
        "{Topic}-{Partition} is mended in the bucket, as far as its other objects and this node's log allow."
    )]
    public partial void Mended(string topic, int partition);

    [LoggerMessage(
        9122,
        LogLevel.Warning,
        "The lost offsets {First} to {Last} of {Topic}-{Partition} are being given up, as an operator has asked. Readers skip them."
    )]
    public partial void GivenUp(string topic, int partition, Offset first, Offset last);

    [LoggerMessage(
        9120,
        LogLevel.Error,
        "The bucket has lost objects of {Topic}-{Partition}: {Objects}, the first of them {Key}. Local files with their records stay, and are uploaded again. See: flymq-cli tiering status"
    )]
    private partial void Lost(string topic, int partition, int objects, string key);

    [LoggerMessage(
        EventId = 9000,
        Message = "Tiered storage: {Work} for {Subject} has failed, and is tried again. {Reason}"
    )]
    private partial void Failed(LogLevel level, TierWork work, string subject, string reason);
}
