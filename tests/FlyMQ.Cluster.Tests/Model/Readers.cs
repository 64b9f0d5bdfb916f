using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>What consumers and administrators ask of a node.</summary>
internal static class Readers
{
    /// <summary>Reads from any offset that the node offers, and asks for the latest one.</summary>
    public static void Read(BrokerProcess process, Ledger ledger)
    {
        if (process.Local.Open[ledger.Partition] is not { View: { IsLeader: true } view } partition)
        {
            ReadFollower(process, ledger);
            return;
        }

        var (world, cluster) = (process.World, process.Cluster);
        var from = new Offset(world.Random.NextInt64(view.LogStartOffset.Value, view.HighWatermark.Value + 1));
        var request = new PartitionReadRequest(
            from,
            1000,
            true,
            ReadCommitted: false,
            view.LeaderEpoch,
            LeaderEpoch.None
        );
        var read = partition.Read(request);
        var isExcused = read.Error == ErrorCode.KafkaStorageError || from < ledger.MayStartAt;
        Assert.Equal(
            ErrorCode.None,
            view.Tier is not null && from < view.LocalStartOffset && isExcused ? ErrorCode.None : read.Error
        );
        if (read.Records is { } records)
        {
            world.Count(Happening.Read);
            cluster.Invariants.Show(process, ledger, records, from);
        }

        // A deposed leader may be behind. Clients tell that by its epoch.
        if (view.LeaderEpoch != cluster.Quorum.Topic!.Partitions[ledger.Partition].LeaderEpoch)
        {
            return;
        }

        var latest = partition.ListOffset(ListOffsetsTimestamp.Latest, readCommitted: false, view.LeaderEpoch);
        if (latest.Error == ErrorCode.OffsetNotAvailable)
        {
            world.Count(Happening.OffsetNotAvailable);
        }
        else if (latest.Offset < ledger.End)
        {
            ledger.Fail(
                $"Lost: node {process.Machine} tells {latest.Offset} as the latest offset, after {ledger.End}."
            );
        }

        if (view.LogStartOffset < ledger.DeletedBelow)
        {
            ledger.Fail(
                $"Node {process.Machine} starts at {view.LogStartOffset}, after a deletion up to {ledger.DeletedBelow}."
            );
        }
    }

    /// <summary>Stands for <c>DeleteRecordsHandler</c>.</summary>
    public static IEnumerable<Wait> Delete(
        BrokerProcess process,
        Ledger ledger,
        Offset before,
        Action<ErrorCode>? answer = null
    )
    {
        if (process.Local.Open[ledger.Partition] is not { View.IsLeader: true } partition)
        {
            yield break;
        }

        ledger.AllowDeletion(before);
        var deleting = partition.DeleteRecordsAsync(before).AsTask();
        if (partition.Remote is not null)
        {
            yield return Wait.Until(() => deleting.IsCompleted);
        }

        var (error, start) = deleting.Done();
        process.World.Tell($"Node {process.Machine} deletes partition {ledger.Partition} below {before}: {error}.");
        if (error == ErrorCode.None)
        {
            var waiting = partition.WaitForDeletionAsync(start, 1000, CancellationToken.None).AsTask();
            yield return Wait.Until(() => waiting.IsCompleted);
            error = waiting.Done();
        }

        if (error == ErrorCode.None)
        {
            process.World.Count(Happening.Deletion);
            ledger.DeletedBelow = Offset.Max(ledger.DeletedBelow, start);
        }

        answer?.Invoke(error);
    }

    private static void ReadFollower(BrokerProcess process, Ledger ledger)
    {
        var from = Offset.Max(Offset.Zero, ledger.End - 10);
        var request = new PartitionReadRequest(from, 1000, true, false, LeaderEpoch.None, LeaderEpoch.None);
        var read = process.Local.Open[ledger.Partition]?.ReadAnyReplica(request);
        var isDeleted = read?.Error == ErrorCode.OffsetOutOfRange && from < ledger.MayStartAt;
        Assert.True(
            isDeleted || read?.Error is null or ErrorCode.None or ErrorCode.NotLeaderOrFollower,
            $"{read?.Error}"
        );
        if (read?.Records is { } records)
        {
            process.World.Count(Happening.FollowerRead);
            process.Cluster.Invariants.Show(process, ledger, records, from);
        }
    }
}
