using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Partitions;
using FlyMQ.Protocol;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>What a leader knows of batches that it has not appended itself.</summary>
public sealed class RetryScenarios : Scenario
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_next_leader_knows_a_retry_that_is_older_than_five_batches(bool hasRestarted)
    {
        var first = Begin();
        var written = Enumerable.Range(0, 9).Select(i => Commit(A, OfProducer(i))).ToList();
        if (hasRestarted)
        {
            B.Process.Stop();
            Until(() => !B.IsRunning);
            Restart(B);
            Unfence(B);
            Until(() => State.Isr.Length == 3);
        }

        Fence(A);
        var retry = Of(B).Append(new ReadOnlySequence<byte>(written[0].Batch.Bytes), new AppendOptions(-1));

        Assert.Equal(ErrorCode.DuplicateSequenceNumber, retry.Error);
        Assert.InRange(retry.Required.Value, EndOf(written[0]).Value, EndOf(written[^1]).Value);
        Finish([first, .. written, Commit(B, OfProducer(9))]);
    }

    [Fact]
    public void A_replica_with_a_damaged_header_among_its_deleted_records_copies_again_and_stores_no_retry_twice()
    {
        var first = Begin(new ClusterSettings { SegmentBytes = 1 << 20 });
        var written = Enumerable.Range(0, 4).Select(i => Commit(A, OfProducer(i))).ToList();
        ErrorCode? deletion = null;
        A.Process.Start(Readers.Delete(A.Process, Ledger, EndOf(written[0]), error => deletion = error));
        Until(() => deletion == ErrorCode.None);
        Fence(C);
        Fence(B);
        A.Process.Enter(A.Process.Logs.Store.CheckpointOnce);
        A.Kill();

        Array.ForEach(A.FilesOf(0, ".snapshot"), A.Disk.Delete);
        A.IsHarmed = true;
        using (var segment = A.Disk.Open(A.FilesOf(0, ".log")[0], FileOpenMode.Existing, FileAccessHint.Buffered))
        {
            // The last byte of the deleted batch's base sequence.
            segment.Write([0x40], first.Batch.Bytes.Length + 56);
            segment.Flush();
        }

        Restart(A);
        Unfence(A);

        Assert.Equal("leader none, isr [], eligible [2], incomplete [1]", Roles);
        Unfence(B);
        Until(() => Of(B).Replicas.InSync == 2);
        Assert.Equal(EndOf(written[0]), EndOf(Commit(B, written[0].Batch)));
        Finish([first, .. written]);
    }

    private Batch OfProducer(int number) => Ledger.Make(100, 0, 2 * number, number, records: 2, acks: -1);
}
