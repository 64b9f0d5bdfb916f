using System.Buffers;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Cluster.Tests.Model.Tiering;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Backups;
using FlyMQ.Tiering.Formats;
using Problems = System.Collections.Generic.IReadOnlyDictionary<
    FlyMQ.Records.TopicIdPartition,
    FlyMQ.Tiering.Backups.BackupProblem
>;

namespace FlyMQ.Cluster.Tests.Scenarios;

/// <summary>Backups on request, retention that waits for one, and <c>backup.enable</c>.</summary>
public sealed class BackupScenarios : Scenario
{
    private const int WaitMs = 4000;

    /// <summary>Nothing is uploaded, and no further catalog is written, unless somebody asks.</summary>
    private static readonly TieringOptions Lazy = new()
    {
        RoundMs = 50,
        RetentionIntervalMs = 0,
        RetryMs = 20,
        RangeBytes = 300,
        BlockBytes = 150,
    };

    private static readonly TieringOptions Eager = Lazy with { MaxLagMs = 0, CatalogIntervalMs = 100 };

    private int _made;

    private TierChecks Tiers => Cluster.Tiers!;

    private SimulatedBucket Bucket => Tiers.Bucket;

    private TierPointer Pointer => Tiers.PointerOf(Ledger)!;

    /// <summary>The partition's pointer in each catalog, oldest first.</summary>
    private List<TierPointer> Cataloged =>
        [
            .. from stored in Bucket.Objects
            let id = Tiers.Keys.CatalogOrNull(stored.Key)
            where id is not null
            select CatalogFormat.Decode(id.Value, stored.Value).PointerOrNull(SimulatedCluster.IdOf(0)),
        ];

    [Fact]
    public void Requests_on_all_nodes_share_a_catalog_then_an_upload_and_then_another_catalog()
    {
        BeginTiered(Lazy);
        Cluster.Set(ConfigResource.Topic(SimulatedCluster.TopicName), "remote.copy.lag.ms", "600000");
        Write(A, 5);
        World.Run(500);
        Bucket.Calls.Clear();

        var backups = Array.ConvertAll(Cluster.Nodes, BackUp);
        Until(() => Array.TrueForAll(backups, backup => backup.IsCompleted));

        Assert.All(backups, backup => Assert.Empty(Finished(backup)));
        Assert.Equal(Ledger.End, Cataloged[^1].End);
        var writes = string.Concat(
            from call in Bucket.Calls
            where call.Verb == "PUT"
            select Tiers.Keys.CatalogOrNull(call.Key) is not null ? "c"
            : call.Key.EndsWith(".manifest", StringComparison.Ordinal) ? "m"
            : ""
        );
        Assert.Matches("^c{1,2}mc{1,2}$", writes);
    }

    [Fact]
    public void A_new_leader_answers_the_request_that_its_predecessor_has_left()
    {
        BeginTiered(Lazy);
        Write(A, 5);
        Bucket.Refuses = (node, _, key) => node == A.Id && key.EndsWith(".data", StringComparison.Ordinal);

        var backup = BackUp(C);
        Until(() => Pointer.Backup.Holdup == BackupHoldup.Bucket);
        Fence(A);

        Assert.Empty(Finished(backup));
        Assert.Equal(Ledger.End, Cataloged[^1].End);
    }

    [Fact]
    public void A_backup_names_what_holds_it_up()
    {
        BeginTiered(Lazy);
        var name = $"{SimulatedCluster.TopicName}-0";

        Bucket.Refuses = (_, _, _) => true;
        Assert.StartsWith("The controller could not write a catalog", Failure(), StringComparison.Ordinal);
        Bucket.Refuses = (_, _, key) => key.EndsWith(".data", StringComparison.Ordinal);
        Assert.Equal($"Node 1 cannot upload {name} to the bucket. Its log says why.", Failure());
        Bucket.Mend();
        Assert.Empty(Finished(BackUp(B)));
        Array.ForEach(Cluster.Nodes, Fence);
        Assert.Equal($"{name} has no leader.", Failure());

        string Failure() => BackupProblem.Describe(Finished(BackUp(B)).Values);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Retention_takes_records_only_after_a_catalog_has_them(bool isBackup)
    {
        Begin(new ClusterSettings { Tiering = Lazy with { CatalogIntervalMs = 1000 } });
        SwitchOn(isBackup);
        Write(A, 5);
        World.Run(2000);

        ExpireAll();

        Until(() => Pointer.Start == Ledger.End);
        Assert.All(Enumerable.Range(0, (int)Ledger.End.Value), offset =>
            Assert.Contains(Cataloged, pointer => pointer.Start.Value <= offset && offset < pointer.End.Value)
        );
    }

    [Fact]
    public void Retention_goes_on_when_the_bucket_stays_away()
    {
        BeginTiered(Lazy with { CatalogIntervalMs = 100, RetentionWaitMs = 3000 });
        Write(A, 5);
        Bucket.Refuses = (_, _, _) => true;

        ExpireAll();

        Assert.False(World.RunUntil(() => Pointer.Start > Offset.Zero, 3000));
        Until(() => Pointer.Start == Ledger.End);
    }

    [Fact]
    public void With_a_backup_all_replicas_keep_and_compact_their_records_and_its_end_loses_none()
    {
        Begin(
            new ClusterSettings
            {
                Tiering = Eager,
                Compaction = new() { MinDirtyRatio = 0, DeleteRetentionMs = 200 },
                Keys = 8,
            }
        );
        Cluster.Set(ConfigResource.Topic(SimulatedCluster.TopicName), "local.retention.bytes", "0");
        SwitchOn(isBackup: true);
        Write(A, 80);
        while (Ledger.Keys!.Latest.Count(record => record.Value is null) < 2)
        {
            Write(A, 1);
        }

        Array.ForEach(Cluster.Nodes, node => Of(node).Log.EndSegment());
        Write(A, 1);
        Until(() => Pointer.CleanedBelow == Ledger.End - 1);
        Until(() => LocalRecordsOf(A).SkipLast(1).All(record => record.Value is not null));
        C.Kill();
        Fence(C);
        C.Wipe();
        Restart(C);
        Unfence(C);
        Until(() => State.Isr.Contains(C.Id));

        Cluster.Set(ConfigResource.AllBrokers, "backup.enable", "false");
        World.Run(500);

        Assert.Null(Tiers.PointerOf(Ledger));
        Assert.All(Cluster.Nodes, node =>
            Assert.Superset(
                Ledger.Keys.Latest.Where(record => record.Value is not null).ToHashSet(),
                LocalRecordsOf(node).ToHashSet()
            )
        );
    }

    [Fact]
    public void With_a_backup_no_replica_compacts_a_value_that_the_bucket_has_not_got()
    {
        Begin(
            new ClusterSettings
            {
                Tiering = Eager,
                Compaction = new() { MinDirtyRatio = 0 },
                Keys = 3,
            }
        );
        SwitchOn(isBackup: true);
        Tiers.Bucket.Refuses = (_, _, key) => key.EndsWith(".data", StringComparison.Ordinal);
        Write(A, 20);
        var written = LocalRecordsOf(A);
        Array.ForEach(Cluster.Nodes, node => Of(node).Log.EndSegment());
        Write(A, 1);
        World.Run(5000);

        Assert.All(Cluster.Nodes, node => Assert.Equal(written, LocalRecordsOf(node).SkipLast(1)));

        Tiers.Bucket.Mend();
        Until(() => Cluster.Nodes.All(node => LocalRecordsOf(node).Count <= 4));
    }

    [Fact]
    public void A_topic_whose_backup_has_outlived_its_disks_stays_tiered_without_the_key()
    {
        Begin(new ClusterSettings { Tiering = Eager, ChecksElectable = false });
        SwitchOn(isBackup: true);
        A.Kill();
        Fence(A);
        Write(B, 10);
        Until(() => Pointer.End == Ledger.End);
        Fence(C);
        Fence(B);
        B.Kill();
        C.Kill();
        Restart(A);
        Unfence(A);
        Elect(unclean: true);
        Until(() => Quorum.Topic!.Configs.ContainsKey("remote.storage.enable"));

        Cluster.Set(ConfigResource.AllBrokers, "backup.enable", "false");

        Assert.Equal((Offset.Zero, Ledger.End), (Pointer.Start, Pointer.End));
    }

    private static List<KeyedRecord> LocalRecordsOf(Node node)
    {
        var (log, bytes) = (Of(node).Log, new ArrayBufferWriter<byte>());
        for (var next = log.StartOffset; next < log.EndOffset; )
        {
            var read = log.Read(next, log.EndOffset, 1 << 20, atLeastOneBatch: true);
            using var records = read.Records;
            records?.CopyTo(bytes);
            next = read.NextOffset;
        }

        return TableCheck.CommittedIn(bytes.WrittenMemory, []);
    }

    private static Task<Problems> BackUp(Node node)
    {
        Task<Problems>? backup = null;
        node.Process.Enter(() =>
            backup = new Backup(node.Process.Tiering!.Tiers).RunAsync([SimulatedCluster.IdOf(0)], WaitMs, default)
        );
        return backup!;
    }

    private Problems Finished(Task<Problems> backup)
    {
        Until(() => backup.IsCompleted);
        return backup.GetAwaiter().GetResult();
    }

    private void BeginTiered(TieringOptions options)
    {
        Begin(new ClusterSettings { Tiering = options });
        SwitchOn(isBackup: false);
    }

    private void SwitchOn(bool isBackup)
    {
        Cluster.Set(
            isBackup ? ConfigResource.AllBrokers : ConfigResource.Topic(SimulatedCluster.TopicName),
            isBackup ? "backup.enable" : "remote.storage.enable",
            "true"
        );
        Until(() => Quorum.Image.Tiers?.Catalog is not null);
    }

    // One producer, because each keeps the headers of its last batches.
    private void Write(Node leader, int batches)
    {
        for (var i = 0; i < batches; i++, _made++)
        {
            Commit(leader, Ledger.Make(producerId: 1000, epoch: 0, _made, _made, records: 1, acks: -1));
        }
    }

    private void ExpireAll() =>
        Tiers.Retention = (ledger, config) =>
        {
            ledger.AllowDeletion(ledger.End);
            return config with { RetentionMs = 0 };
        };
}
