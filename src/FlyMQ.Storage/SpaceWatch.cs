using System.Globalization;
using FlyMQ.Base.Files;

namespace FlyMQ.Storage;

/// <summary>
/// Watches the free space and the free inodes of the disk. The store refuses appends of clients when only the reserve is left (<c>storage.min_free_bytes</c>). The settler looks; any thread may ask.
/// </summary>
/// <param name="files">The file system.</param>
/// <param name="options">The data folder and the reserve.</param>
/// <param name="events">The log.</param>
/// <param name="count">Counts the logs and the segments of the store.</param>
/// <param name="writtenBytes">Tells <see cref="Journal.Journal.WrittenDiskBytes"/>.</param>
/// <param name="hasFailed">Tells whether the store has failed. It refuses writes then, also when there is room again.</param>
public sealed class SpaceWatch(IFiles files, LogStoreOptions options, StorageEvents events, Func<(int Logs, int Segments)> count, Func<long> writtenBytes, Func<bool> hasFailed)
{
    private const long BlockBytes = 4096;
    private const long NearlyFullBytes = 2L << 30;

    /// <summary>The disk space of an empty log: a block for its folder and for each file in it.</summary>
    private const long NewLogBytes = 4 * BlockBytes;

    /// <summary>A clean stop writes two indexes for each log, and may write its epochs. Each may take a block more than its bytes.</summary>
    private const long StopBytesOfLog = 3 * BlockBytes;

    /// <summary>
    /// The bytes that have to stay free for files that come some time after an append. A segment gets two indexes at a checkpoint. A log gets room for the first blocks of two more segments, which
    /// may be begun before the settler looks again. The first of these needs indexes too, and the epochs take the fifth block.
    /// </summary>
    private const long BytesOfLog = 5 * BlockBytes, BytesOfSegment = 2 * BlockBytes;

    /// <summary>A log's folder, and the files that it has with one segment.</summary>
    private const long NewLogInodes = 6;

    /// <summary>The inodes that have to stay free. A log makes its next segment and its side files some time after an append, and a segment gets its two indexes at a checkpoint or a stop.</summary>
    private const long InodesOfStore = 1000, InodesOfLog = 6, InodesOfSegment = 2;

    /// <summary>Once groups have stopped, their batches up to this size are always accepted. They are compactions of small shards, which make room, and the ends of sessions.</summary>
    private const int SmallBatchBytes = 512 << 10;

    private readonly DiskReserve _reserve = new(options.MinFreeBytes);

    /// <summary>The bytes that snapshots have taken of a nearly full disk, and that deleted segments have not given back yet.</summary>
    private long _lentBytes;
    private long _maxOfClients = long.MaxValue;
    private long _maxOfGroups = long.MaxValue;
    private int _logsUnderWay;
    private volatile bool _isFull;
    private volatile bool _isNearlyFull;
    private volatile bool _isReserveLow;

    public bool IsFull => _isFull;

    /// <summary>True if the disk is full, or could be after a few seconds of heavy load.</summary>
    public bool IsNearlyFull => _isNearlyFull;

    /// <inheritdoc cref="ITailMemory.IsReserveLow"/>
    public bool IsReserveLow => _isReserveLow;

    /// <summary>The free bytes below which the store refuses appends of clients.</summary>
    public long BytesNeeded => options.MinFreeBytes == 0 ? 0 : long.CreateSaturating((Int128)options.MinFreeBytes + BytesOfLaterFiles());

    /// <summary>Says what a disk has left. It names the inodes only if they are scarce.</summary>
    public static string Describe(IFiles files, string folder) => files.FreeInodes(folder) is < InodesOfStore and var inodes
        ? string.Create(CultureInfo.InvariantCulture, $"{files.FreeBytes(folder)} bytes and {inodes} inodes are free")
        : string.Create(CultureInfo.InvariantCulture, $"{files.FreeBytes(folder)} bytes are free");

    /// <summary>The limit for <see cref="Journal.Journal.Append"/>. Writers stop when a look finds too little room, and this limit keeps a burst between two looks from taking the rest.</summary>
    public long MaxDiskBytes(LogConfig config, int batchBytes) =>
        options.MinFreeBytes == 0 ? long.MaxValue
        : !config.MayUseReserve ? Volatile.Read(ref _maxOfClients)
        : _isReserveLow && batchBytes <= SmallBatchBytes ? long.MaxValue
        : Volatile.Read(ref _maxOfGroups);

    /// <inheritdoc cref="ITailMemory.IsReserveAtRisk"/>
    /// <param name="appendedBytes"><see cref="Journal.Journal.AppendedDiskBytes"/>.</param>
    public bool IsReserveAtRisk(long appendedBytes) => _isReserveLow || appendedBytes > Volatile.Read(ref _maxOfGroups) - (_reserve.Groups - _reserve.Start);

    /// <summary>True if one more record in the journal could take the room that the next start needs.</summary>
    /// <param name="appendedBytes"><see cref="Journal.Journal.AppendedDiskBytes"/>.</param>
    public bool WouldTakeRoomToStart(long appendedBytes) => appendedBytes >= Volatile.Read(ref _maxOfGroups);

    /// <summary>Asks the disk. Groups and the audit trail may have taken the room that was kept for the indexes of closed segments.</summary>
    public bool HasRoomForIndexes() => Leaves(_reserve.Snapshots, BytesOfSegment);

    /// <summary>Asks the disk. The cleaner goes on where produces are refused, because it makes room.</summary>
    public bool HasRoomToClean(long bytes) => Leaves(_reserve.Snapshots, bytes);

    /// <summary>The bytes that are free on the data folder's disk now.</summary>
    public long FreeBytes() => files.FreeBytes(options.DataDir);

    /// <summary>Looks whether there is room.</summary>
    public void LookOnce()
    {
        if (options.MinFreeBytes == 0)
        {
            return;
        }

        // In this order, so that a write in between counts twice instead of never.
        var written = writtenBytes();
        var (bytes, inodes) = (files.FreeBytes(options.DataDir), files.FreeInodes(options.DataDir));
        var (logs, segments) = count();
        var (wasFull, wasLow, minBytes, minInodes) = (_isFull, _isReserveLow, BytesNeeded, InodesNeeded(logs, segments, newLogs: 0));
        (_isFull, _isReserveLow) = (bytes < minBytes || inodes < minInodes, bytes < _reserve.Groups);
        _isNearlyFull = _isFull || bytes - minBytes < NearlyFullBytes;
        // A file system without a fixed size may report any number.
        var untilFull = written + Math.Min(bytes, long.MaxValue / 2);
        Volatile.Write(ref _maxOfClients, untilFull - _reserve.Burst - BytesOfLaterFiles());
        Volatile.Write(ref _maxOfGroups, untilFull - _reserve.Start);
        if (_isFull && !wasFull && bytes < minBytes)
        {
            events.StorageFull(minBytes, options.DataDir);
        }
        else if (_isFull && !wasFull)
        {
            events.FewInodes(minInodes, options.DataDir);
        }
        else if (wasFull && !_isFull && !hasFailed())
        {
            events.StorageHasRoom(options.DataDir);
        }

        if (_isReserveLow && !wasLow)
        {
            events.ReserveLow(_reserve.Groups, options.DataDir);
        }
        else if (wasLow && !_isReserveLow && !hasFailed())
        {
            events.ReserveHasRoom(options.DataDir);
        }
    }

    /// <summary>Called by the settler before it writes a snapshot of producers. False if that would take room that others need more.</summary>
    /// <param name="bytes">The snapshot's size.</param>
    /// <param name="freesMore">The next checkpoint can delete more than that, once the snapshot is written.</param>
    public bool TryTakeForSnapshot(long bytes, bool freesMore)
    {
        if (Leaves(_reserve.Snapshots + BytesOfLaterFiles(), bytes))
        {
            _lentBytes = 0;
            return true;
        }

        // Until that checkpoint such snapshots take about half of what is free, because a crash may come first. One is always allowed, or nothing would ever be freed.
        var isAllowed = freesMore && (_lentBytes == 0 || Leaves(_lentBytes + bytes, bytes));
        _lentBytes += isAllowed ? bytes + BlockBytes : 0;
        return isAllowed;
    }

    /// <summary>Called by the settler when it has deleted a segment, or a snapshot that it could not finish.</summary>
    public void GiveBack(long bytes) => _lentBytes = Math.Max(0, _lentBytes - bytes - BlockBytes);

    /// <summary>Asks the disk. False if the indexes of a clean stop would take the room that the next start needs. They only make that start quicker.</summary>
    /// <param name="indexBytes">The entries that index files lack.</param>
    public bool HasRoomForCleanStop(long indexBytes) => Leaves(_reserve.Start, indexBytes + (count().Logs * StopBytesOfLog));

    /// <inheritdoc cref="ILogStore.RefusalOf"/>
    public string? RefusalOf(int newLogs)
    {
        var (bytes, neededBytes) = (files.FreeBytes(options.DataDir), (Int128)BytesNeeded + (newLogs * (NewLogBytes + (options.MinFreeBytes == 0 ? 0 : BytesOfLog))));
        if (bytes < neededBytes)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"The disk is full: {bytes} bytes are free in {options.DataDir}, and {newLogs} new partition(s) need {neededBytes} (storage.min_free_bytes is {options.MinFreeBytes}). Try again when there is room.");
        }

        var (logs, segments) = count();
        var (inodes, neededInodes) = (files.FreeInodes(options.DataDir), InodesNeeded(logs, segments, newLogs));
        return inodes < neededInodes
            ? string.Create(CultureInfo.InvariantCulture, $"The disk is full: {inodes} inodes are free in {options.DataDir}, and {newLogs} new partition(s) need {neededInodes}. Try again when there is room.")
            : null;
    }

    /// <summary>
    /// Runs the creation of logs if they leave the reserve free, together with those that other threads are creating. Each request has asked <see cref="RefusalOf"/> before, but requests that come at once
    /// all find the same room.
    /// </summary>
    /// <exception cref="StorageFullException">There is too little room, and nothing was created.</exception>
    public void WithRoomFor(int newLogs, Action create)
    {
        var underWay = Interlocked.Add(ref _logsUnderWay, newLogs);
        try
        {
            if (newLogs > 0 && options.MinFreeBytes > 0 && RefusalOf(underWay) is { } refusal)
            {
                throw new StorageFullException(refusal);
            }

            create();
        }
        finally
        {
            Interlocked.Add(ref _logsUnderWay, -newLogs);
        }
    }

    // Segments that have their indexes count too. That wastes 8 KiB for each, and nobody has to keep track of them.
    private long BytesOfLaterFiles()
    {
        var (logs, segments) = count();
        return (logs * BytesOfLog) + (segments * BytesOfSegment);
    }

    private bool Leaves(long free, long bytes) => options.MinFreeBytes == 0 || files.FreeBytes(options.DataDir) - bytes >= free;

    private long InodesNeeded(int logs, int segments, int newLogs) =>
        options.MinFreeBytes == 0 ? 0 : InodesOfStore + (logs * InodesOfLog) + (segments * InodesOfSegment) + (newLogs * (NewLogInodes + InodesOfLog + InodesOfSegment));
}
