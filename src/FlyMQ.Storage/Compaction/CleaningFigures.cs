namespace FlyMQ.Storage.Compaction;

/// <summary>What the cleaner has done for one log since this process opened it.</summary>
public sealed record CleaningFigures
{
    /// <summary>At the last look, the share of the cleanable bytes that no pass had covered.</summary>
    public double DirtyRatio { get; init; }

    public long BytesRemoved { get; init; }

    public long Passes { get; init; }

    /// <summary>The end of the last pass, ms since 1970; 0 before the first.</summary>
    public long LastPassEndMs { get; init; }

    public double LastPassSeconds { get; init; }

    /// <summary>Why the last attempt failed, or which transaction has long held the cleaner back; else null.</summary>
    public string? Failure { get; init; }
}
