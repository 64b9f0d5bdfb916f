using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using FlyMQ.TestKit.Simulating;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Partitions;

/// <summary>
/// One partition over a simulated disk, and all that its clients were told of it. The next process has to keep to it: records that were acknowledged to acks=all or read
/// are there, the log's start and end do not go back, and a producer goes on where it was, each record once. The process is killed in every mode; with
/// <see cref="SyncMode.Commit"/> the power goes too, and the disk loses writes.
/// </summary>
internal sealed class PartitionRun
{
    private static readonly TopicIdPartition Orders = new(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);

    private readonly Random _random;
    private readonly SyncMode _sync;
    private readonly List<string> _story;
    private readonly SimulatedDisk _disk;
    private readonly FakeTimeProvider _time = new(DateTimeOffset.FromUnixTimeMilliseconds(1_800_000_000_000));
    private readonly LogStoreOptions _options;
    private readonly LogConfig _config;
    private readonly int _keyBytes;
    private readonly SimulatedProducer[] _producers = [new(1), new(2), new(3)];
    private readonly SortedDictionary<long, int> _told = [];
    private readonly Dictionary<int, long> _places = [];
    private LogStore _store = null!;
    private Partition _partition = null!;
    private Offset _start;
    private Offset _highWatermark;
    private int _epoch;
    private int _lastValue;

    public PartitionRun(int seed, SyncMode sync, List<string> story, bool keeps = false)
    {
        _random = new Random(seed);
        _sync = sync;
        _story = story;
        _disk = new SimulatedDisk(_random);
        _options = new LogStoreOptions
        {
            DataDir = "/data", Threads = false, MinFreeBytes = 0, Sync = sync, ChunkBytes = 4096 << _random.Next(3), JournalFileBytes = 8192 << _random.Next(3), JournalBytes = 65536,
            FlushedTogether = 1 + _random.Next(4),
            NewSecret = _disk.NewSecret,
        };
        _options = keeps ? _options.Keeping(seed) : _options;
        // Only large batches are worth an inline snapshot.
        (_keyBytes, var segmentFactor) = seed % 8 == 0 ? (6000, 100) : (0, 1);
        _config = LogConfig.Default with { SegmentBytes = segmentFactor * _random.Next(300, 3000), RetentionMs = _random.Next(2) == 0 ? -1 : 3_600_000, IndexIntervalBytes = 200 };
    }

    public int Acknowledged { get; private set; }

    public int RetriedAfterCrash { get; private set; }

    public int Crashes { get; private set; }

    public int FailedFlushes { get; private set; }

    public int LostWrites { get; private set; }

    public int StartsWithoutRoom { get; private set; }

    public int StartsFromInlineSnapshots { get; private set; }

    public void Go(int steps)
    {
        Start();
        for (var step = 0; step < steps; step++)
        {
            try
            {
                Step();
                Look();
            }
            catch (PowerLossException)
            {
                Crash(losesPower: true);
            }
        }

        Crash(losesPower: false);
        AssertDeletionFreesAllSegments();
    }

    /// <summary>Deleted records give their room back, even if the process is killed first and no producer comes again.</summary>
    private void AssertDeletionFreesAllSegments()
    {
        Tell("Delete all records.");
        Assert.Equal(ErrorCode.None, _partition.DeleteRecordsAsync(new Offset(-1)).AsTask().GetAwaiter().GetResult().Error);
        Crash(losesPower: false);
        _partition.Log.ApplyRetention();
        _store.CheckpointOnce();
        Assert.DoesNotContain(_disk.Paths, path => path.EndsWith(".log", StringComparison.Ordinal));
    }

    private void Step()
    {
        switch (_random.Next(_sync == SyncMode.Commit ? 105 : 100))
        {
            case < 40:
                Produce(_producers[_random.Next(_producers.Length)]);
                break;
            case < 60:
                Tell("Flush.");
                _store.FlushOnce();
                break;
            case < 65:
                FlushWhatIsWritten();
                break;
            case < 72:
                Tell("Settle.");
                _store.SettleOnce();
                break;
            case < 77:
                Tell("Checkpoint.");
                _store.CheckpointOnce();
                break;
            case < 83:
                Consume();
                break;
            case < 87:
                DeleteRecords();
                break;
            case < 90:
                _time.Advance(TimeSpan.FromMinutes(_random.Next(90)));
                Tell($"Retention deletes {_partition.Log.ApplyRetention()} segments.");
                break;
            case < 92:
                Tell("Another leader's turn, and back.");
                _partition.Resign(new LeaderEpoch(++_epoch));
                _partition.Lead(new LeaderEpoch(++_epoch));
                break;
            case < 94 when _sync == SyncMode.Commit:
                Tell("The power will go.");
                _disk.LosePowerAfter(_random.Next(30));
                break;
            case < 95:
                CrashWithoutRoom();
                break;
            case < 98:
                Crash(losesPower: _sync == SyncMode.Commit && _random.Next(2) == 0);
                break;
            case < 100:
                CloseCleanly();
                break;
            case < 103:
                CheckpointWithFailingFlush();
                break;
            default:
                Tell("Settle, and the writes of closed files are lost.");
                _store.SettleOnce();
                _store.CollectOnce();
                LostWrites += _disk.LoseWritesOfClosedFiles();
                break;
        }
    }

    /// <summary>The flusher's step. The journal's writer, the settler and producers go on while a file is flushed.</summary>
    private void FlushWhatIsWritten()
    {
        Tell("The flusher begins.");
        _disk.WhileFlushing = _ =>
        {
            _disk.WhileFlushing = null;
            for (var steps = _random.Next(12); steps > 0; steps--)
            {
                Produce(_producers[_random.Next(_producers.Length)]);
                _store.FlushOnce();
                Look();
            }

            Tell("Checkpoint.");
            _store.CheckpointOnce();
        };
        try
        {
            _store.SyncJournalOnce();
        }
        finally
        {
            _disk.WhileFlushing = null;
        }
    }

    /// <summary>The store goes on if it can. Otherwise the next process starts with a page cache that shows more than the disk has.</summary>
    private void CheckpointWithFailingFlush()
    {
        DeleteRecords();
        Tell("Checkpoint, and a flush may fail.");
        _disk.FailFlushAfter(_random.Next(8), withNoSpace: _random.Next(2) == 0);
        try
        {
            _store.CheckpointOnce();
            Assert.True(_store.Failure is null || _disk.HasFailedFlush, $"The store failed by itself: {_store.Failure}");
            FailedFlushes += _disk.HasFailedFlush ? 1 : 0;
        }
        finally
        {
            _disk.StopFailing();
        }

        if (_store.Failure is not null)
        {
            Crash(losesPower: false);
        }

        Tell("Checkpoint.");
        _store.CheckpointOnce();
    }

    private void Produce(SimulatedProducer producer)
    {
        var batch = producer.InFlight ?? producer.Send([.. Enumerable.Range(0, _random.Next(1, 4)).Select(_ => ++_lastValue)], _time.GetUtcNow().ToUnixTimeMilliseconds(), _keyBytes);
        var outcome = _partition.Append(new ReadOnlySequence<byte>(batch), new AppendOptions(-1));
        Tell($"Producer {producer.Id} sends {string.Join(' ', producer.Values)}: {outcome.Error}, at {outcome.BaseOffset}.");
        Assert.True(outcome.Error == ErrorCode.None, $"Producer {producer.Id} is refused: {outcome.Error}, {outcome.Message}");
        producer.Required = outcome.Required;
    }

    /// <summary>Records the offsets that clients see now. The partition must keep to them.</summary>
    private void Look()
    {
        var view = _partition.View;
        Assert.True(view.LogStartOffset >= _start, $"The log starts at {view.LogStartOffset}, and clients were told of {_start}.");
        Assert.True(view.HighWatermark >= _highWatermark, $"The high watermark is {view.HighWatermark}, and clients were told of {_highWatermark}.");
        (_start, _highWatermark) = (view.LogStartOffset, view.HighWatermark);
        foreach (var producer in _producers.Where(p => p.Required <= view.HighWatermark))
        {
            var offset = producer.Required!.Value.Value - producer.Values.Count;
            foreach (var value in producer.Values)
            {
                Remember(offset++, value);
            }

            producer.Acknowledged();
            Acknowledged++;
        }
    }

    /// <summary>Reads everything there is. A record that a consumer has read counts as acknowledged.</summary>
    private void Consume()
    {
        var view = _partition.View;
        var found = new Dictionary<long, int>();
        for (var from = view.LogStartOffset; from < view.HighWatermark;)
        {
            var read = _partition.Read(new PartitionReadRequest(from, _random.Next(1, 5000), AtLeastOneBatch: true, ReadCommitted: false, LeaderEpoch.None, LeaderEpoch.None));
            Assert.True(read.Error == ErrorCode.None && read.Records is not null, $"{read.Error}: nothing is read at {from}.");
            using var records = read.Records;
            var bytes = new ArrayBufferWriter<byte>();
            records.CopyTo(bytes);
            foreach (var batch in new RecordBatchReader(bytes.WrittenMemory))
            {
                RecordBatchHeader.TryRead(batch.Span, out var header);
                using var opened = OpenedBatch.Open(batch, header, int.MaxValue);
                foreach (var record in opened.Records)
                {
                    found[record.Offset.Value] = BitConverter.ToInt32(record.Value);
                }
            }

            from = read.NextOffset;
        }

        foreach (var (offset, value) in found.Where(r => r.Key >= view.LogStartOffset.Value))
        {
            Remember(offset, value);
        }

        foreach (var (offset, value) in _told.Where(r => r.Key >= view.LogStartOffset.Value))
        {
            Assert.True(found.TryGetValue(offset, out var read) && read == value, $"Offset {offset} was {value} for clients, and is {(found.ContainsKey(offset) ? found[offset] : "gone")}.");
        }
    }

    private void Remember(long offset, int value)
    {
        Assert.True(_told.TryAdd(offset, value) || _told[offset] == value, $"Offset {offset} was {_told[offset]} for clients, and is {value}.");
        Assert.True(_places.TryAdd(value, offset) || _places[value] == offset, $"Record {value} is at {offset}, and at {_places[value]} as well.");
    }

    private void DeleteRecords(bool mayLackRoom = false)
    {
        var before = _random.Next(3) == 0 ? new Offset(-1) : new Offset(_random.NextInt64(_start.Value, _highWatermark.Value + 1));
        var deletion = _partition.DeleteRecordsAsync(before).AsTask();
        Assert.True(deletion.IsCompleted);
        var outcome = deletion.GetAwaiter().GetResult();
        Tell($"Delete records before {before}: {outcome.Error}, the log starts at {outcome.LowWatermark}.");
        Assert.True((outcome.Error == ErrorCode.None && outcome.LowWatermark >= before) || (mayLackRoom && outcome.Error == ErrorCode.KafkaStorageError));
    }

    private void CloseCleanly()
    {
        Tell("Close.");
        _partition.Close();
        _store.CloseCleanlyAsync(CancellationToken.None).AsTask().GetAwaiter().GetResult();
        _store.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _disk.Kill();
        Start();
    }

    private void Crash(bool losesPower)
    {
        Crashes++;
        Tell(losesPower ? "The power goes." : "Kill.");
        if (losesPower)
        {
            _disk.LosePower();
        }
        else
        {
            _disk.Kill();
        }

        RetriedAfterCrash += _producers.Count(p => p.InFlight is not null);
        Start();
    }

    /// <summary>The next processes start on a disk that has no room. They serve consumers and delete what they can, and the last one gets room.</summary>
    private void CrashWithoutRoom()
    {
        try
        {
            for (var crashes = _random.Next(1, 4); crashes > 0; crashes--)
            {
                _disk.Capacity = _random.Next(2) == 0 ? 0 : _disk.UsedBytes;
                Tell($"The disk takes {_disk.Capacity} bytes.");
                Crash(losesPower: _sync == SyncMode.Commit && _random.Next(2) == 0);
                StartsWithoutRoom += _store.LacksRoom ? 1 : 0;
                _time.Advance(TimeSpan.FromMinutes(_random.Next(90)));
                Tell($"Retention deletes {_partition.Log.ApplyRetention()} segments.");
                Look();
                DeleteRecords(mayLackRoom: true);
                Look();
                _store.CheckpointOnce();
                Look();
            }
        }
        finally
        {
            _disk.Capacity = long.MaxValue;
        }

        Tell("Checkpoint, with room.");
        _store.FlushOnce();
        _store.CheckpointOnce();
    }

    private void Start()
    {
        _store = LogStore.Open(_disk, _options, _ => _config, _time, NullLogger.Instance);
        if (_store.Find(Orders) is not { } log)
        {
            Assert.True(_told.Count == 0 && _start == Offset.Zero, "The log is gone.");
            log = _store.CreateAsync(Orders, "orders", _config).AsTask().GetAwaiter().GetResult();
        }

        StartsFromInlineSnapshots += log.RecoverProducers(known => known.IsInline) ? 1 : 0;
        _partition = new Partition(log, new PartitionRules(), new ProducerOptions { Expiration = TimeSpan.FromDays(1000) }, _time, NullLogger.Instance);
        _partition.Lead(new LeaderEpoch(++_epoch));
        Tell($"Open: from {log.StartOffset} to {log.EndOffset}. Known producers: {string.Join(' ', _partition.Producers().Select(p => $"{p.ProducerId}:{p.LastSequence}"))}.");
        foreach (var producer in _producers)
        {
            // An acknowledgement may get lost on its way. A partition that has forgotten the batch would store the retry too.
            var known = _partition.Producers().Where(p => p.ProducerId == producer.Id).Select(p => p.LastSequence).SingleOrDefault(-1);
            Assert.True(known >= producer.AcknowledgedSequence, $"Producer {producer.Id} is known up to {known}, and was acknowledged up to {producer.AcknowledgedSequence}.");
            // The producer's connection is gone, so it sends every unanswered batch again.
            producer.Required = null;
        }

        Look();
        Consume();
    }

    private void Tell(string what) => _story.Add(what);
}
