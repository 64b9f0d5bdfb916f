using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>Reads a leader's partition across both tiers, and compares every answer with the ledger.</summary>
internal sealed class TierConsumer(BrokerProcess process, Partition partition, Ledger ledger)
{
    private const int PatienceMs = 500;

    private readonly World _world = process.World;

    /// <summary>The offset that it reads next.</summary>
    public Offset Position { get; private set; }

    public bool HasEnded { get; private set; }

    /// <summary>The error that has ended it.</summary>
    public ErrorCode Error { get; private set; }

    private bool IsCompacted => process.Cluster.Settings.Compaction is not null;

    /// <summary>Reads with <c>read_committed</c> up to the last stable offset or an error. Then it searches by time.</summary>
    public IEnumerable<Wait> Run(Offset from)
    {
        var (none, upTo) = (LeaderEpoch.None, partition.View.LastStableOffset);
        for (Position = from; Position < upTo && Error == ErrorCode.None; )
        {
            var seen = partition.View;
            var read = partition.Read(new(Position, _world.Any(1, 300, 5000), true, ReadCommitted: true, none, none));
            Error = read.Error;
            _world.Details?.Tell(
                $"Node {process.Machine} is read at {Position}: {Error}, {read.Records?.Length} bytes."
            );
            if (read.Records is { } records)
            {
                _world.Count(Position < seen.LocalStartOffset ? Happening.TieredRead : Happening.Read);
                Position = Take(records, read.Aborted);
            }
            else if (Error == ErrorCode.None)
            {
                yield return Wait.Until(() => !ReferenceEquals(partition.View.Tier, seen.Tier), PatienceMs);
            }
            else if (Error == ErrorCode.OffsetOutOfRange && Position >= ledger.MayStartAt)
            {
                ledger.Fail($"Lost: node {process.Machine} says that offset {Position} is out of range.");
            }
        }

        var searches = Error == ErrorCode.None && from < upTo && ledger.BatchAt(from).Records > 0;
        foreach (var wait in searches ? Search(ledger.BatchAt(from).CreatedAtMs) : [])
        {
            yield return wait;
        }

        HasEnded = true;
    }

    private static bool HasData(Batch batch) =>
        RecordBatchHeader.TryRead(batch.Bytes, out var header) && header is { IsControl: false, RecordCount: > 0 };

    private IEnumerable<Wait> Search(long timeMs)
    {
        while (true)
        {
            var start = partition.View.LogStartOffset;
            var found = partition.ListOffset(World.StartUnixMs + timeMs, readCommitted: false, LeaderEpoch.None);
            if (found.Loading is { } loading)
            {
                yield return Wait.Until(() => loading.IsCompleted);
                continue;
            }

            // A marker has its leader's time, and that clock may have jumped.
            if (found is { Error: ErrorCode.None, Offset.Value: >= 0 } && HasData(ledger.BatchAt(found.Offset)))
            {
                _world.Count(found.Offset < partition.View.LocalStartOffset ? Happening.TieredSearch : Happening.Read);
                var expected = start;
                for (
                    ;
                    ledger.BatchAt(expected) is var batch
                        && (!HasData(batch) || batch.CreatedAtMs < timeMs || expected < batch.CommittedAt);
                    expected += 1
                ) { }

                if (IsCompacted && found.Offset > expected)
                {
                    // Only the last values of their keys are sure to be there.
                    Assert.DoesNotContain(ledger.Keys!.SurelyLatest, r =>
                        r.Offset >= expected.Value
                        && r.Offset < found.Offset.Value
                        && r.Value is not null
                        && r.TimestampMs >= World.StartUnixMs + timeMs
                    );
                    expected = found.Offset;
                }

                Assert.Equal((expected, ledger.EpochAt(expected)), (found.Offset, found.LeaderEpoch));
            }

            yield break;
        }
    }

    // Like a client, it knows only the aborted transactions of this answer.
    private Offset Take(IRecordsSource records, IReadOnlyList<Storage.AbortedTransaction> aborted)
    {
        var bytes = new ArrayBufferWriter<byte>(records.Length);
        records.CopyTo(bytes);
        records.Dispose();
        var (listed, next) = (
            new Queue<Storage.AbortedTransaction>(aborted.OrderBy(each => each.FirstOffset)),
            Position
        );
        HashSet<long> aborting = [];
        process.Cluster.Invariants.Check(process);
        ledger.Show(process.Machine, bytes.WrittenMemory, Position);
        ledger.Copies?.CheckAnswer(process.Machine, bytes.WrittenMemory, aborted, Position);
        for (
            var reader = new RecordBatchReader(bytes.WrittenMemory);
            reader.MoveNext();
            next = reader.Header.NextOffset
        )
        {
            var header = reader.Header;
            Assert.True(
                IsCompacted || ledger.Copies is not null || header.BaseOffset <= next,
                $"Lost: node {process.Machine} skips from {next} to {header.BaseOffset}."
            );
            while (listed.TryPeek(out var first) && first.FirstOffset <= header.LastOffset)
            {
                aborting.Add(listed.Dequeue().ProducerId);
            }

            if (header.IsControl && !KeyedHistory.Commits(reader.Current, header))
            {
                aborting.Remove(header.ProducerId);
            }
            else if (header.RecordCount > 0 && ledger.BatchAt(header.BaseOffset).Transaction is { } transaction)
            {
                _world.Count(
                    !transaction.Commits && header.BaseOffset < partition.View.LocalStartOffset
                        ? Happening.TieredAbort
                        : Happening.Read
                );
                if (transaction.Commits == (header.IsTransactional && aborting.Contains(header.ProducerId)))
                {
                    ledger.Fail(
                        $"Uncommitted: node {process.Machine} is wrong about the transaction at {header.BaseOffset}."
                    );
                }
            }
        }

        return next;
    }
}
