using System.Buffers;
using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Schedules.Control;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Coyote.Runtime;
using Microsoft.Coyote.Specifications;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Schedules.Storage;

/// <summary>
/// Two producers, a reader, look-ups by time and a client that deletes records, all on one partition, beside the journal's writer, the flusher and the settler. Files
/// and segments are so small that each record makes new ones. At any moment the process is killed or the machine loses its power. What clients were told has to hold
/// before and after that.
/// </summary>
internal sealed class PartitionScenario
{
    private const int Producers = 2, Batches = 3, MaxCalls = 250;
    private static readonly TopicIdPartition Orders = new(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);

    private readonly SyncMode _sync;
    private readonly Plant _plant;
    private readonly FakeTimeProvider _time = new();
    private readonly SimulatedDisk _disk = new(new Random(1));
    private readonly Machine _machine;
    private readonly SortedDictionary<long, Sent> _acknowledged = [];
    private readonly Dictionary<long, string> _read = [];
    private long _deletedBelow;
    private long _askedToDelete;

    private PartitionScenario(SyncMode sync, Plant plant)
    {
        (_sync, _plant) = (sync, plant);
        _machine = new Machine(_disk);
    }

    private readonly record struct Sent(string Value, long TimestampMs);

    public static Func<Task> With(SyncMode sync, Plant plant = Plant.None, string? missingLock = null) => async () =>
    {
        Pauses.Begin(maxBetween: 150, missingLock);
        try
        {
            await new PartitionScenario(sync, plant).RunAsync();
        }
        finally
        {
            Pauses.End();
        }
    };

    private async Task RunAsync()
    {
        var store = Open(_machine, threads: true);
        var log = (PartitionLog)await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = 150, IndexIntervalBytes = 1 });
        var partition = Lead(new PlantedLog(log, _plant), 1);
        var calls = Pauses.Next(MaxCalls);
        var clients = Task.WhenAll(new[]
        {
            Task.Run(() => ProduceAsync(partition, 0)), Task.Run(() => ProduceAsync(partition, 1)), Task.Run(() => ReadAsync(partition)), Task.Run(() => LookUpAsync(partition)),
            Task.Run(() => DeleteAsync(partition)),
        });
        await _machine.RunAsync(clients, calls);

        _machine.Kill();
        SchedulingPoint.Suppress();
        Check(store.Failure is null, $"the store failed: {store.Failure}");
        if (_sync == SyncMode.Commit && Pauses.Next(2) == 0)
        {
            _disk.LosePower();
        }
        else
        {
            _disk.Kill();
        }

        CheckRecovered();
        SchedulingPoint.Resume();
    }

    private async Task ProduceAsync(Partition partition, int producer)
    {
        for (var i = 0; i < Batches; i++)
        {
            var sent = new Sent($"{producer}/{i}", 1000 + (10 * i) + producer);
            using var builder = new RecordBatchBuilder();
            builder.Append(sent.TimestampMs, null, Encoding.UTF8.GetBytes(sent.Value));
            var outcome = partition.Append(new ReadOnlySequence<byte>(builder.Build()), new AppendOptions(-1));
            Check(outcome.Error == ErrorCode.None, $"{sent} was refused: {outcome.Error} {outcome.Message}");
            var error = await partition.WaitForAsync(outcome.Required, 30_000, CancellationToken.None);
            Check(error == ErrorCode.None, $"{sent} was not acknowledged: {error}");
            Check(_acknowledged.TryAdd(outcome.BaseOffset.Value, sent), $"offset {outcome.BaseOffset} was given to {sent} and to another");
        }
    }

    private async Task ReadAsync(Partition partition)
    {
        for (var next = 0L; next < Producers * Batches;)
        {
            await partition.WaitForAsync(new Offset(next + 1), 30_000, CancellationToken.None);
            var read = partition.Read(new PartitionReadRequest(new Offset(next), 200, AtLeastOneBatch: true, ReadCommitted: false, LeaderEpoch.None, LeaderEpoch.None));
            if (read.Error == ErrorCode.OffsetOutOfRange)
            {
                Check(next < _askedToDelete, $"offset {next} is out of range, and nobody deleted it");
                next = partition.View.LogStartOffset.Value;
                continue;
            }

            Check(read.Error == ErrorCode.None, $"a read at {next} failed: {read.Error}, {partition.Log.FenceReason}");
            Check(read.Records is not null, $"the record at {next} is committed and cannot be read");
            using var records = read.Records!;
            Pauses.Pass();
            foreach (var (offset, value) in Decode(records))
            {
                Check(offset == next, $"offset {offset} was read at {next}");
                Check(_read.TryAdd(offset, value), $"offset {offset} was read twice");
                next++;
            }
        }
    }

    private async Task LookUpAsync(Partition partition)
    {
        for (var known = 1; known <= Producers * Batches; known++)
        {
            await partition.WaitForAsync(new Offset(known), 30_000, CancellationToken.None);
            var before = _acknowledged.ToList();
            if (before.Count == 0)
            {
                continue;
            }

            var timestampMs = before[^1].Value.TimestampMs;
            var found = partition.ListOffset(timestampMs, readCommitted: false, LeaderEpoch.None);
            foreach (var (offset, sent) in before)
            {
                if (sent.TimestampMs >= timestampMs && offset >= _askedToDelete)
                {
                    Check(found.Error == ErrorCode.None && found.Offset.Value >= 0 && found.Offset.Value <= offset, $"{sent} is at {offset}, and {found} was found for its time");
                    break;
                }
            }
        }
    }

    private async Task DeleteAsync(Partition partition)
    {
        await partition.WaitForAsync(new Offset(2), 30_000, CancellationToken.None);
        _askedToDelete = 2;
        var deleted = await partition.DeleteRecordsAsync(new Offset(2));
        Check(deleted.Error == ErrorCode.None, $"records were not deleted: {deleted}");
        _deletedBelow = deleted.LowWatermark.Value;
    }

    private void CheckRecovered()
    {
        var store = Open(_disk, threads: false);
        if (store.Find(Orders) is not { } log)
        {
            Check(_acknowledged.Count == 0, "the log is gone");
            return;
        }

        Check(log.FenceReason is null, $"the log was fenced: {log.FenceReason}");
        var partition = Lead(log, 2);
        var start = partition.View.LogStartOffset.Value;
        Check(start >= _deletedBelow && start <= _askedToDelete, $"the log starts at {start}; clients were told of {_deletedBelow}, and asked for {_askedToDelete}");
        var found = new SortedDictionary<long, string>();
        for (var next = start; next < log.EndOffset.Value;)
        {
            using var records = log.Read(new Offset(next), log.EndOffset, 1 << 20, atLeastOneBatch: true).Records!;
            foreach (var (offset, value) in Decode(records))
            {
                found.Add(offset, value);
                next = offset + 1;
            }
        }

        foreach (var (offset, sent) in _acknowledged.Where(a => a.Key >= start))
        {
            Check(found.GetValueOrDefault(offset) == sent.Value, $"{sent.Value} was acknowledged at {offset}; after the crash there is {found.GetValueOrDefault(offset) ?? "nothing"}");
        }

        foreach (var (offset, value) in _read.Where(a => a.Key >= start))
        {
            Check(found.GetValueOrDefault(offset) == value, $"{value} was read at {offset}; after the crash there is {found.GetValueOrDefault(offset) ?? "nothing"}");
        }
    }

    private Partition Lead(IPartitionLog log, int epoch)
    {
        var partition = new Partition(log, new PartitionRules(), new ProducerOptions(), _time, NullLogger.Instance);
        partition.Lead(new LeaderEpoch(epoch));
        return partition;
    }

    private LogStore Open(IFiles files, bool threads) => LogStore.Open(
        files,
        new LogStoreOptions
        {
            Sync = _sync, DataDir = "/data", Threads = threads, MinFreeBytes = 0, JournalFileBytes = 4096, JournalBytes = 8192, ChunkBytes = 4096, TailMemoryBytes = 1 << 20, OpenLogFiles = 4,
            NewSecret = _disk.NewSecret,
        },
        _ => LogConfig.Default, _time, NullLogger.Instance);

    private static IEnumerable<(long Offset, string Value)> Decode(IRecordsSource records)
    {
        var bytes = new ArrayBufferWriter<byte>(records.Length);
        records.CopyTo(bytes);
        var decoded = new List<(long, string)>();
        foreach (var batch in new RecordBatchReader(bytes.WrittenMemory))
        {
            RecordBatchHeader.TryRead(batch.Span, out var header);
            using var opened = OpenedBatch.Open(batch, header, int.MaxValue);
            foreach (var record in opened.Records)
            {
                decoded.Add((record.Offset.Value, Encoding.UTF8.GetString(record.Value)));
            }
        }

        return decoded;
    }

    private static void Check(bool holds, string message) => Specification.Assert(holds, "{0}", message);
}
