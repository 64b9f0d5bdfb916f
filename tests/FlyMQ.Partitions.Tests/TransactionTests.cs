using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.TestKit.Logs;

namespace FlyMQ.Partitions.Tests;

/// <summary>A partition's part in transactions: guards, markers, and what readers of committed records get.</summary>
public sealed class TransactionTests
{
    [Fact]
    public void Readers_of_committed_records_stop_at_an_open_transaction_until_its_marker_is_committed()
    {
        var scene = new Scene();
        scene.Appended(Scene.Batch());
        Write(scene, producer: 7, sequence: 0);
        scene.Appended(Scene.Batch());
        scene.Log.Flush();
        Assert.Equal([0L], Scene.Offsets(scene.Read(0, readCommitted: true)));
        Assert.Equal([0L, 1, 2], Scene.Offsets(scene.Read(0)));
        Assert.Equal(1, scene.Partition.ListOffset(-1, readCommitted: true, LeaderEpoch.None).Offset.Value);

        End(scene, producer: 7, commits: true);
        Assert.Equal([0L], Scene.Offsets(scene.Read(0, readCommitted: true)));
        scene.Log.Flush();
        Assert.Equal([0L, 1, 2, 3], Scene.Offsets(scene.Read(0, readCommitted: true)));
    }

    [Theory]
    [InlineData("running")]
    [InlineData("snapshot")]
    [InlineData("crash")]
    [InlineData("fenced")]
    public void The_aborted_list_covers_what_a_read_returns(string start)
    {
        var scene = new Scene();
        Write(scene, producer: 7, sequence: 0);
        Write(scene, producer: 8, sequence: 0);
        End(scene, producer: 8, commits: false);
        Write(scene, producer: 8, sequence: 1);
        End(scene, producer: 7, commits: false);
        End(scene, producer: 8, commits: true);
        Write(scene, producer: 9, sequence: 0);
        scene.Log.Flush();
        if (start == "snapshot")
        {
            scene.Partition.Close();
        }

        if (start != "running")
        {
            var log = scene.Log.Reopen();
            log.FenceReason = start == "fenced" ? "It is damaged" : null;
            // Unlike this one, a real log can still be read when it is fenced.
            log.Reading = () => log.FenceReason = null;
            scene = new Scene(log: log);
        }

        Assert.Equal([(8L, 1L), (7, 0)], AbortedOf(scene.Read(0, readCommitted: true)));
        Assert.Equal([(7L, 0L)], AbortedOf(scene.Read(0, maxBytes: 1, readCommitted: true)));
        Assert.Equal([(7L, 0L)], AbortedOf(scene.Read(3, readCommitted: true)));
        Assert.Empty(AbortedOf(scene.Read(5, readCommitted: true)));
        Assert.Empty(AbortedOf(scene.Read(0)));
        Assert.Equal(6, scene.Partition.View.LastStableOffset.Value);
        Assert.Equal(5, scene.Partition.SkippedBetween(Offset.Zero, new Offset(7)));
    }

    [Fact]
    public void A_marker_between_verification_and_append_refuses_the_batch()
    {
        var scene = new Scene();
        var guard = scene.Partition.BeginVerification(7, 0);
        End(scene, producer: 7, commits: false);
        scene.Refused(ErrorCode.InvalidTxnState, Batch(7, 0), Scene.All with { Transaction = guard });
        scene.Refused(
            ErrorCode.InvalidTxnState,
            Batch(7, 0),
            Scene.All with
            {
                Transaction = TransactionGuard.Continues,
            }
        );
        scene.Log.Flush();
        Assert.Equal(1, scene.Partition.View.LastStableOffset.Value);
    }

    [Fact]
    public void Under_version_2_only_the_marker_of_its_own_transaction_refuses_a_verified_batch()
    {
        var scene = new Scene();
        Write(scene, producer: 7, sequence: 0);

        var (next, guarded) = Verified(epoch: 1);
        Mark(epoch: 1);
        Assert.Equal(2, scene.Appended(next, guarded).Value);

        Mark(epoch: 2);
        (next, guarded) = Verified(epoch: 2);
        Mark(epoch: 3);
        scene.Refused(ErrorCode.InvalidProducerEpoch, next, guarded);

        (byte[], AppendOptions) Verified(short epoch) =>
            (
                Scene.Batch(producer: 7, epoch: epoch, sequence: 0, transactional: true),
                Scene.All with
                {
                    Transaction = scene.Partition.BeginVerification(7, epoch)! with { BeginsEpoch = true },
                }
            );

        void Mark(short epoch) =>
            Assert.Equal(
                ErrorCode.None,
                scene.Partition.AppendMarker(new TransactionMarker(7, epoch, true, 0) { RaisesEpoch = true }).Error
            );
    }

    [Fact]
    public void A_guard_holds_for_one_producer_under_one_leader()
    {
        var scene = new Scene();
        var guarded = Scene.All with { Transaction = scene.Partition.BeginVerification(7, 0) };
        scene.Refused(ErrorCode.InvalidTxnState, Batch(8, 0), guarded);
        scene.Partition.Lead(new LeaderEpoch(2));
        scene.Refused(ErrorCode.NotLeaderOrFollower, Batch(7, 0), guarded);
    }

    [Fact]
    public void A_producer_in_a_transaction_cannot_write_outside_of_it()
    {
        var scene = new Scene();
        Write(scene, producer: 7, sequence: 0);
        scene.Refused(ErrorCode.InvalidTxnState, Scene.Batch(producer: 7, epoch: 0, sequence: 1));
    }

    [Fact]
    public void Late_markers_end_no_later_transaction()
    {
        var scene = new Scene();
        var first = new TransactionMarker(7, 0, Commits: false, CoordinatorEpoch: 3) { Number = 1 };
        Write(scene, producer: 7, sequence: 0, number: 1);
        Assert.Equal(ErrorCode.None, scene.Partition.AppendMarker(first).Error);
        Assert.Equal(ErrorCode.None, scene.Partition.AppendMarker(first).Error);
        Write(scene, producer: 7, sequence: 1, number: 2);

        Assert.Equal(ErrorCode.None, scene.Partition.AppendMarker(first).Error);
        var ofFormer = first with { CoordinatorEpoch = 2, Number = 2 };
        Assert.Equal(ErrorCode.TransactionCoordinatorFenced, scene.Partition.AppendMarker(ofFormer).Error);
        var ofVersion2 = first with { RaisesEpoch = true, Number = null };
        Assert.Equal(ErrorCode.InvalidProducerEpoch, scene.Partition.AppendMarker(ofVersion2).Error);

        scene.Log.Flush();
        Assert.Equal(3, Assert.Single(scene.Partition.OpenTransactions()).FirstOffset.Value);
    }

    [Fact]
    public async Task A_producer_with_an_open_transaction_outlives_its_records_and_its_expiration()
    {
        var scene = new Scene();
        Write(scene, producer: 7, sequence: 0);
        scene.Appended(Scene.Batch(producer: 8, epoch: 0, sequence: 0));
        scene.Log.Flush();
        await scene.Partition.DeleteRecordsAsync(new Offset(2));
        scene.Time.Advance(TimeSpan.FromDays(2));

        Assert.Equal([7L], scene.Partition.Producers().Select(producer => producer.ProducerId));
        Assert.Equal(0, Write(scene, producer: 7, sequence: 0));
        Assert.Equal(2, Write(scene, producer: 7, sequence: 1));
        scene.Log.Flush();
        Assert.Equal(2, scene.Partition.View.LastStableOffset.Value);
    }

    [Fact]
    public void A_marker_passes_the_limits_of_its_topic()
    {
        var scene = new Scene();
        Write(scene, producer: 7, sequence: 0);
        scene.Partition.Rules = new PartitionRules { MaxMessageBytes = 10 };
        End(scene, producer: 7, commits: true);
        scene.Log.Flush();
        Assert.Equal(2, scene.Partition.View.LastStableOffset.Value);
    }

    [Fact]
    public void Skipped_offsets_are_exact_near_the_end_and_in_sum()
    {
        var scene = new Scene();
        for (var sequence = 0; sequence < 500; sequence++)
        {
            Write(scene, producer: 7, sequence);
            End(scene, producer: 7, commits: sequence % 5 != 4);
        }

        var end = scene.Log.EndOffset;
        Assert.Equal(600, scene.Partition.SkippedBetween(Offset.Zero, end));
        Assert.Equal(
            [1L, 2, 3, 3, 4],
            Enumerable.Range(1, 5).Select(n => scene.Partition.SkippedBetween(end - n, end))
        );
        Assert.Equal([end, end - 4], new[] { end - 3, end - 4 }.Select(scene.Partition.FirstNotSkipped));
        Assert.InRange(scene.Partition.SkippedBetween(new Offset(500), end), 295, 305);
    }

    private static byte[] Batch(long producer, int sequence) =>
        Scene.Batch(producer: producer, epoch: 0, sequence: sequence, transactional: true);

    private static long Write(Scene scene, long producer, int sequence, long number = 0)
    {
        var guard = scene.Partition.BeginVerification(producer, 0) ?? TransactionGuard.Continues;
        return scene
            .Appended(Batch(producer, sequence), Scene.All with { Transaction = guard with { Number = number } })
            .Value;
    }

    private static void End(Scene scene, long producer, bool commits) =>
        Assert.Equal(
            ErrorCode.None,
            scene.Partition.AppendMarker(new TransactionMarker(producer, 0, commits, 0)).Error
        );

    private static (long, long)[] AbortedOf(PartitionRead read)
    {
        read.Records?.Dispose();
        return [.. read.Aborted.Select(aborted => (aborted.ProducerId, aborted.FirstOffset.Value))];
    }
}
