using FlyMQ.Storage;

namespace FlyMQ.Partitions.Replication;

public static class FullDisk
{
    /// <summary>Whether a replica has to stop taking records. Internal topics go on until the disk's reserve is low.</summary>
    public static bool IsFullFor(this ITailMemory disk, LogConfig log) => disk.IsFullFor(log.MayUseReserve);

    /// <summary>Whether that holds for any kind of replica.</summary>
    public static bool IsFullForAny(this ITailMemory disk) =>
        disk.IsFullFor(mayUseReserve: false) || disk.IsFullFor(mayUseReserve: true);

    internal static bool IsFullFor(this ITailMemory disk, bool mayUseReserve) =>
        mayUseReserve ? disk.LacksRoom || disk.IsReserveLow : disk.IsFull;
}
