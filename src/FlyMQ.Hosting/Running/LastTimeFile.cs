using System.Buffers.Binary;
using FlyMQ.Base.Clocks;
using FlyMQ.Base.Files;
using FlyMQ.Base.Jobs;
using FlyMQ.Base.Threads;
using FlyMQ.Records;
using FlyMQ.Storage;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Hosting.Running;

/// <summary>
/// Keeps the node's <see cref="LastTime"/> in the data folder: its three numbers and their CRC-32C, little-endian. The file
/// is overwritten in place, so that a full disk takes it too.
/// </summary>
internal sealed partial class LastTimeFile : IAsyncDisposable
{
    public const string Name = "last-time";

    private const int CrcPosition = 3 * sizeof(long);
    private const int Size = CrcPosition + sizeof(uint);

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly IFiles _files;
    private readonly string _path;
    private readonly SteadyClock _clock;
    private readonly ILogger _logger;
    private readonly Job _job;
    private bool _hasFailed;

    /// <summary>Saves the time now, and then every minute.</summary>
    public LastTimeFile(IFiles files, string dataDir, SteadyClock clock, JobBoard jobs, ILogger logger)
    {
        _files = files;
        _path = Path.Combine(dataDir, Name);
        _clock = clock;
        _logger = logger;
        _job = jobs.New("saving of the time");
        _job.Repeat(Interval, _ => SaveAsync(), beginsNow: true);
    }

    /// <summary>A node's clock, which knows the time of the last run.</summary>
    public static SteadyClock ClockOf(IFiles files, string dataDir, TimeProvider system, bool hasPeers, ILogger logger)
    {
        var shown = system.GetUtcNow();
        var last = Read(files, Path.Combine(dataDir, Name)) ?? Guess(files, dataDir, shown.ToUnixTimeMilliseconds());
        var clock = new SteadyClock(system, hasPeers, last);
        if (last is { BelievedMs: var believedMs } && !clock.ReadOwn().IsSure)
        {
            InDoubt(logger, shown.UtcDateTime, DateTimeOffset.FromUnixTimeMilliseconds(believedMs).UtcDateTime);
        }

        return clock;
    }

    /// <summary>Saves the time once more, for a clean stop.</summary>
    public async Task StopAsync()
    {
        await DisposeAsync();
        await SaveAsync();
    }

    public ValueTask DisposeAsync() => _job.DisposeAsync();

    private static LastTime? Read(IFiles files, string path) =>
        AtomicFile.TryRead(files, path) is { Length: Size } bytes
        && Crc32C.Compute(bytes.AsSpan(0, CrcPosition))
            == BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(CrcPosition))
            ? new LastTime(
                BinaryPrimitives.ReadInt64LittleEndian(bytes),
                BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(sizeof(long))),
                BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(2 * sizeof(long)))
            )
            : null;

    // An earlier release has left no such file. The file system may have another clock, so its time is never stored.
    private static LastTime? Guess(IFiles files, string dataDir, long shownMs)
    {
        var path = LogStore.FilesIn(dataDir).Checkpoint;
        if (!files.FileExists(path))
        {
            return null;
        }

        using var checkpoint = files.Open(path, FileOpenMode.Read);
        return LastTime.At(Math.Min(checkpoint.LastWriteMs, shownMs));
    }

    [LoggerMessage(
        7070,
        LogLevel.Information,
        "The clock shows {Shown:u}, and this node last ran at {Last:u}. For up to ten minutes, nothing expires by the later of the two. If the clock is wrong, correct it now"
    )]
    private static partial void InDoubt(ILogger logger, DateTime shown, DateTime last);

    [LoggerMessage(
        7071,
        LogLevel.Warning,
        "{Path} cannot be written, so the next start may expire records ten minutes late: {Reason}"
    )]
    private static partial void NotSaved(ILogger logger, string path, string reason);

    private Task SaveAsync() => OwnThread.Start(Save, TaskScheduler.Default);

    private void Save()
    {
        var last = _clock.ForNextRun();
        Span<byte> bytes = stackalloc byte[Size];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, last.BelievedMs);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[sizeof(long)..], last.ClaimedMs);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[(2 * sizeof(long))..], last.LastedMs);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[CrcPosition..], Crc32C.Compute(bytes[..CrcPosition]));
        try
        {
            // No flush: an older time only makes the next start more careful.
            using var file = _files.Open(_path, FileOpenMode.OpenOrCreate);
            file.Write(bytes, 0);
            _hasFailed = false;
        }
        catch (IOException e)
        {
            if (!_hasFailed)
            {
                NotSaved(_logger, _path, e.Message);
            }

            _hasFailed = true;
        }
    }
}
