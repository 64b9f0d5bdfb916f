using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>
/// Builds the table of a compacted partition with <c>read_committed</c>. Each fetch goes to any replica, while the
/// partition is cleaned. In the end the table has to be the ledger's.
/// </summary>
internal sealed class TableConsumer(SimulatedCluster cluster, Ledger ledger, Offset from, int pauseMs)
{
    private const int LongestMs = 20_000;

    private readonly World _world = cluster.World;
    private readonly long _beganAtMs = cluster.World.NowMs;
    private readonly Offset _upTo = ledger.Keys!.LastStableOffset(ledger.End);
    private readonly Dictionary<byte, (KeyedRecord Record, long ReadAtMs, bool WasCurrent)> _table = [];
    private readonly Offset _from = from;
    private Offset _position = from;

    public bool HasEnded { get; private set; }

    /// <summary>It has reached the last stable offset of its beginning.</summary>
    public bool IsComplete => _position >= _upTo;

    public void Fetch()
    {
        var process = _world.Any(cluster.Nodes).Process;
        var error =
            process.Serves && process.Node.IsRunning && process.Local.Open[ledger.Partition] is { } partition
                ? FetchFrom(process, partition)
                : ErrorCode.NotLeaderOrFollower;
        if (error == ErrorCode.OffsetOutOfRange && _position >= ledger.MayStartAt && IsCurrentLeader(process))
        {
            ledger.Fail($"Lost: node {process.Machine} says that offset {_position} is out of range.");
        }

        HasEnded = IsComplete || error == ErrorCode.OffsetOutOfRange || _world.NowMs > _beganAtMs + LongestMs;
        if (IsComplete)
        {
            Compare();
        }
        else if (!HasEnded)
        {
            _world.After(_world.Random.Next(1, error == ErrorCode.None ? pauseMs : 10), Fetch);
        }
    }

    private bool IsCurrentLeader(BrokerProcess process) =>
        process.Local.Open[ledger.Partition]!.View is { IsLeader: true } view
        && view.LeaderEpoch == cluster.Quorum.Topic!.Partitions[ledger.Partition].LeaderEpoch;

    private ErrorCode FetchFrom(BrokerProcess process, Partition partition)
    {
        var (none, view) = (LeaderEpoch.None, partition.View);
        var read = partition.ReadAnyReplica(
            new(_position, _world.Any(1, 300, 5000), true, ReadCommitted: true, none, none)
        );
        using var records = read.Records;
        if (records is null)
        {
            return read.Error;
        }

        var bytes = new ArrayBufferWriter<byte>(records.Length);
        records.CopyTo(bytes);
        cluster.Invariants.Check(process);
        var next = ledger.Show(process.Machine, bytes.WrittenMemory, _position);
        var isCurrent =
            view.Tier is { Bounds: var bounds }
            && bounds.CleanedBelow == cluster.Tiers!.PointerOf(ledger)?.CleanedBelow;
        foreach (
            var record in TableCheck
                .CommittedIn(bytes.WrittenMemory, read.Aborted)
                .Where(r => r.Offset >= _position.Value)
        )
        {
            if (!ledger.Keys!.IsCommitted(record))
            {
                ledger.Fail($"Uncommitted: node {process.Machine} shows {record}.");
            }

            _table[record.Key] = (record, _world.NowMs, isCurrent);
        }

        if (read.TieredRecords is { } count)
        {
            Assert.True(
                count > 0 || next >= read.LastStableOffset,
                $"Node {process.Machine} sends only headers for {_position}."
            );
            _world.Count(_position < view.Tier!.Bounds.CleanedBelow ? Happening.CleanedRead : Happening.TieredRead);
        }

        _position = next;
        return ErrorCode.None;
    }

    private void Compare()
    {
        _world.Count(Happening.TableRead);
        foreach (
            var latest in ledger.Keys!.SurelyLatest.Where(r => r.Offset >= _from.Value && r.Offset < _position.Value)
        )
        {
            var isFound = _table.TryGetValue(latest.Key, out var found);
            if (latest.Value is not null && found.Record != latest)
            {
                ledger.Fail($"Lost: a consumer has [{found.Record}] in the place of {latest}.");
            }

            // The promise counts from the commit that has removed the value, by clocks that are right.
            var isPromised =
                found.WasCurrent
                && _world.NowMs - found.ReadAtMs < cluster.Settings.Compaction!.DeleteRetentionMs
                && !Array.Exists(cluster.Nodes, node => node.HasHadWrongClock);
            if (isFound && found.Record.Value is not null && latest.Value is null && isPromised)
            {
                ledger.Fail($"Resurrected: a consumer has {found.Record}, and has missed {latest}.");
            }
        }
    }
}
