using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Tests;

/// <summary>The checker is told of logs that are wrong on purpose, one way at a time, and of the right ones beside them.</summary>
public sealed class CheckerTests
{
    private readonly Scene _scene = new();

    [Fact]
    public void Records_in_their_places_are_verified()
    {
        var (first, second) = SendTwo(Promise.Once);
        _scene.Partition.Acknowledge(first, 0);
        _scene.Read(0, 6, Scene.BytesAt(first, 0), Scene.BytesAt(second, 3));
        _scene.Partition.Acknowledge(second, 3);
        _scene.Finds();
        Assert.Equal((6, 6), (_scene.Tally.Verified, _scene.Tally.Acknowledged));
    }

    [Fact]
    public void Record_of_another_partition_is_found()
    {
        var stray = _scene.Send(_scene.Other.OpenLane(8, Promise.Once));
        _scene.Read(0, 3, Scene.BytesAt(stray, 0));
        _scene.Finds(Wrong.Place);
    }

    [Fact]
    public void Damaged_byte_is_found()
    {
        var (first, _) = SendTwo(Promise.Once);
        var bytes = Scene.BytesAt(first, 0);
        bytes[^5] ^= 1;
        _scene.Read(0, 3, bytes);
        _scene.Finds(Wrong.Damaged);
    }

    [Fact]
    public void Acknowledged_batch_is_missed_when_a_later_one_is_there()
    {
        var (first, second) = SendTwo(Promise.Kept);
        _scene.Partition.Acknowledge(first, 0);
        _scene.Read(0, 3, Scene.BytesAt(second, 0));
        _scene.Finds(Wrong.Lost);
    }

    [Fact]
    public void Acknowledged_batch_is_missed_when_the_log_ends_without_it_after_a_kill()
    {
        var (first, _) = SendTwo(Promise.Kept);
        _scene.Partition.Acknowledge(first, 0);
        _scene.Kill();
        _scene.Read(0, 0);
        _scene.Finds(Wrong.EndWentBack, Wrong.Lost);
    }

    [Fact]
    public void Batch_of_acks_1_may_not_be_lost_in_a_kill()
    {
        var (first, _) = SendTwo(Promise.KeptByLeader);
        _scene.Partition.Acknowledge(first, 0);
        _scene.Kill();
        _scene.Read(0, 0);
        _scene.Finds(Wrong.EndWentBack, Wrong.Lost);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Batch_without_an_answer_may_be_there_or_not(bool isThere)
    {
        var (first, second) = SendTwo(Promise.Kept);
        _scene.Partition.Doubt(first);
        _scene.Partition.Acknowledge(second, isThere ? 3 : 0);
        _scene.Read(0, isThere ? 6 : 3, isThere ? [Scene.BytesAt(first, 0), Scene.BytesAt(second, 3)] : [Scene.BytesAt(second, 0)]);
        _scene.Finds();
    }

    [Fact]
    public void Batch_that_is_there_twice_is_found()
    {
        var (first, _) = SendTwo(Promise.Once);
        _scene.Partition.Acknowledge(first, 0);
        _scene.Read(0, 6, Scene.BytesAt(first, 0), Scene.BytesAt(first, 3));
        _scene.Finds(Wrong.Twice);
    }

    [Fact]
    public void Batches_in_the_wrong_order_are_found()
    {
        var (first, second) = SendTwo(Promise.Once);
        _scene.Read(0, 6, Scene.BytesAt(second, 0), Scene.BytesAt(first, 3));
        _scene.Finds(Wrong.Order);
    }

    [Fact]
    public void Batch_at_another_offset_than_acknowledged_is_found()
    {
        var (first, second) = SendTwo(Promise.Once);
        _scene.Partition.Acknowledge(first, 3);
        _scene.Read(0, 6, Scene.BytesAt(first, 0), Scene.BytesAt(second, 3));
        _scene.Partition.Acknowledge(second, 0);
        _scene.Finds(Wrong.Offset, Wrong.Offset);
    }

    [Fact]
    public void Hole_in_the_offsets_is_found()
    {
        var (first, second) = SendTwo(Promise.Once);
        _scene.Read(0, 7, Scene.BytesAt(first, 0), Scene.BytesAt(second, 4));
        _scene.Finds(Wrong.Hole);
    }

    [Fact]
    public void Offset_that_shows_another_record_after_a_kill_is_found()
    {
        var (first, second) = SendTwo(Promise.Kept);
        _scene.Read(0, 3, Scene.BytesAt(first, 0));
        _scene.Kill();
        _scene.Read(0, 3, Scene.BytesAt(second, 0));
        _scene.Finds(Wrong.Changed);
    }

    [Fact]
    public void Start_that_goes_back_is_found()
    {
        var (first, _) = SendTwo(Promise.Once);
        _scene.Read(0, 3, Scene.BytesAt(first, 0));
        var offset = _scene.Partition.ChooseDeletion(new AlwaysFirst());
        Assert.Equal(1, offset);
        _scene.Partition.Deleted(1, 1);
        _scene.Kill();
        _scene.Read(0, 3, Scene.BytesAt(first, 0));
        _scene.Finds(Wrong.StartWentBack);
    }

    [Theory]
    [InlineData(-1, -1, false)]
    [InlineData(60_000, -1, false)]
    [InlineData(1000, -1, true)]
    [InlineData(-1, 2000, false)]
    [InlineData(-1, 800, true)]
    public void Retention_may_delete_what_the_topic_says(long retentionMs, long retentionBytes, bool isAllowed)
    {
        var scene = new Scene(new TopicProfile(2, retentionMs, retentionBytes, 1000));
        var lane = scene.Partition.OpenLane(7, Promise.Once);
        var aMomentAgo = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - 10_000;
        var (first, second) = (scene.Send(lane, 3, aMomentAgo), scene.Send(lane, 15, aMomentAgo));
        scene.Read(0, 18, Scene.BytesAt(first, 0), Scene.BytesAt(second, 3));
        scene.Read(3, 18);
        scene.Finds(isAllowed ? [] : [Wrong.DeletedEarly]);
    }

    private (SentBatch First, SentBatch Second) SendTwo(Promise promise)
    {
        var lane = _scene.Partition.OpenLane(7, promise);
        return (_scene.Send(lane), _scene.Send(lane));
    }

    /// <summary>Chooses the lowest number each time.</summary>
    private sealed class AlwaysFirst : Random
    {
        public override int Next(int maxValue) => 0;

        public override long NextInt64(long minValue, long maxValue) => minValue;
    }
}
