using System.Diagnostics;
using System.Globalization;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Topics;

namespace FlyMQ.Load;

/// <summary>The topic that a load writes to and reads from.</summary>
internal sealed class Topic(Settings settings)
{
    private const short CreateVersion = 5, DeleteVersion = 5, OffsetsVersion = 5;
    private const int LimitSeconds = 60;

    /// <summary>Creates the topic if it is not there, and returns when all of its partitions have a leader that answers.</summary>
    public void Create()
    {
        using var connection = new Connection(settings.Bootstrap);
        var topic = new CreateTopicsRequest.CreatableTopic { Name = settings.Topic, NumPartitions = settings.Partitions, ReplicationFactor = 1 };
        if (settings.RetentionBytes / settings.Partitions is { } kept)
        {
            // Retention deletes whole segments, so a partition has between four and five of them.
            topic.Configs = [Config("retention.bytes", kept), Config("segment.bytes", Math.Clamp(kept / 4, 1 << 20, 1 << 30))];
        }

        var created = connection.Ask(new CreateTopicsRequest { TimeoutMs = LimitSeconds * 1000, Topics = [topic] }, CreateVersion).Topics[0];
        if (created.ErrorCode is not (ErrorCode.None or ErrorCode.TopicAlreadyExists))
        {
            throw new IOException($"{settings.Topic}: {created.ErrorCode} {created.ErrorMessage}");
        }

        // A broker tells that a topic is there before all of its partitions have a leader.
        Await(connection, records => records is not null);
    }

    /// <summary>Waits until consumers can see this number of records, over all partitions. Throws if there are more, or if they do not come.</summary>
    public void AwaitRecords(long expected)
    {
        using var connection = new Connection(settings.Bootstrap);
        Await(connection, records => records > expected ? throw new IOException($"{settings.Topic} has {records} records, {expected} were acknowledged.") : records == expected);
    }

    /// <summary>The number of records over all partitions. Null if a partition does not answer.</summary>
    public long? Records(Connection connection)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            Topics =
            [
                new ListOffsetsRequest.ListOffsetsTopic
                {
                    Name = settings.Topic,
                    Partitions = [.. Enumerable.Range(0, settings.Partitions).Select(p => new ListOffsetsRequest.ListOffsetsPartition { PartitionIndex = p, Timestamp = -1 })],
                },
            ],
        };
        var partitions = connection.Ask(request, OffsetsVersion).Topics.SelectMany(t => t.Partitions).ToList();
        return partitions.Count == settings.Partitions && partitions.TrueForAll(p => p.ErrorCode == ErrorCode.None) ? partitions.Sum(p => p.Offset) : null;
    }

    public void Delete()
    {
        using var connection = new Connection(settings.Bootstrap);
        var deleted = connection.Ask(new DeleteTopicsRequest { TopicNames = [settings.Topic], TimeoutMs = LimitSeconds * 1000 }, DeleteVersion).Responses[0];
        if (deleted.ErrorCode != ErrorCode.None)
        {
            throw new IOException($"{settings.Topic}: {deleted.ErrorCode} {deleted.ErrorMessage}");
        }
    }

    private static CreateTopicsRequest.CreatableTopicConfig Config(string name, long value) => new() { Name = name, Value = value.ToString(CultureInfo.InvariantCulture) };

    private void Await(Connection connection, Predicate<long?> enough)
    {
        for (var began = Stopwatch.GetTimestamp(); Records(connection) is var records && !enough(records); Thread.Sleep(10))
        {
            if (Stopwatch.GetElapsedTime(began).TotalSeconds > LimitSeconds)
            {
                throw new IOException(records is null ? $"{settings.Topic} has partitions that do not answer." : $"{settings.Topic} has only {records} records.");
            }
        }
    }
}
