using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Partitions;
using FlyMQ.Records;
using FlyMQ.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>Only a leader applies retention. A limit of 0 on one replica stands for its wrong clock.</summary>
public sealed class RetentionScenarios : Scenario
{
    [Theory]
    [InlineData(0, -1)]
    [InlineData(-1, 0)]
    public void A_follower_deletes_nothing_by_itself_and_later_leads_with_all_records(long ms, long bytes)
    {
        var written = Fill();

        Expire(B, ms, bytes);
        Fence(A);
        var last = Commit(B);

        Assert.Equal(Offset.Zero, Of(B).View.LogStartOffset);
        Finish([.. written, last]);
        Assert.All(Cluster.Nodes, node => Assert.Equal(Offset.Zero, Of(node).View.LogStartOffset));
    }

    [Fact]
    public void A_replica_without_a_leader_deletes_nothing()
    {
        var written = Fill();
        Array.ForEach([C, B, A], Fence);

        Array.ForEach(Cluster.Nodes, node => Expire(node, ms: 0, bytes: 0));

        Assert.All(Cluster.Nodes, node => Assert.Equal(Offset.Zero, Of(node).Log.StartOffset));
        Finish(written);
    }

    [Fact]
    public void A_replica_that_does_not_know_its_role_yet_deletes_nothing()
    {
        Fill();
        var log = Of(B).Log;
        _ = new Partition(log, new PartitionRules(), new ProducerOptions(), B.Process.Clock, NullLogger.Instance);

        Expire(B, ms: 0, bytes: 0);

        Assert.Equal(Offset.Zero, log.StartOffset);
    }

    [Fact]
    public void A_follower_with_larger_segments_frees_what_its_leader_has_deleted()
    {
        ProduceRequest[] written = [Begin()];
        Of(B).Log.Config = Of(B).Log.Config with { SegmentBytes = 1 << 20 };
        var starts = new List<Offset>();

        for (var round = 0; round < 3; round++)
        {
            written = [.. written, .. Enumerable.Range(0, 15).Select(_ => Commit(A))];
            Array.ForEach(written, write => write.Batch.ClosedAtMs ??= World.NowMs);
            World.Run(Ledger.RequestLifeMs + 1000);
            Ledger.AllowRetention();
            Expire(A, ms: -1, bytes: 0);
            starts.Add(Of(A).View.LogStartOffset);
            Until(() => Of(B).View.LogStartOffset == starts[^1]);
            Expire(B, ms: -1, bytes: -1);
        }

        // The one segment that is left began when the leader deleted for the second time.
        Assert.True(starts[0] > Offset.Zero);
        Assert.Equal([$"{EndOf(written[30]).Value:D20}.log"], B.FilesOf(0, ".log").Select(Path.GetFileName));
        Finish(written);
    }

    private static void Expire(Node node, long ms, long bytes) =>
        node.Process.Enter(() =>
        {
            IPartitionLog log = Of(node).Log;
            var usual = log.Config;
            node.Process.Logs.Store.SettleOnce();
            log.Config = usual with { RetentionMs = ms, RetentionBytes = bytes };
            log.ApplyRetention();
            log.Config = usual;
        });

    private ProduceRequest[] Fill()
    {
        ProduceRequest[] written = [Begin(), .. Enumerable.Range(0, 15).Select(_ => Commit(A))];
        World.Run(1000);
        return written;
    }
}
