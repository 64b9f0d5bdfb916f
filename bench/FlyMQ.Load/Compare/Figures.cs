namespace FlyMQ.Load.Compare;

/// <summary>What one run measured. Null is what the cell does not measure.</summary>
internal sealed record Figures
{
    /// <summary>The columns of the table, in their order.</summary>
    public static readonly IReadOnlyList<Figure> All =
    [
        new("MB/s", "F0", f => f.MegabytesPerSecond),
        new("p50 ms", "F2", f => f.P50Ms),
        new("p99 ms", "F2", f => f.P99Ms),
        new("p99.9 ms", "F1", f => f.P999Ms),
        new("slowest ms", "F0", f => f.SlowestMs),
        new("disk stall ms", "F0", f => f.Disk?.LongestStallMs, HasRatio: false),
        new("disk busy %", "F0", f => f.Disk?.BusyPercent, HasRatio: false),
        new("disk written MB/s", "F0", f => f.Disk?.WrittenMegabytesPerSecond, HasRatio: false),
        new("CPU-s/GB", "F2", f => f.CpuSecondsPerGigabyte),
        new("JIT %", "F0", f => f.CompilerPercent, HasRatio: false),
        new("resident MiB", "F0", f => f.ResidentMiB),
        new("replayed MiB", "F0", f => f.ReplayedMiB, HasRatio: false),
    ];

    public double? MegabytesPerSecond { get; init; }

    public double? P50Ms { get; init; }

    public double? P99Ms { get; init; }

    public double? P999Ms { get; init; }

    public double? SlowestMs { get; init; }

    /// <summary>The disk's work from the first request to the last answer, with the warm-up if there is one.</summary>
    public DiskUse? Disk { get; init; }

    /// <summary>CPU time of the broker's process, what it does after the load included, for each 10⁹ bytes of records.</summary>
    public double? CpuSecondsPerGigabyte { get; init; }

    /// <summary>The share of a broker's CPU time that Java's compilers took. A large one means that Kafka was not warm.</summary>
    public double? CompilerPercent { get; init; }

    /// <summary>Resident memory after the run.</summary>
    public double? ResidentMiB { get; init; }

    /// <summary>The batches that FlyMQ's start took from its journal.</summary>
    public double? ReplayedMiB { get; init; }

    /// <summary>What the load used of its processor, from 0 to 1. Near 1 it is the load that was measured.</summary>
    public double? LoadShare { get; init; }
}
