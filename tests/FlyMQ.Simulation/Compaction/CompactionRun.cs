using System.Buffers;
using System.Text;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Simulation.Compaction;

/// <summary>One seed: appends, transactions, cuts, retention, readers, shortages and crashes around a cleaner.</summary>
internal sealed class CompactionRun
{
    private const int RetentionMs = 50_000;

    private readonly Random _random;
    private readonly List<string> _story;
    private readonly CompactedLog _log;
    private readonly CompactionModel _model = new();
    private readonly List<(IRecordsSource Records, byte[] Bytes)> _slowReaders = [];
    private readonly List<long> _batchEnds = [0];
    private readonly Dictionary<long, long> _appendedMs = [];
    private readonly int _keys;
    private readonly bool _keeps;
    private long _highWatermark;
    private long _cleanOnOthers;
    private Offset _start;

    /// <param name="keeps">Batches stay in the journal's files, as those of a topic that is not compacted until later.</param>
    public CompactionRun(int seed, List<string> story, bool keeps = false)
    {
        (_random, _story, _keeps) = (new Random(seed), story, keeps);
        _keys = _random.Next(2, 30);
        var config = CompactedLog.Eager with
        {
            SegmentBytes = _random.Next(300, 2500),
            Delete = seed % 3 == 0,
            RetentionMs = seed % 2 == 0 ? RetentionMs : -1,
            RetentionBytes = seed % 2 == 0 ? -1 : 3000,
            Compaction = new CompactionConfig
            {
                MinDirtyRatio = _random.Next(3) * 0.25,
                MinLagMs = _random.Next(4) == 0 ? 3000 : 0,
                MaxLagMs = _random.Next(3) == 0 ? 8000 : long.MaxValue,
                DeleteRetentionMs = _random.Next(3) * 4000,
            },
        };
        var cleaner = new CleanerOptions
        {
            KeyMapBytes = _random.Next(3) == 0 ? _random.Next(48, 400) : 1 << 20,
            MaxTransactions = _random.Next(3) == 0 ? _random.Next(1, 3) : 1000,
        };
        _log = new CompactedLog(config, cleaner, new SimulatedDisk(_random), keepingSeed: keeps ? seed : null);
        Commit(0);
    }

    public long KeptBytes { get; private set; }

    public int Passes { get; private set; }

    public int CrashesInPasses { get; private set; }

    public int FinishedSwaps { get; private set; }

    private IPartitionLog Log => _log.Log;

    public void Go(int steps)
    {
        for (var step = 0; step < steps; step++)
        {
            try
            {
                Step();
                if (_keeps && _random.Next(15) == 0)
                {
                    Collect();
                }
            }
            catch (PowerLossException)
            {
                Crash();
            }
        }

        EqualsTheMapInTheEnd();
    }

    private void Step()
    {
        switch (_random.Next(100))
        {
            case < 45:
                Append(NewBatch());
                break;
            case < 55:
                EndTransaction(_random.Next(3));
                break;
            case < 65:
                var later = _batchEnds.FindAll(end => end >= _highWatermark);
                Commit(later[^_random.Next(1, Math.Min(3, later.Count) + 1)]);
                break;
            case < 73:
                Tell("Checkpoint.");
                _log.Store.CheckpointOnce();
                break;
            case < 78:
                _log.Time.Advance(TimeSpan.FromMilliseconds(_random.Next(12_000)));
                Tell($"Retention deletes {Log.ApplyRetention()} segments.");
                Check();
                break;
            case < 80:
                Truncate();
                break;
            case < 83:
                BeginToRead();
                break;
            case < 85:
                Crash();
                break;
            default:
                Clean();
                break;
        }
    }

    private byte[] NewBatch()
    {
        var producer = _random.Next(3) == 0 ? _random.Next(3) : -1;
        using var builder = new RecordBatchBuilder
        {
            Compression = _random.Next(3) == 0 ? (CompressionType)_random.Next(5) : CompressionType.None,
            TimestampType = _random.Next(10) == 0 ? TimestampType.LogAppendTime : TimestampType.CreateTime,
            IsTransactional = producer >= 0,
            ProducerId = producer,
        };
        for (var i = _random.Next(5); i >= 0; i--)
        {
            builder.Append(
                _log.NowMs - _random.Next(2000),
                Encoding.UTF8.GetBytes($"k{_random.Next(_keys)}"),
                _random.Next(5) == 0 ? null : Encoding.UTF8.GetBytes($"{_random.Next()}"),
                _random.Next(4) == 0 ? [new RecordHeader("h", Encoding.UTF8.GetBytes($"{_random.Next(99)}"))] : []
            );
        }

        return builder.Build();
    }

    private void EndTransaction(int producer) =>
        Append(ControlRecord.BuildEndTransactionMarker((ControlRecordType)_random.Next(2), _log.NowMs, producer, 0, 0));

    private void Append(byte[] batch)
    {
        RecordBatchHeader.Stamp(batch, Log.EndOffset, _log.Epoch);
        var entries = Entry.Of(batch);
        Tell($"Append at {Log.EndOffset} in transaction {entries[0].Transaction}: {string.Join(' ', entries)}");
        _model.History.AddRange(entries);
        entries.ForEach(entry => _appendedMs[entry.Offset] = _log.NowMs);
        _batchEnds.Add(_model.History.Count);
        Log.Config = _keeps ? _log.Config with { Compaction = null } : _log.Config;
        _log.Append(batch);
        Log.Config = _log.Config;
    }

    // A slow reader of replaced segments gets its bytes or an error, and never zeros.
    private void Collect()
    {
        Tell("Collect.");
        KeptBytes = Math.Max(KeptBytes, _log.Store.Metrics.KeptBytes);
        _log.Store.CollectOnce();
        foreach (var (records, bytes) in _slowReaders)
        {
            try
            {
                Assert.Equal(bytes, BytesOf(records));
            }
            catch (RecordsGoneException e)
            {
                Tell(e.Message);
            }

            records.Dispose();
        }

        _slowReaders.Clear();
        Check();
    }

    private void Commit(long highWatermark)
    {
        _highWatermark = highWatermark;
        _cleanOnOthers = Math.Max(_cleanOnOthers, highWatermark - _random.Next(40));
        _log.HighWatermark = Log.HighWatermark = new Offset(highWatermark);
        _log.LastStableOffset = new Offset(_model.LastStableOffset(highWatermark));
        _log.CleanOnOthers = new Offset(_cleanOnOthers);
        Tell($"High watermark {highWatermark}, stable {_log.LastStableOffset}, others {_cleanOnOthers}.");
    }

    private void Truncate()
    {
        EndReads();
        var end = _batchEnds.First(end => end >= _highWatermark);
        Tell($"Truncate to {end}.");
        _log.Truncate(new Offset(end));
        _log.Epoch = new LeaderEpoch(_log.Epoch.Value + 1);
        ForgetFrom(end);
        Check();
    }

    private void ForgetFrom(long end)
    {
        _model.History.RemoveRange((int)end, _model.History.Count - (int)end);
        _batchEnds.RemoveAll(batchEnd => batchEnd > end);
    }

    private void Clean()
    {
        var (disk, fault) = (_log.Disk, _random.Next(12));
        Tell($"Clean, with fault {fault}.");
        switch (fault)
        {
            case < 4:
                disk.LosePowerAfter(_random.Next(50));
                break;
            case 4:
                disk.Capacity = disk.UsedBytes + _random.Next(30_000);
                break;
            case 5:
                disk.MaxHandles = disk.OpenHandles + _random.Next(3);
                break;
            case 6:
                disk.FailFlushAfter(_random.Next(8));
                break;
        }

        try
        {
            Passes += _log.CleanOnce() ? 1 : 0;
        }
        catch (PowerLossException)
        {
            CrashesInPasses++;
            disk.StopFailing();
            throw;
        }

        disk.StopFailing();
        Tell($"Clean up to {Log.CleanUpTo}. {Log.Cleaning!.Failure}");
        if (fault is >= 4 and <= 6 && _log.Store.Failure is not null)
        {
            Crash();
        }
        else if (Log.Cleaning.Failure is { } failure && !failure.EndsWith("is still open.", StringComparison.Ordinal))
        {
            Assert.True(fault is >= 4 and <= 6, failure);
            _log.Time.Advance(TimeSpan.FromMinutes(1));
            Clean();
        }

        Check();
    }

    private void Crash()
    {
        _slowReaders.Clear();
        while (true)
        {
            var losesPower = _random.Next(2) == 0;
            Tell(losesPower ? "The power goes." : "Kill.");
            (losesPower ? _log.Disk.LosePower : (Action)_log.Disk.Kill)();
            var swaps = _log.Disk.Paths.Count(path => path.EndsWith(".log.cleaned", StringComparison.Ordinal));
            var bytes = Log.SizeInBytes;
            _log.Disk.LosePowerAfter(_random.Next(3) == 0 ? _random.Next(25) : -1);
            try
            {
                _log.Open();
            }
            catch (PowerLossException)
            {
                continue;
            }

            _log.Disk.LosePowerAfter(-1);
            FinishedSwaps += swaps > 0 && Log.SizeInBytes < bytes ? 1 : 0;
            break;
        }

        Assert.DoesNotContain(_log.Disk.Paths, path => path.EndsWith(".cleaned", StringComparison.Ordinal));
        Assert.True(Log.EndOffset.Value >= _highWatermark, $"The log ends at {Log.EndOffset}: {Log.FenceReason}");
        ForgetFrom(Log.EndOffset.Value);
        Log.HighWatermark = new Offset(_highWatermark);
        Check();
    }

    private void BeginToRead()
    {
        var from = Log.StartOffset + _random.NextInt64(Log.EndOffset - Log.StartOffset + 1);
        using var now = Log.Read(from, Log.EndOffset, 2000, atLeastOneBatch: true).Records;
        if (now is not null)
        {
            _slowReaders.Add((Log.Read(from, Log.EndOffset, 2000, atLeastOneBatch: true).Records!, BytesOf(now)));
        }
    }

    private void EndReads()
    {
        foreach (var (records, bytes) in _slowReaders)
        {
            Assert.Equal(bytes, BytesOf(records));
            records.Dispose();
        }

        _slowReaders.Clear();
    }

    private static byte[] BytesOf(IRecordsSource records)
    {
        var bytes = new ArrayBufferWriter<byte>();
        records.CopyTo(bytes);
        return bytes.WrittenSpan.ToArray();
    }

    private List<Entry> Check()
    {
        Assert.Null(Log.FenceReason);
        if (_random.Next(3) == 0)
        {
            EndReads();
        }

        var found = Entry.Of(Entry.BatchesOf(Log, _random.Next(1, 3000)));
        var retentionMs = _log.Config.Compaction!.DeleteRetentionMs;
        _model.Check(found, Log.StartOffset.Value, _log.LastStableOffset!.Value.Value, Log.CleanUpTo.Value, entry =>
            entry.Offset < _cleanOnOthers
            && _log.NowMs >= _appendedMs[entry.Offset] + retentionMs
            && (entry.Marker is null || entry.Offset < Log.MarkersRemovedBelow.Value)
        );
        Assert.True(Log.StartOffset >= _start && (_log.Config.Delete || Log.StartOffset == Offset.Zero));
        _start = Log.StartOffset;
        while (_log.Store.CountRecordsOnce()) { }

        Assert.Equal(found.Count(entry => entry.Marker is null), Log.RecordCount);
        var timeMs = _log.NowMs - _random.Next(40_000);
        Assert.Equal(
            found.Find(e => e.TimestampMs >= timeMs)?.Offset,
            Log.FindByTimestamp(timeMs, Log.EndOffset)?.Offset.Value
        );
        Assert.Equal(found.MaxBy(e => e.TimestampMs)?.Offset, Log.FindMaxTimestamp(Log.EndOffset)?.Offset.Value);
        return found;
    }

    private void EqualsTheMapInTheEnd()
    {
        _log.Disk.LosePowerAfter(-1);
        for (var producer = 0; producer < 3; producer++)
        {
            EndTransaction(producer);
        }

        Commit(Log.EndOffset.Value);
        _log.CleanOnOthers = new Offset(_cleanOnOthers = long.MaxValue);
        _log.Config = _log.Config with { Compaction = _log.Config.Compaction! with { MaxLagMs = 1 } };
        Append(Entry.Batch("last=1", _log.NowMs));
        Commit(Log.EndOffset.Value);
        _log.Clean(afterMs: 100_000);
        _log.Clean(afterMs: 100_000);
        EndReads();
        Assert.Equal(
            _model
                .Latest(Log.EndOffset.Value)
                .Values.Where(e => e.Value is not null && e.Offset >= Log.StartOffset.Value)
                .OrderBy(e => e.Offset)
                .Select(e => e with { Transaction = -1 }),
            Check().Where(entry => entry.Marker is null)
        );
    }

    private void Tell(string line) => _story.Add(line);
}
