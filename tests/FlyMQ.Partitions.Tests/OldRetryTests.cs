using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Partitions.Tests;

/// <summary>Retries that are older than the five remembered batches. Each batch has two records.</summary>
public sealed class OldRetryTests
{
    [Theory]
    [InlineData(0, false)]
    [InlineData(0, true)]
    [InlineData(int.MaxValue - 2, false)]
    [InlineData(int.MaxValue - 2, true)]
    public void An_old_retry_is_a_duplicate_across_the_wrap_and_across_restarts(int first, bool restarts)
    {
        var scene = new Scene();
        Send(scene, first, batches: 7);
        scene = restarts ? Restart(scene) : scene;
        Send(scene, Add(first, 14), batches: 1);
        scene = restarts ? Restart(scene) : scene;

        Assert.All([0, 2, 4], n => scene.Refused(ErrorCode.DuplicateSequenceNumber, Batch(Add(first, n))));
        Assert.Equal(-1, Assert.Single(scene.Partition.Producers()).CoordinatorEpoch);
        Assert.Equal(new Offset(16), scene.Appended(Batch(Add(first, 16))));
    }

    [Theory]
    [InlineData(98)]
    [InlineData(99)]
    [InlineData(105)]
    [InlineData(118)]
    [InlineData(100 + (1 << 30))]
    public void Sequences_that_are_not_known_to_be_stored_as_an_older_batch_are_out_of_order(int sequence)
    {
        var scene = new Scene();
        Send(scene, first: 100, batches: 8);

        scene.Refused(ErrorCode.OutOfOrderSequenceNumber, Batch(sequence));
    }

    [Fact]
    public void Sequences_from_before_a_producer_was_forgotten_are_out_of_order()
    {
        var scene = new Scene();
        Send(scene, first: 0, batches: 8);
        scene.Time.Advance(TimeSpan.FromDays(2));
        Send(scene, first: 20, batches: 6);

        // The start reads all batches, and finds the gap from 16 to 20.
        scene.Log.Flush();
        foreach (var leader in new[] { scene, new Scene(log: scene.Log.Reopen(), time: scene.Time) })
        {
            leader.Refused(ErrorCode.OutOfOrderSequenceNumber, Batch(18));
            leader.Refused(ErrorCode.DuplicateSequenceNumber, Batch(20));
        }
    }

    [Fact]
    public void A_new_epoch_does_not_inherit_the_sequences_of_the_last()
    {
        var scene = new Scene();
        Send(scene, first: 0, batches: 8);
        Send(scene, first: 0, batches: 5, epoch: 1);

        scene.Refused(ErrorCode.OutOfOrderSequenceNumber, Batch(int.MaxValue - 1, epoch: 1));
        scene.Refused(ErrorCode.InvalidProducerEpoch, Batch(0));
    }

    [Fact]
    public async Task An_old_retry_names_an_offset_that_is_not_committed_before_its_first_copy()
    {
        var scene = new Scene();
        Send(scene, first: 0, batches: 6);

        var retry = scene.Refused(ErrorCode.DuplicateSequenceNumber, Batch(0));
        var wait = scene.Partition.WaitForAsync(retry.Required, retry.LeaderEpoch, 30_000, CancellationToken.None);

        Assert.False(wait.IsCompleted);
        scene.Log.Flush();
        Assert.Equal(ErrorCode.None, await wait);
    }

    private static int Add(int sequence, int more) => RecordBatchHeader.IncrementSequence(sequence, more);

    private static byte[] Batch(int sequence, short epoch = 0) =>
        Scene.Batch(records: 2, producer: 7, epoch: epoch, sequence: sequence);

    private static void Send(Scene scene, int first, int batches, short epoch = 0)
    {
        for (var i = 0; i < batches; i++)
        {
            scene.Appended(Batch(Add(first, 2 * i), epoch));
        }
    }

    private static Scene Restart(Scene scene)
    {
        scene.Log.Flush();
        scene.Partition.Close();
        return new Scene(log: scene.Log.Reopen(), time: scene.Time);
    }
}
