using FlyMQ.Partitions.Replication;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Partitions.Tests;

/// <summary>
/// A client can send a batch to the new leader before it repeats the one that the former leader has refused.
/// After OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka would repeat the open batches of all its partitions in a new epoch.
/// </summary>
public sealed class OvertakingBatchTests
{
    private readonly Scene _scene = new(leads: false);

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1, 0)]
    public void Batches_that_overtake_a_known_producers_next_one_are_sent_again(short epoch, int next)
    {
        Lead(leaderEpoch: 0);
        _scene.Appended(Batch(0));
        Lead(leaderEpoch: 2);
        var inFlight = Enumerable.Range(next, 5).Select(sequence => Batch(sequence, epoch)).ToList();

        Assert.All(inFlight[1..], batch => _scene.Refused(ErrorCode.NotLeaderOrFollower, batch));

        Assert.Equal([1, 2, 3, 4, 5], inFlight.Select(batch => _scene.Appended(batch).Value));
    }

    [Fact]
    public void Batches_that_overtake_a_producers_first_one_are_not_stored_before_it()
    {
        Lead(leaderEpoch: 1);
        var inFlight = Enumerable.Range(0, 5).Select(sequence => Batch(sequence)).ToList();

        Assert.All(inFlight[1..], batch => _scene.Refused(ErrorCode.NotLeaderOrFollower, batch));

        Assert.Equal([0, 1, 2, 3, 4], inFlight.Select(batch => _scene.Appended(batch).Value));
    }

    [Fact]
    public void A_real_gap_is_reported_at_the_second_attempt()
    {
        Lead(leaderEpoch: 1);
        _scene.Appended(Batch(0));

        _scene.Refused(ErrorCode.NotLeaderOrFollower, Batch(2));
        _scene.Refused(ErrorCode.OutOfOrderSequenceNumber, Batch(2));

        Assert.Equal(1, _scene.Appended(Batch(0, epoch: 1)).Value);
    }

    [Fact]
    public void A_forgotten_producer_goes_on_at_the_second_attempt()
    {
        Lead(leaderEpoch: 1);

        _scene.Refused(ErrorCode.NotLeaderOrFollower, Batch(40));
        _scene.Refused(ErrorCode.NotLeaderOrFollower, Batch(41));

        Assert.Equal((0, 1), (_scene.Appended(Batch(40)).Value, _scene.Appended(Batch(41)).Value));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 5)]
    public void Nothing_is_sent_again_when_no_client_knows_of_a_former_leader(int leaderEpoch, int minutes)
    {
        Lead(leaderEpoch);
        _scene.Time.Advance(TimeSpan.FromMinutes(minutes));

        Assert.Equal(0, _scene.Appended(Batch(40)).Value);
        _scene.Refused(ErrorCode.OutOfOrderSequenceNumber, Batch(42));
    }

    private static byte[] Batch(int sequence, short epoch = 0) =>
        Scene.Batch(producer: 7, epoch: epoch, sequence: sequence);

    private void Lead(int leaderEpoch) =>
        _scene.Partition.Assign(
            new ReplicaAssignment(1, 1, new LeaderEpoch(leaderEpoch), leaderEpoch, [1, 2, 3], [1, 2, 3], [])
        );
}
