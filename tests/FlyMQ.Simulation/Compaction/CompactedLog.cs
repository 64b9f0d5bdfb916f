using System.Buffers;
using FlyMQ.Base.Clocks;
using FlyMQ.Records;
using FlyMQ.Simulation.Storage;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;
using FlyMQ.TestKit.Disks;
using FlyMQ.TestKit.Simulating;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Compaction;

/// <summary>A compacted log on a simulated disk. The test stands for its partition, and says how far it may be cleaned.</summary>
internal sealed class CompactedLog : ILogListener
{
    public const long DayMs = 86_400_000;

    public static readonly LogConfig Eager = new()
    {
        Delete = false,
        IndexIntervalBytes = 150,
        Compaction = new CompactionConfig { MinDirtyRatio = 0 },
    };

    private readonly LogStoreOptions _options;
    private LogConfig _config;

    public CompactedLog(
        LogConfig? config = null,
        CleanerOptions? cleaner = null,
        SimulatedDisk? disk = null,
        SyncMode sync = SyncMode.Commit,
        int? keepingSeed = null
    )
    {
        Disk = disk ?? new SimulatedDisk(new Random(1));
        _config = config ?? Eager;
        _options = new LogStoreOptions
        {
            DataDir = "/data",
            Threads = false,
            Sync = sync,
            MinFreeBytes = 0,
            ChunkBytes = 8192,
            JournalFileBytes = 32 << 10,
            JournalBytes = 256 << 10,
            NewSecret = Disk.NewSecret,
            Cleaner = cleaner ?? new CleanerOptions(),
        };
        _options = keepingSeed is { } seed ? _options.Keeping(seed) : _options;
        Open();
    }

    public SimulatedDisk Disk { get; }

    public FakeTimeProvider Time { get; } = new(DateTimeOffset.FromUnixTimeMilliseconds(1_800_000_000_000));

    /// <summary>The machine's clock, which follows <see cref="Time"/>.</summary>
    public JumpingClock Shown => field ??= new JumpingClock(Time);

    /// <summary>What the next start knows of the time.</summary>
    public LastTime? LastTime { get; set; }

    public LogStore Store { get; private set; } = null!;

    public IPartitionLog Log { get; private set; } = null!;

    public long NowMs => Time.GetUtcNow().ToUnixTimeMilliseconds();

    public string Text => Entry.TextOf(Log);

    /// <summary>Null: the log's end.</summary>
    public Offset? HighWatermark { get; set; }

    /// <summary>Null: the high watermark.</summary>
    public Offset? LastStableOffset { get; set; }

    public Offset CleanOnOthers { get; set; } = new(long.MaxValue);

    /// <summary>What the log gets as a snapshot of producers when a segment begins.</summary>
    public ProducerSnapshotEntry[] Snapshot { get; set; } = [];

    /// <summary>What the partition remembers now.</summary>
    public ProducerSnapshotEntry[] Producers { get; set; } = [];

    public LeaderEpoch Epoch { get; set; } = new(1);

    public LogConfig Config
    {
        get => _config;
        set => Log.Config = _config = value;
    }

    public void Open()
    {
        Store = LogStore.Open(
            Disk,
            _options,
            _ => _config,
            new SteadyClock(Shown, last: LastTime),
            NullLogger.Instance
        );
        Log = Store.CreateAsync(SmallStore.Orders, "orders", _config).AsTask().GetAwaiter().GetResult();
        Log.Listener = this;
    }

    public void Restart()
    {
        Disk.LosePower();
        Open();
    }

    public void Append(byte[] batch, Offset? afterGap = null)
    {
        RecordBatchHeader.TryRead(batch, out var header);
        var offset = afterGap ?? Log.EndOffset;
        var append = Log.Append(new ReadOnlySequence<byte>(batch), header, offset, Epoch);
        Assert.Equal(LogFault.None, append.Fault);
        if (append.StartsSegment && offset > Offset.Zero)
        {
            Log.TakeProducerSnapshot(offset, Snapshot);
        }

        Store.FlushOnce();
    }

    /// <summary>Appends a batch for each argument: words as in <see cref="Entry.TextOf"/>, or <c>|</c> to end the segment.</summary>
    public void Write(params string[] batches) => WriteAs(-1, batches);

    /// <summary>The same within a transaction.</summary>
    public void WriteAs(long producer, params string[] batches)
    {
        foreach (var words in batches)
        {
            if (words == "|")
            {
                Log.EndSegment();
            }
            else if (words is "Commit" or "Abort")
            {
                Append(
                    ControlRecord.BuildEndTransactionMarker(Enum.Parse<ControlRecordType>(words), NowMs, producer, 0, 0)
                );
            }
            else
            {
                Append(Entry.Batch(words, NowMs, producer, producer < 0 ? -1 : 0, inTransaction: producer >= 0));
            }
        }
    }

    /// <summary>Lets time pass, and cleans until nothing is left to do.</summary>
    /// <returns>The log afterwards.</returns>
    public string Clean(long afterMs = 0)
    {
        Time.Advance(TimeSpan.FromMilliseconds(afterMs));
        for (var (passes, idle) = (0, 0); idle < 2; passes++)
        {
            Assert.True(passes < 1000, "The cleaner never ends.");
            Store.CheckpointOnce();
            idle = Store.CleanOnce() ? 0 : idle + 1;
        }

        return Text;
    }

    /// <summary>One step of the cleaner, which takes a power loss for a failure like any other.</summary>
    public bool CleanOnce() =>
        Store.CleanOnce() is var hasCleaned && Disk.IsOff ? throw new PowerLossException() : hasCleaned;

    public void Truncate(Offset offset)
    {
        var cut = Log.TruncateAsync(offset).AsTask();
        Store.FlushOnce();
        cut.GetAwaiter().GetResult();
    }

    public CleaningLimits? CleaningLimits() =>
        new(LastStableOffset ?? HighWatermark ?? Log.EndOffset, HighWatermark ?? Log.EndOffset, CleanOnOthers);

    public IReadOnlyList<ProducerSnapshotEntry> CurrentProducers() => Producers;

    public void OnSnapshotNeeded() => Log.TakeProducerSnapshot(Log.EndOffset, Snapshot);

    public void OnFlushed(Offset flushed) { }

    public void OnFenced(string reason) { }

    public void OnStartOffsetAdvanced(Offset startOffset) { }
}
