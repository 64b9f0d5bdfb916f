using System.Buffers;
using FlyMQ.Cluster.Tests.Controlling;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Control;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Partitions.Replication;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests;

/// <summary>What nodes send each other comes back as it was.</summary>
public class CodecTests
{
    private readonly World _chance = new(1, []);

    [Fact]
    public void Fetches_answers_and_heartbeats_keep_every_field()
    {
        for (var round = 0; round < 100; round++)
        {
            var head = new ReplicaFetchHead(AnyLong(), AnyLong(), _chance.Chance(0.5));
            var position = new ReplicaPosition(
                AnyId(),
                Any<FollowerState>(),
                AnyEpoch(),
                AnyOffset(),
                AnyOffset(),
                AnyOffset(),
                AnyEpoch()
            )
            {
                CleanUpTo = AnyOffset(),
                HasReaders = _chance.Chance(0.5),
                CleanGoal = AnyOffset(),
            };
            var answer = new ReplicaAnswer(
                AnyId(),
                Any<ReplicaAnswerKind>(),
                AnyEpoch(),
                AnyOffset(),
                AnyOffset(),
                AnyEpoch(),
                _chance.Random.Next()
            )
            {
                CleanOnAll = AnyOffset(),
                CleanGoal = AnyOffset(),
            };
            var heartbeat = new BrokerHeartbeat(AnyLong(), AnyLong(), Any<BrokerCondition>());

            Assert.Equal(head, ReplicaFetchHead.Read(Written(head.Write)));
            Assert.Equal(position, ReplicaPosition.Read(Written(position.Write)));
            Assert.Equal(answer, ReplicaAnswer.Read(Written(answer.Write)));
            Assert.Equal(heartbeat, BrokerHeartbeat.Read(Written(heartbeat.Write)));
        }
    }

    [Fact]
    public void Commands_keep_their_replicas_epochs_and_folders()
    {
        var scene = new MetadataScene();
        var withdrawal = new WithdrawReplicas(_chance.NewId(), 2, ReplicaTrouble.Damaged, [AnyId(), AnyId()]);
        var registration = scene.Registration(3) with { MayHaveLostRecords = true };
        var change = scene.Asking(1, 3).Changes[0];
        var plain = change with { Partition = 7, BrokerEpochs = [] };

        var withdrawn = Decoded(withdrawal);
        var changes = Decoded(scene.Asking(1) with { Changes = [change, plain] }).Changes;

        Assert.Equal(withdrawal.Partitions.ToArray(), withdrawn.Partitions);
        Assert.Equal(withdrawal, withdrawn with { Partitions = withdrawal.Partitions });
        Assert.Equal(registration, Decoded(registration) with { Endpoints = registration.Endpoints });
        Assert.Equal([scene.EpochOf(1), scene.EpochOf(3)], changes[0].BrokerEpochs.ToArray());
        Assert.Equal([1, 3], changes[1].NewIsr.ToArray());
        Assert.Equal((7, 0), (changes[1].Partition, changes[1].BrokerEpochs.Length));
    }

    [Fact]
    public void An_image_keeps_eligible_and_incomplete_replicas_and_the_brokers_folders()
    {
        var scene = new MetadataScene();
        scene.Withdraw(1, ReplicaTrouble.Lost);
        scene.Fence(2);

        var image = ImageCodec.Decode(ImageCodec.Encode(scene.Image).Span);

        Assert.Equal(
            "leader 3, isr [3], eligible [2], incomplete [1]",
            Describe.Partition(image.PartitionOrNull(MetadataScene.Id)!)
        );
        Assert.Equal(
            (scene.Registration(2).DirectoryId, 2),
            (image.Brokers[2].DirectoryId, image.Brokers[2].MinInSyncReplicas)
        );
    }

    [Fact]
    public void An_image_keeps_a_move_under_way()
    {
        var scene = new MetadataScene(2, 2, 1);
        scene.Move(1, 3);

        var state = ImageCodec.Decode(ImageCodec.Encode(scene.Image).Span).PartitionOrNull(MetadataScene.Id)!;

        Assert.Equal("leader 2, isr [1 2], incomplete [3], adding [3], removing [2]", Describe.Partition(state));
        Assert.Equal<int>([2, 1], state.FormerOrder);
    }

    private static byte[] Written(Action<IBufferWriter<byte>> write)
    {
        var bytes = new ArrayBufferWriter<byte>();
        write(bytes);
        return bytes.WrittenSpan.ToArray();
    }

    private static T Decoded<T>(T command)
        where T : MetadataCommand => (T)CommandCodec.Decode(CommandCodec.Encode(command));

    private T Any<T>()
        where T : struct, Enum => _chance.Any<T>(Enum.GetValues<T>());

    private long AnyLong() => _chance.Any(-1, 0, _chance.Random.NextInt64());

    private Offset AnyOffset() => new(AnyLong());

    private LeaderEpoch AnyEpoch() => new(_chance.Any(-1, 0, _chance.Random.Next()));

    private TopicIdPartition AnyId() => new(_chance.NewId(), _chance.Random.Next());
}
