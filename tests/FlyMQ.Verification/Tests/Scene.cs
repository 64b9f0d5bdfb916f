using FlyMQ.Records;
using FlyMQ.Verification.Actors;
using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Tests;

/// <summary>One partition without a broker: a test writes its log by hand, right or wrong, and has it read.</summary>
internal sealed class Scene
{
    private readonly Random _random = new(1);
    private readonly TopicModel _topic;

    public Scene(TopicProfile? profile = null, bool isCluster = false)
    {
        Findings = new Findings(() => "");
        var context = new LoadContext(Findings, Tally, isCluster);
        _topic = new TopicModel(1, "orders", 1, Guid.NewGuid(), profile ?? new TopicProfile(2, -1, -1, 1000), context);
        Partition = _topic.Partitions[0];
        Other = _topic.Partitions[1];
    }

    public PartitionLedger Partition { get; }
    public PartitionLedger Other { get; }
    public Findings Findings { get; }
    public Tally Tally { get; } = new();
    public int Life { get; private set; } = 1;

    /// <summary>The broker is killed and started again.</summary>
    public void Kill() => Life++;

    public SentBatch Send(Lane lane, int count = 3, long? sentMs = null)
    {
        var batch = lane.Ledger.Send(lane, count, sentMs ?? DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), Life, lane.Ledger.Route.Node);
        Assert.NotNull(batch);
        batch.Bytes = 1000;
        return batch;
    }

    /// <summary>The bytes of a batch as the broker has them at an offset.</summary>
    public static byte[] BytesAt(SentBatch batch, long offset)
    {
        var plan = new ProducerPlan(batch.Lane.Promise, ByName: false, CompressionType.None, HasTimestamps: true, BatchRecords: 10, InFlight: 1, Requests: 1, Partitions: 1);
        var bytes = new BatchBytes(plan, -1, -1).Of(batch);
        RecordBatchHeader.Stamp(bytes, new Offset(offset), new LeaderEpoch(0));
        return bytes;
    }

    /// <summary>Answers a fetch of the partition with these batches.</summary>
    public void Read(long start, long end, params ReadOnlySpan<byte[]> batches)
    {
        var plan = Partition.NextFetch(Life, _random);
        var wanted = plan.Offset;
        foreach (var batch in batches)
        {
            wanted = Reader.Take(Partition, wanted, batch);
        }

        Partition.SeeBounds(plan, start, end);
    }

    public void Finds(params Wrong[] kinds) => Assert.Equal(kinds, Findings.Kept.Select(f => f.Kind));
}
