using System.Globalization;
using FlyMQ.Files;

namespace FlyMQ.Storage;

/// <summary>
/// Watches the free space and the free inodes of the disk. The store refuses appends of clients when only the reserve is left (<c>storage.min_free_bytes</c>). The settler looks; any thread may ask.
/// </summary>
internal sealed class SpaceWatch(IFiles files, LogStoreOptions options, StorageEvents events)
{
    /// <summary>The disk space of an empty log: a block for its folder and for each file in it.</summary>
    private const long NewLogBytes = 16 * 1024;

    /// <summary>A log's folder, and the files that it has with one segment.</summary>
    private const long NewLogInodes = 6;

    private const long MinFreeInodes = 1000;

    private volatile bool _isFull;
    private volatile bool _isReserveLow;

    public bool IsFull => _isFull;

    /// <inheritdoc cref="ITailMemory.IsReserveLow"/>
    public bool IsReserveLow => _isReserveLow;

    /// <summary>The last part of the reserve. It has to hold the batches that are not settled yet, the audit trail's lines, and the checkpoint of a start.</summary>
    private long LastBytes => Math.Min(options.MinFreeBytes / 4, 256 << 20);

    /// <summary>Looks whether there is room.</summary>
    public void LookOnce()
    {
        if (options.MinFreeBytes == 0)
        {
            return;
        }

        var (bytes, inodes) = (files.FreeBytes(options.DataDir), files.FreeInodes(options.DataDir));
        var (wasFull, wasLow) = (_isFull, _isReserveLow);
        (_isFull, _isReserveLow) = (bytes < options.MinFreeBytes || inodes < MinFreeInodes, bytes < LastBytes);
        if (_isFull && !wasFull && bytes < options.MinFreeBytes)
        {
            events.StorageFull(options.MinFreeBytes, options.DataDir);
        }
        else if (_isFull && !wasFull)
        {
            events.FewInodes(MinFreeInodes, options.DataDir);
        }
        else if (wasFull && !_isFull)
        {
            events.StorageHasRoom(options.DataDir);
        }

        if (_isReserveLow && !wasLow)
        {
            events.ReserveLow(LastBytes, options.DataDir);
        }
    }

    /// <inheritdoc cref="ILogStore.RefusalOf"/>
    public string? RefusalOf(int newLogs)
    {
        var (bytes, neededBytes) = (files.FreeBytes(options.DataDir), (newLogs * NewLogBytes) + options.MinFreeBytes);
        if (bytes < neededBytes)
        {
            return string.Create(
                CultureInfo.InvariantCulture,
                $"The disk is full: {bytes} bytes are free in {options.DataDir}, and {newLogs} new partition(s) need {neededBytes} (storage.min_free_bytes is {options.MinFreeBytes}). Try again when there is room.");
        }

        var (inodes, neededInodes) = (files.FreeInodes(options.DataDir), (newLogs * NewLogInodes) + MinFreeInodes);
        return inodes < neededInodes
            ? string.Create(CultureInfo.InvariantCulture, $"The disk is full: {inodes} inodes are free in {options.DataDir}, and {newLogs} new partition(s) need {neededInodes}. Try again when there is room.")
            : null;
    }
}
