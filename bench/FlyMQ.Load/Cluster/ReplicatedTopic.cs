using System.Buffers;
using FlyMQ.Load.Compare;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Topics;

namespace FlyMQ.Load.Cluster;

/// <summary>A new topic whose partitions the first nodes of a cluster lead in turn. Every broker gets the same layout.</summary>
/// <param name="nodes">The number of nodes that get replicas. A partition has three, if there are so many.</param>
internal sealed class ReplicatedTopic(LocalCluster cluster, Settings load, int nodes = LocalCluster.Voters)
{
    private const short CreateVersion = 5,
        OffsetsVersion = 5;
    private const int TimeoutMs = 60_000;
    private const double PollSeconds = 0.2;

    /// <summary>The load, aimed at this topic.</summary>
    public Settings Settings { get; } =
        load with
        {
            Topic = $"load-{Guid.NewGuid():N}"[..13],
            Bootstrap = cluster.Nodes[0].Bootstrap,
            Leaders = [.. cluster.Nodes.Take(nodes).Select(node => node.Bootstrap)],
        };

    private IEnumerable<int> Partitions => Enumerable.Range(0, Settings.Partitions);

    private MetadataRequest MetadataRequest =>
        new() { Topics = [new() { Name = Settings.Topic }], AllowAutoTopicCreation = false };

    /// <summary>Returns when every leader answers.</summary>
    public void Create(bool flushesEachMessage = false)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = Settings.Topic,
            NumPartitions = -1,
            ReplicationFactor = -1,
            Assignments =
            [
                .. Partitions.Select(p => new CreateTopicsRequest.CreatableReplicaAssignment
                {
                    PartitionIndex = p,
                    BrokerIds = ReplicasOf(p),
                }),
            ],
            Configs = flushesEachMessage ? [new() { Name = "flush.messages", Value = "1" }] : [],
        };
        using var connection = new Connection(Settings.Bootstrap);
        var created = connection
            .Ask(new CreateTopicsRequest { TimeoutMs = TimeoutMs, Topics = [topic] }, CreateVersion)
            .Topics[0];
        Require(created.ErrorCode, created.ErrorMessage);
        cluster.Await("the leaders of a new topic", () => Records() is not null, PollSeconds);
    }

    /// <summary>Returns when each partition has acknowledged one more record with acks=all, whoever leads it.</summary>
    /// <param name="guide">The node that is asked for the leaders.</param>
    public void WriteToAll(BrokerProcess guide)
    {
        var left = Partitions.ToHashSet();
        cluster.Await("a record in every partition", () =>
        {
            var byLeader = Describe(guide)
                .Where(p => p.LeaderId > 0 && left.Contains(p.PartitionIndex))
                .ToLookup(p => p.LeaderId, p => p.PartitionIndex);
            var writes = byLeader.Select(led => Task.Run(() => WriteTo(cluster.Nodes[led.Key - 1], led)));
            left.ExceptWith(Task.WhenAll(writes).GetAwaiter().GetResult().SelectMany(written => written));
            return left.Count == 0;
        });
    }

    /// <summary>The committed records of all partitions. Null if one is not led by its first replica.</summary>
    public long? Records()
    {
        long? records = 0;
        foreach (var led in Partitions.GroupBy(p => p % nodes))
        {
            var topic = new ListOffsetsRequest.ListOffsetsTopic
            {
                Name = Settings.Topic,
                Partitions =
                [
                    .. led.Select(p => new ListOffsetsRequest.ListOffsetsPartition
                    {
                        PartitionIndex = p,
                        Timestamp = -1,
                    }),
                ],
            };
            using var connection = new Connection(cluster.Nodes[led.Key].Bootstrap);
            var ends = connection
                .Ask(new ListOffsetsRequest { ReplicaId = -1, Topics = [topic] }, OffsetsVersion)
                .Topics[0]
                .Partitions;
            records += ends.TrueForAll(p => p.ErrorCode == ErrorCode.None) ? ends.Sum(p => p.Offset) : null;
        }

        return records;
    }

    /// <summary>Whether every partition has three replicas in sync.</summary>
    public bool IsInSync() => Describe(cluster.Nodes[0]).Count(p => p.IsrNodes.Count == 3) == Settings.Partitions;

    /// <summary>Throws unless three replicas have exactly so many records.</summary>
    public void Verify(long? expected)
    {
        var (records, isInSync) = (Records(), IsInSync());
        if (records is null || records != expected || !isInSync)
        {
            throw new IOException($"{Settings.Topic} has {records} of {expected} records. All in sync: {isInSync}.");
        }
    }

    /// <summary>The size of the answer that tells a client of this topic.</summary>
    public int MetadataBytes()
    {
        using var connection = new Connection(Settings.Bootstrap);
        connection.Send(Connection.Encode(MetadataRequest, LocalCluster.MetadataVersion), 0);
        return connection.Receive().Length;
    }

    /// <summary>Begins a reassignment that gives each partition one more replica.</summary>
    public void AddReplicasOn(int nodeId)
    {
        var topic = new AlterPartitionReassignmentsRequest.ReassignableTopic { Name = Settings.Topic };
        foreach (var partition in Partitions)
        {
            topic.Partitions.Add(new() { PartitionIndex = partition, Replicas = [.. ReplicasOf(partition), nodeId] });
        }

        using var connection = new Connection(Settings.Bootstrap);
        var answer = connection.Ask(new AlterPartitionReassignmentsRequest { Topics = [topic] }, version: 0);
        Require(answer.ErrorCode, answer.ErrorMessage);
        answer.Responses[0].Partitions.ForEach(p => Require(p.ErrorCode, p.ErrorMessage));
    }

    public void Delete() => new Topic(Settings).Delete();

    // Each lap has other followers, so every node follows every other, and a dead node's partitions spread evenly.
    private List<int> ReplicasOf(int partition)
    {
        var (lap, leader) = Math.DivRem(partition, nodes);
        var followers = Enumerable
            .Range(lap, Math.Min(2, nodes - 1))
            .Select(i => (leader + 1 + (i % (nodes - 1))) % nodes);
        return [.. followers.Prepend(leader).Select(index => index + 1)];
    }

    private List<MetadataResponse.MetadataResponsePartition> Describe(BrokerProcess node)
    {
        using var connection = new Connection(node.Bootstrap);
        return connection.Ask(MetadataRequest, LocalCluster.MetadataVersion).Topics[0].Partitions;
    }

    /// <returns>The partitions that have acknowledged.</returns>
    private List<int> WriteTo(BrokerProcess leader, IEnumerable<int> partitions)
    {
        var batch = new ReadOnlySequence<byte>(
            ProduceFrame.Batch(Settings with { BatchRecords = 1, RecordBytes = 100 })
        );
        var topic = new ProduceRequest.TopicProduceData
        {
            Name = Settings.Topic,
            PartitionData =
            [
                .. partitions.Select(p => new ProduceRequest.PartitionProduceData { Index = p, Records = batch }),
            ],
        };
        using var connection = new Connection(leader.Bootstrap);
        var answer = connection.Ask(
            new ProduceRequest
            {
                Acks = -1,
                TimeoutMs = TimeoutMs,
                TopicData = [topic],
            },
            ProduceFrame.Version
        );
        return
        [
            .. answer
                .Responses.SelectMany(t => t.PartitionResponses)
                .Where(p => p.ErrorCode == ErrorCode.None)
                .Select(p => p.Index),
        ];
    }

    private void Require(ErrorCode error, string? message)
    {
        if (error != ErrorCode.None)
        {
            throw new IOException($"{Settings.Topic}: {error} {message}");
        }
    }
}
