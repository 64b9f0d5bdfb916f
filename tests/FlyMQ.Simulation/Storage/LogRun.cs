using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using FlyMQ.TestKit.Simulating;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Storage;

/// <summary>
/// A store over a simulated disk does what chance says; kills, power losses, failing flushes and a full disk come in between, also while it recovers.
/// After each of them it must hold what the model holds: nothing acknowledged lost, nothing there that was never appended, nothing back that was deleted. Some offsets
/// have no record, as in a follower of a compacted log.
/// </summary>
internal sealed class LogRun
{
    private const short ControlBatch = 0x20;
    private static readonly string[] Topics = ["orders", "payments", "clicks"];

    private readonly Random _random;
    private readonly SimulatedDisk _disk;
    private readonly FakeTimeProvider _time = new(DateTimeOffset.FromUnixTimeMilliseconds(1_800_000_000_000));
    private readonly LogStoreOptions _options;
    private readonly Dictionary<TopicIdPartition, LogModel> _models = [];
    private readonly HashSet<TopicIdPartition> _broughtBack = [];
    private readonly List<string> _story;
    private readonly bool _keeps;
    private readonly int _scale;
    private LogStore? _store;
    private int _lastTopicId;
    private byte _fill;

    /// <param name="keeps">Batches stay in the journal's files. With every fourth seed they fill pages of their own.</param>
    /// <param name="unflushed">The extension of files that are never flushed.</param>
    public LogRun(int seed, List<string> story, SyncMode sync = SyncMode.Commit, bool flushesReachTheDisk = true, bool flushesSegments = true, bool keeps = false, string? unflushed = null)
    {
        (_keeps, _scale) = (keeps, keeps && seed % 4 == 0 ? 12 : 1);
        _story = story;
        _random = new Random(seed);
        _disk = new SimulatedDisk(_random) { FlushesReachTheDisk = flushesReachTheDisk, FlushesSegments = flushesSegments, Unflushed = unflushed };
        _options = new LogStoreOptions
        {
            DataDir = "/data",
            Threads = false,
            MinFreeBytes = 0,
            Sync = sync,
            ChunkBytes = 4096 << _random.Next(4),
            JournalFileBytes = 8192 << _random.Next(5),
            JournalBytes = 65536 << _random.Next(3),
            TailMemoryBytes = 1 << 20,
            OpenLogFiles = 1 + _random.Next(6),
            IndexMemoryBytes = _random.Next(2) * (1 << 20),
            IndexSampleIntervalBytes = 64 << (seed & 7),
            FlushedTogether = 1 + _random.Next(4),
            NewSecret = _disk.NewSecret,
        };
        _options = keeps ? _options.Keeping(seed) : _options;
    }

    public int Acknowledged { get; private set; }

    /// <summary>The starts after a process that has kept batches.</summary>
    public int StartsAfterKeeping { get; private set; }

    public int FreedRanges => _disk.FreedRanges;

    public int PowerLosses { get; private set; }

    public int DeletionsWithoutRoom { get; private set; }

    public int StartsWithoutRoom { get; private set; }

    public void Go(int steps)
    {
        Restart();
        for (var step = 0; step < steps; step++)
        {
            if (_random.Next(40) == 0)
            {
                _disk.LosePowerAfter(_random.Next(60));
                Tell("The power will go.");
            }

            Try(Step);
            if (_keeps && _random.Next(4) == 0)
            {
                Try(Collect);
            }

            if (_random.Next(8) == 0)
            {
                Try(Erase);
            }

            CheckHandles();
            if (_store is { Failure: { } failure } && _random.Next(5) == 0)
            {
                var byHandles = _disk.WasOutOfHandles && failure.Contains("truncation", StringComparison.Ordinal);
                Assert.True(_disk.HasFailedFlush || _disk.WasFull || byHandles, $"The store failed by itself: {failure}");
                Kill();
            }
        }

        Kill();
        Try(CloseCleanly);
        Tell("End.");
    }

    private void Collect()
    {
        Tell("Collect.");
        _store!.WatchSpaceOnce();
        Beside(_store.CollectOnce, _ => Meanwhile());
    }

    private void Erase()
    {
        Tell("Erase.");
        if (_store!.Failure is null && _random.Next(2) == 0)
        {
            _store.Eraser.BeginInterval();
        }

        for (var turns = _random.Next(3); turns > 0 && _store.Failure is null; turns--)
        {
            Beside(() => _store.Eraser.TakeTurn(), _ => WriterGoesOn());
            WriterGoesOn();
        }

        if (_disk.IsOff)
        {
            throw new PowerLossException();
        }
    }

    /// <summary>The length of the first batch if it is the expected one, which may have lost its records below the start. Otherwise 0.</summary>
    private static int Match(ReadOnlyMemory<byte> bytes, byte[] expected, Offset start)
    {
        if (bytes.Span.StartsWith(expected))
        {
            return expected.Length;
        }

        RecordBatchHeader.TryRead(expected, out var header);
        if (header.BaseOffset >= start || !RecordBatchHeader.TryRead(bytes.Span, out var found) || (found.BaseOffset, found.NextOffset, found.LeaderEpoch) != (header.BaseOffset, header.NextOffset, header.LeaderEpoch))
        {
            return 0;
        }

        var isTail = expected.AsSpan().EndsWith(bytes.Span[RecordBatchHeader.Size..found.SizeInBytes]);
        return isTail && found.RecordCount >= header.NextOffset - start ? found.SizeInBytes : 0;
    }

    private void CheckHandles()
    {
        // One more where the only one is in use.
        Assert.InRange(_disk.MaxOpenLogs, 0, _options.OpenLogFiles + 1);
        Assert.DoesNotContain(_disk.OpenPaths, path => path.EndsWith("index", StringComparison.Ordinal));
    }

    private void Try(Action action)
    {
        try
        {
            action();
        }
        catch (PowerLossException)
        {
            if (_random.Next(2) == 0)
            {
                // Only the process is gone, in the middle of something.
                Kill();
            }
            else
            {
                LosePower();
            }
        }
        catch (IOException e) when (_disk.HasFailedFlush || RanOut)
        {
            // What was under way is done or not; the store says itself whether it goes on.
            Tell($"{e.Message}");
        }
    }

    private void Step()
    {
        switch (_random.Next(107))
        {
            case < 30:
                Append();
                break;
            case < 48:
                Tell("Flush.");
                Beside(() => _store!.FlushOnce(), _ => SettlerGoesOn());
                break;
            case < 58:
                Tell("Settle.");
                Beside(() => _store!.SettleOnce(), _ => WriterGoesOn());
                _store!.PrepareJournalOnce();
                _store.CountRecordsOnce(_random.Next(1, 4));
                _store.SyncJournalOnce();
                if (_random.Next(2) == 0)
                {
                    // Twice: whoever used a file or an index did so before the first time.
                    _store.CloseIdleFilesOnce();
                    _store.CloseIdleFilesOnce();
                }

                break;
            case < 61:
                Tell("Checkpoint.");
                Beside(() => _store!.CheckpointOnce(), _ => WriterGoesOn());
                break;
            case < 63:
                Tell("Checkpoint, in steps.");
                CheckpointInSteps();
                break;
            case < 67:
                Create();
                break;
            case < 69:
                Delete();
                break;
            case < 73:
                RaiseHighWatermark();
                break;
            case < 77:
                ApplyRetention();
                break;
            case < 80:
                AdvanceStart();
                break;
            case < 83:
                Truncate();
                break;
            case < 85:
                NewEpoch();
                break;
            case < 91:
                Read();
                break;
            case < 93:
                _time.Advance(TimeSpan.FromMinutes(_random.Next(60)));
                break;
            case < 95:
                Kill();
                break;
            case < 97:
                CloseCleanly();
                break;
            case < 98:
                _disk.FailFlushAfter(_random.Next(10), withNoSpace: _random.Next(2) == 0);
                Tell("A flush will fail.");
                break;
            case < 99:
                _disk.Capacity = _disk.UsedBytes + _random.Next(64 << 10);
                Tell($"Room for {_disk.Capacity - _disk.UsedBytes} bytes.");
                break;
            case < 101:
                _disk.MaxHandles = _disk.OpenHandles + _random.Next(3);
                Tell($"{_disk.MaxHandles} handles, {_disk.OpenHandles} of them open.");
                break;
            case < 102:
                _disk.MaxHandles = int.MaxValue;
                break;
            case < 104:
                DeleteWithoutRoom();
                break;
            case < 106:
                StartWithoutRoom();
                break;
            default:
                _disk.Capacity = long.MaxValue;
                break;
        }
    }

    // Another program takes all room, also that of deleted segments. No checkpoint can be written meanwhile.
    private void DeleteWithoutRoom()
    {
        Tell("No room at all.");
        _store!.SettleOnce();
        _disk.Capacity = 0;
        for (var steps = _random.Next(1, 5); steps > 0; steps--)
        {
            RaiseHighWatermark();
            _time.Advance(TimeSpan.FromMinutes(_random.Next(60)));
            var before = _disk.UsedBytes;
            ApplyRetention();
            DeletionsWithoutRoom += _disk.Capacity == 0 && _disk.UsedBytes < before ? 1 : 0;
            WriterGoesOn();
            AdvanceStart();
        }

        _disk.Capacity = long.MaxValue;
        if (_random.Next(2) == 0)
        {
            // The process ends before its next checkpoint, or in it.
            _disk.LosePowerAfter(_random.Next(10));
            Tell("The power will go.");
        }
    }

    // The process ends on a full disk, and so do the next ones, which delete records meanwhile. Another program may take the room that each start cuts off.
    private void StartWithoutRoom()
    {
        for (var starts = _random.Next(1, 4); starts > 0; starts--)
        {
            _disk.Capacity = _random.Next(2) == 0 ? 0 : _disk.UsedBytes + _random.Next(16 << 10);
            Tell($"Kill, with room for {_disk.FreeBytes("/data")} bytes.");
            _disk.Kill();
            Restart();
            StartsWithoutRoom += _store!.LacksRoom ? 1 : 0;
            if (_random.Next(2) == 0)
            {
                _disk.LosePowerAfter(_random.Next(20));
                Tell("The power will go.");
            }

            for (var steps = _random.Next(4); steps > 0; steps--)
            {
                RaiseHighWatermark();
                _time.Advance(TimeSpan.FromMinutes(_random.Next(60)));
                ApplyRetention();
                WriterGoesOn();
                AdvanceStart();
            }
        }

        _disk.Capacity = long.MaxValue;
    }

    // The settler goes on while another thread flushes: here between the steps.
    private void CheckpointInSteps()
    {
        Beside(() => _store!.BeginCheckpointOnce(), _ => WriterGoesOn());
        Meanwhile();
        Beside(() => _store!.FlushCheckpointOnce(), path =>
        {
            WriterGoesOn();
            // The settler waits for the lock of a log file that is being flushed.
            if (!path.EndsWith(".log", StringComparison.Ordinal))
            {
                Tell("  Settle meanwhile.");
                _store!.SettleOnce();
                _store.CloseIdleFilesOnce();
            }
        });
        Meanwhile();
        Beside(() => _store!.EndCheckpointOnce(), _ => WriterGoesOn());
    }

    /// <summary>Takes a thread's step. Now and then, where it waits for the disk, other threads take theirs.</summary>
    private void Beside(Action step, Action<string> others)
    {
        // Few: a producer that is quicker than the settler would keep it in its step for ever.
        var left = _random.Next(4);
        _disk.WhileWaiting = path =>
        {
            if (left == 0 || _random.Next(4) != 0)
            {
                return;
            }

            left--;
            try
            {
                others(path);
            }
            catch (IOException e) when (_disk.HasFailedFlush || RanOut)
            {
                Tell($"  {e.Message}");
            }
        };
        try
        {
            step();
        }
        finally
        {
            _disk.WhileWaiting = null;
        }
    }

    private void WriterGoesOn()
    {
        Append();
        Tell("  Flush meanwhile.");
        _store!.FlushOnce();
    }

    private void SettlerGoesOn()
    {
        if (_random.Next(2) == 0)
        {
            Append();
        }

        Tell("  Settle meanwhile.");
        _store!.SettleOnce();
        if (_random.Next(2) == 0)
        {
            Tell("  Checkpoint meanwhile.");
            _store.CheckpointOnce();
        }
    }

    private void Meanwhile()
    {
        for (var steps = _random.Next(4); steps > 0; steps--)
        {
            Append();
            _store!.FlushOnce();
            if (_random.Next(2) == 0)
            {
                _store.SettleOnce();
                _store.CountRecordsOnce(_random.Next(1, 4));
            }

            _store.CloseIdleFilesOnce();
        }
    }

    private void Append()
    {
        if (Pick() is not ({ } model, { } log))
        {
            return;
        }

        for (var batches = _random.Next(1, 5); batches > 0; batches--)
        {
            var bytes = Batch();
            RecordBatchHeader.TryRead(bytes, out var header);
            var baseOffset = model.End + (_random.Next(8) == 0 ? _random.Next(1, 30) : 0);
            var outcome = log.Append(new ReadOnlySequence<byte>(bytes), header, baseOffset, model.Epoch);
            Tell($"Append {bytes.Length} bytes to {model.Topic} at {baseOffset}: {outcome.Fault}.");
            if (outcome.Fault != LogFault.None)
            {
                Assert.True((outcome.Fault == LogFault.Fenced && log.FenceReason is not null) || (outcome.Fault == LogFault.StorageFull && RanOut && _store!.IsFull));
                return;
            }

            model.Append(bytes, header, baseOffset, model.Epoch, NowMs());
            Assert.Equal(model.End, log.EndOffset);
            if (outcome.StartsSegment && baseOffset > Offset.Zero)
            {
                Snapshot(model, log, baseOffset);
            }
        }
    }

    private void Snapshot(LogModel model, IPartitionLog log, Offset offset) => log.TakeProducerSnapshot(offset, ProducersAt(model, offset));

    private IReadOnlyList<ProducerSnapshotEntry> ProducersAt(LogModel model, Offset offset)
    {
        // What is known at an offset is always the same.
        var producers = model.Snapshots.TryGetValue(offset.Value, out var known) ? known
            : _random.Next(3) == 0 ? []
            : [new ProducerSnapshotEntry(offset.Value, 1, _random.Next(1000), offset - 1, 0, 5, 0, new Offset(-1))];
        Tell($"Producers of {model.Topic} at {offset}: {(producers.Count > 0 ? producers[0] : "none")}.");
        model.Snapshots[offset.Value] = producers;
        return producers;
    }

    private void Create()
    {
        var topic = Topics[_random.Next(Topics.Length)];
        if (_models.Values.Any(m => m.Topic == topic))
        {
            return;
        }

        var config = LogConfig.Default with
        {
            SegmentBytes = _scale * _random.Next(500, 6000),
            IndexIntervalBytes = _random.Next(1, 1000),
            RetentionBytes = _random.Next(2) == 0 ? -1 : _scale * _random.Next(1, 20_000),
            RetentionMs = _random.Next(2) == 0 ? -1 : 600_000 * _random.Next(1, 12),
            SegmentMs = _random.Next(2) == 0 ? LogConfig.Default.SegmentMs : 600_000,
        };
        var model = new LogModel(new TopicIdPartition(new Guid(++_lastTopicId, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10), _random.Next(2)), topic, config) { IsUncertain = true };
        _models.Add(model.Id, model);
        Tell($"Create {topic}.");
        try
        {
            Done(_store!.CreateAsync(model.Id, topic, config).AsTask());
            model.IsUncertain = false;
            Listen(model);
        }
        catch (IOException)
        {
            Assert.Null(_store!.Find(model.Id));
            throw;
        }
    }

    private void Delete()
    {
        if (Pick() is not ({ } model, _))
        {
            return;
        }

        Tell($"Delete {model.Topic}.");
        Delete(model);
    }

    private void Delete(LogModel model)
    {
        model.IsDoomed = true;
        Done(_store!.DeleteAsync(model.Id).AsTask());
        _models.Remove(model.Id);
        if (_disk.HasFailedFlush)
        {
            // A disk that fails may bring the folder back. The cluster's metadata tells the next start that nobody needs it.
            _broughtBack.Add(model.Id);
        }
    }

    private void RaiseHighWatermark()
    {
        if (Pick() is ({ } model, { } log))
        {
            log.HighWatermark = model.HighWatermark = model.Flushed;
        }
    }

    private void ApplyRetention()
    {
        if (Pick() is not ({ } model, { FenceReason: null } log))
        {
            return;
        }

        Tell($"Retention of {model.Topic}.");
        // A checkpoint that finds no room may give the start later.
        model.LatestStart = Offset.Max(model.Start, model.HighWatermark);
        var gone = Offset.Max(model.Start, model.DeletedBelow);
        log.ApplyRetention();
        var early = model.Config.RetentionBytes >= 0 ? [] : model.Batches.FindAll(b => b.Base >= gone && b.Next <= log.StartOffset && !model.IsTooOld(b.Base, NowMs()));
        Assert.True(early.Count == 0, $"{model.Topic}: retention deletes the batch at {early.FirstOrDefault().Base} too early.");
        Assert.True(log.StartOffset >= model.Start && log.StartOffset <= model.LatestStart);
        model.Start = log.StartOffset;
    }

    private void AdvanceStart()
    {
        if (Pick() is not ({ } model, { FenceReason: null } log) || model.HighWatermark <= model.Start)
        {
            return;
        }

        var start = new Offset(_random.NextInt64(model.Start.Value, model.HighWatermark.Value + 1));
        Tell($"Start of {model.Topic} to {start}.");
        // An earlier deletion of more records may still wait for room.
        model.DeletedBelow = Offset.Max(start, model.DeletedBelow);
        model.LatestStart = Offset.Max(start, model.LatestStart);
        Done(log.AdvanceStartOffsetAsync(start).AsTask());
        Assert.True(log.StartOffset >= start && log.StartOffset <= model.LatestStart);
        model.Start = log.StartOffset;
    }

    private void Truncate()
    {
        // Without flushes a truncation may be undone by a power loss, as in Kafka.
        if (Pick() is not ({ } model, { FenceReason: null } log) || model.Batches.Count == 0 || !Flushes)
        {
            return;
        }

        // As a follower does: never below what everybody knows, at a batch's edge.
        var edges = model.Batches.Where(b => b.Base >= model.Start && b.Base >= model.HighWatermark).ToList();
        if (edges.Count == 0)
        {
            return;
        }

        var offset = edges[_random.Next(edges.Count)].Base;
        Tell($"Truncate {model.Topic} to {offset}.");
        model.Flushed = Offset.Min(model.Flushed, offset);
        model.TruncatingTo = offset;
        Done(log.TruncateAsync(offset).AsTask());
        model.TruncatingTo = new Offset(long.MaxValue);
        model.TruncateTo(offset);
        Assert.Equal(model.End, log.EndOffset);
    }

    private void NewEpoch()
    {
        if (Pick() is ({ } model, _))
        {
            model.Epoch = new LeaderEpoch(model.Epoch.Value + _random.Next(1, 3));
        }
    }

    private void Read()
    {
        if (Pick() is not ({ } model, { } log) || log.FenceReason is not null || model.End == model.Start)
        {
            return;
        }

        CompareCount(model.Topic, log, model.Batches);

        var from = new Offset(_random.NextInt64(model.Start.Value, model.End.Value));
        var upTo = new Offset(_random.NextInt64(from.Value, model.End.Value + 1));
        var read = log.Read(from, upTo, _random.Next(1, 8000), atLeastOneBatch: true);
        if (read.Fault == LogFault.TooManyOpenFiles && _disk.WasOutOfHandles)
        {
            return;
        }

        Assert.Equal(LogFault.None, read.Fault);
        var first = model.Batches.FindIndex(b => b.Next > from);
        var bytes = Bytes(read);
        if (first < 0)
        {
            // A truncation has left offsets without records at the end.
            Assert.Empty(bytes);
            return;
        }

        var at = 0;
        for (var i = first; at < bytes.Length; i++)
        {
            Assert.True(model.Batches[i].Next <= upTo, "Read beyond the limit.");
            var length = Match(bytes.AsMemory(at), model.Batches[i].Bytes, log.StartOffset);
            Assert.True(length > 0, $"{model.Topic} reads otherwise at {model.Batches[i].Base} than what was appended.");
            at += length;
            Assert.True(i > first || read.NextOffset >= model.Batches[i].Next);
        }

        Assert.True(bytes.Length > 0 || model.Batches[first].Next > upTo, $"Nothing was read from {from} up to {upTo} of {model.Topic}.");
    }

    private void Kill()
    {
        Tell("Kill.");
        if (_random.Next(2) == 0)
        {
            _disk.StopFailing();
        }

        _disk.Kill();
        Restart();
    }

    private void LosePower()
    {
        Tell("The power goes.");
        PowerGoes();
        Restart();
    }

    private void PowerGoes()
    {
        PowerLosses++;
        _disk.StopFailing();
        _disk.LosePower();
        if (!Flushes)
        {
            // Who does not wait for flushes may lose anything, but not some of it from the middle.
            foreach (var model in _models.Values)
            {
                model.Flushed = model.ToldStart = Offset.Zero;
            }
        }
    }

    private bool RanOut => _disk.WasFull || _disk.WasOutOfHandles;

    private bool Flushes => _options.Sync == SyncMode.Commit;

    private void CloseCleanly()
    {
        if (_store!.Failure is not null)
        {
            Kill();
            return;
        }

        Tell("Close.");
        foreach (var (model, log) in Known())
        {
            if (_random.Next(2) == 0 && model.End > Offset.Zero)
            {
                Snapshot(model, log, model.End);
            }
        }

        try
        {
            Done(_store.CloseCleanlyAsync(default).AsTask());
        }
        catch (IOException e) when (_disk.HasFailedFlush || RanOut)
        {
            Tell(e.Message);
            Kill();
            return;
        }

        var clean = _store.Failure is null && !RanOut && !_disk.HasFailedFlush;
        Done(_store.DisposeAsync().AsTask());
        Assert.Equal(0, _disk.OpenHandles);
        if (clean)
        {
            foreach (var (model, log) in Known())
            {
                Assert.Equal(model.End, log.FlushedOffset);
            }
        }

        if (clean && _random.Next(2) == 0)
        {
            _disk.LosePower();
        }
        else
        {
            _disk.Kill();
        }

        Restart(expectClean: clean);
    }

    private void Restart(bool expectClean = false)
    {
        StartsAfterKeeping += _store?.Metrics.KeptBytes > 0 ? 1 : 0;
        for (var attempt = 0; ; attempt++)
        {
            if (attempt < 3 && !expectClean && _random.Next(3) == 0)
            {
                _disk.LosePowerAfter(_random.Next(80));
            }

            try
            {
                _store = LogStore.Open(_disk, _options, ConfigOf, _time, NullLogger.Instance);
                break;
            }
            catch (PowerLossException)
            {
                if (_random.Next(2) == 0)
                {
                    Tell("Kill during recovery.");
                    _disk.Kill();
                }
                else
                {
                    Tell("The power goes during recovery.");
                    PowerGoes();
                }
            }
            catch (IOException e) when ((_disk.HasFailedFlush || RanOut) && attempt < 10)
            {
                Tell($"Recovery: {e.Message}");
                _disk.StopFailing();
                _disk.Kill();
                expectClean = false;
            }
        }

        if (expectClean)
        {
            Assert.DoesNotContain(_disk.Opened, path => path.EndsWith(".log", StringComparison.Ordinal) || path.EndsWith("index", StringComparison.Ordinal));
        }

        Tell("Open.");
        Try(Compare);
    }

    private void Compare()
    {
        foreach (var id in _broughtBack)
        {
            Done(_store!.DeleteAsync(id).AsTask());
        }

        foreach (var log in _store!.Logs)
        {
            Assert.True(_models.ContainsKey(log.Id), $"{log.Topic} was deleted and is there again.");
        }

        foreach (var model in _models.Values.ToList())
        {
            if (_store.Find(model.Id) is not { } log)
            {
                Assert.True(model.IsUncertain || model.IsDoomed, $"{model.Topic} is gone.");
                _models.Remove(model.Id);
                if (model.IsDoomed)
                {
                    // It was deleted when the process was killed, and the folder's sync may be missing. The next power loss may bring it back.
                    _broughtBack.Add(model.Id);
                }
            }
            else if (model.IsDoomed)
            {
                Delete(model);
            }
            else
            {
                Compare(model, log);
            }
        }

        foreach (var model in _models.Values)
        {
            model.IsUncertain = false;
            Listen(model);
        }
    }

    private void Compare(LogModel model, IPartitionLog log)
    {
        var what = $"{model.Topic} (start {log.StartOffset}, end {log.EndOffset}; was start {model.Start}, flushed {model.Flushed}, end {model.End})";
        Assert.True(log.FenceReason is null, $"{what}: {log.FenceReason}");
        Assert.True(log.EndOffset >= model.Flushed, $"{what}: acknowledged records are lost.");
        Assert.True(log.EndOffset <= model.End, $"{what}: there is more than was appended.");
        Assert.True(log.StartOffset >= model.ToldStart && log.StartOffset <= Offset.Max(model.Start, model.LatestStart), $"{what}: it begins elsewhere.");
        Assert.True(log.HighWatermark <= log.EndOffset && log.HighWatermark <= model.HighWatermark, $"{what}: the high watermark is {log.HighWatermark}, and was {model.HighWatermark}.");
        var expected = model.Batches.Where(b => b.Next > log.StartOffset && b.Next <= log.EndOffset).ToList();
        // Offsets without records may have been left behind the last batch by a truncation.
        Assert.True(log.EndOffset >= (expected.Count > 0 ? expected[^1].Next : log.StartOffset), $"{what}: it ends before its last batch.");
        var from = log.StartOffset;
        var index = 0;
        while (index < expected.Count)
        {
            var read = log.Read(from, log.EndOffset, 16 << 10, atLeastOneBatch: true);
            Assert.True(read.Fault == LogFault.None && read.Records is not null, $"{what}: {read.Fault} at {from}. {log.FenceReason}");
            var bytes = Bytes(read);
            for (var at = 0; at < bytes.Length; index++)
            {
                var length = index < expected.Count ? Match(bytes.AsMemory(at), expected[index].Bytes, log.StartOffset) : 0;
                Assert.True(length > 0, $"{what}: what reads at {from} + {at} bytes was not appended there.");
                at += length;
            }

            Assert.InRange(read.NextOffset.Value, expected[index - 1].Next.Value, index < expected.Count ? expected[index].Base.Value : log.EndOffset.Value);
            from = read.NextOffset;
        }

        Assert.Equal(expected.Count, index);
        foreach (var batch in expected)
        {
            Assert.True(batch.Epoch == log.EpochAt(Offset.Max(batch.Base, log.StartOffset)), $"{what}: epoch {log.EpochAt(batch.Base)} at {batch.Base}, was {batch.Epoch}.");
        }

        CompareCount(what, log, expected);
        CompareTimes(what, log, expected);
        CompareProducers(what, model, log);
        model.Start = model.ToldStart = model.LatestStart = log.StartOffset;
        model.TruncateTo(log.EndOffset);
        model.Flushed = log.EndOffset;
        model.TruncatingTo = new Offset(long.MaxValue);
        model.HighWatermark = log.HighWatermark;
        Assert.Equal(model.End, log.EndOffset);
        Assert.Equal(log.EndOffset, log.FlushedOffset);
    }

    private void CompareCount(string what, IPartitionLog log, List<(Offset Base, Offset Next, LeaderEpoch Epoch, long MaxTimestampMs, byte[] Bytes)> batches)
    {
        if (_disk.MaxHandles < int.MaxValue)
        {
            // What cannot be opened is counted later.
            return;
        }

        while (_store!.CountRecordsOnce(_random.Next(1, 10)))
        {
        }

        var expected = batches.Sum(b => RecordBatchHeader.TryRead(b.Bytes, out var header) && !header.IsControl && b.Next > log.StartOffset
            ? b.Next - Offset.Max(b.Base, log.StartOffset)
            : 0);
        Assert.True(log.RecordCount == expected, $"{what}: {log.RecordCount} records are counted, there are {expected}.");
    }

    private void CompareTimes(string what, IPartitionLog log, List<(Offset Base, Offset Next, LeaderEpoch Epoch, long MaxTimestampMs, byte[] Bytes)> expected)
    {
        expected = expected.FindAll(b => b.MaxTimestampMs >= 0);
        if (expected.Count == 0)
        {
            return;
        }

        // All records of a batch have its timestamp.
        var wanted = expected[_random.Next(expected.Count)].MaxTimestampMs;
        var first = expected.First(b => b.MaxTimestampMs >= wanted);
        var found = log.FindByTimestamp(wanted, log.EndOffset);
        Assert.True(found?.Offset == Offset.Max(first.Base, log.StartOffset), $"{what}: by time {wanted} found {found?.Offset}, expected {first.Base}.");
        var greatest = expected.MaxBy(b => b.MaxTimestampMs);
        var max = log.FindMaxTimestamp(log.EndOffset);
        Assert.True(max?.TimestampMs == greatest.MaxTimestampMs && max?.Offset == Offset.Max(greatest.Base, log.StartOffset), $"{what}: greatest time at {max?.Offset}, expected {greatest.Base}.");
    }

    private static void CompareProducers(string what, LogModel model, IPartitionLog log)
    {
        var producers = log.RecoverProducers(recovered => recovered with { Batches = [.. recovered.Batches] });
        Assert.True(producers.Offset <= log.EndOffset, $"{what}: producers known up to {producers.Offset}.");
        if (producers.Snapshot.Count > 0)
        {
            model.Snapshots.TryGetValue(producers.Snapshot[0].ProducerId, out var kept);
            Assert.True(kept is not null && kept.SequenceEqual(producers.Snapshot), $"{what}: the producers are {producers.Snapshot[0]}, and were {(kept is { Count: > 0 } ? kept[0] : kept is null ? "never told" : "none")}.");
        }

        // Every batch since the snapshot, those that are deleted included: one that is left out makes its producer's next one out of order.
        var from = producers.Snapshot.Count > 0 ? new Offset(producers.Snapshot[0].ProducerId) : producers.Offset;
        var expected = model.Batches.Where(b => b.Base >= from && b.Next <= log.EndOffset).Select(b => b.Base);
        var found = producers.Batches.Where(b => b.BaseOffset >= from).Select(b => b.BaseOffset).ToList();
        Assert.True(
            expected.SequenceEqual(found), $"{what}: producers are known up to {from}, from the batches {string.Join(' ', found)} after it, and those are {string.Join(' ', expected)}.");
    }

    private LogConfig ConfigOf(TopicIdPartition id) => _models.TryGetValue(id, out var model) ? model.Config : LogConfig.Default;

    private void Listen(LogModel model)
    {
        var log = _store!.Find(model.Id)!;
        // A new process knows no deletion that waited for room.
        model.DeletedBelow = log.StartOffset;
        log.Listener = new Listener(this, model);
    }

    private (LogModel Model, IPartitionLog Log)? Pick()
    {
        // A fenced log is left alone until the next start, but for an append now and then, which it must refuse.
        var known = Known().Where(k => k.Log.FenceReason is null || _random.Next(20) == 0).ToList();
        return known.Count == 0 ? null : known[_random.Next(known.Count)];
    }

    private IEnumerable<(LogModel Model, IPartitionLog Log)> Known() => _models.Values.Select(m => (m, _store!.Find(m.Id))).Where(k => k.Item2 is not null)!;

    private byte[] Batch()
    {
        using var builder = new RecordBatchBuilder();
        // One batch in thirty is larger than a chunk and than a segment.
        var value = new byte[_random.Next(30) == 0 ? _random.Next(40_000) : _random.Next(_scale * 300)];
        value.AsSpan().Fill(++_fill);
        // One batch in five has no timestamp.
        var timestampMs = _random.Next(5) == 0 ? -1 : NowMs() - _random.Next(600_000);
        for (var records = _random.Next(1, 4); records > 0; records--)
        {
            builder.Append(timestampMs, [(byte)records], value);
        }

        var batch = builder.Build();
        if (_random.Next(6) == 0)
        {
            // A control batch, as transactions leave them: its offsets are no records.
            RecordBatchHeader.TryRead(batch, out var header);
            RecordBatchHeader.WriteWithCrc(batch, header with { Attributes = (short)(header.Attributes | ControlBatch) });
        }

        return batch;
    }

    private long NowMs() => _time.GetUtcNow().ToUnixTimeMilliseconds();

    private void Tell(string what) => _story.Add(what);

    private static byte[] Bytes(LogRead read)
    {
        if (read.Records is null)
        {
            return [];
        }

        using var records = read.Records;
        var bytes = new ArrayBufferWriter<byte>();
        records.CopyTo(bytes);
        return bytes.WrittenSpan.ToArray();
    }

    // With threads off everything is done when it returns.
    private void Done(Task task)
    {
        if (!task.IsCompleted && RanOut && _store!.IsFull)
        {
            // What needs a flush waits for room, as a produce does; what continues then does so on a thread of the pool, while this one waits.
            Tell("The journal can be written again.");
            _disk.EndShortages();
            while (_store.FlushOnce())
            {
            }

            Assert.True(Task.WaitAny([task], TimeSpan.FromSeconds(10)) == 0, "The call has not ended, though the journal has room again.");
        }

        Assert.True(task.IsCompleted, "The call waits, though the disk is not full.");
        task.GetAwaiter().GetResult();
    }

    private sealed class Listener(LogRun run, LogModel model) : ILogListener
    {
        public void OnFlushed(Offset flushed)
        {
            Assert.True(flushed >= model.Flushed && flushed <= model.End);
            model.Flushed = Offset.Min(flushed, model.TruncatingTo);
            run.Acknowledged++;
        }

        public void OnFenced(string reason) => run.Tell($"{model.Topic} is fenced: {reason}");

        public void OnStartOffsetAdvanced(Offset startOffset)
        {
            Assert.True(startOffset <= Offset.Max(model.Start, model.LatestStart), $"{model.Topic} starts at {startOffset}.");
            run.Tell($"{model.Topic} starts at {startOffset}.");
            model.ToldStart = Offset.Max(model.ToldStart, startOffset);
            model.Start = Offset.Max(model.Start, startOffset);
        }

        public void OnSnapshotNeeded()
        {
            var log = run._store!.Find(model.Id)!;
            run.Snapshot(model, log, log.EndOffset);
        }

        public ProducerSnapshot? TakeInlineSnapshot(int maxEntries)
        {
            var end = run._store!.Find(model.Id)!.EndOffset;
            return maxEntries > 0 && run._random.Next(2) == 0 ? new ProducerSnapshot(end, run.ProducersAt(model, end)) : null;
        }
    }
}
