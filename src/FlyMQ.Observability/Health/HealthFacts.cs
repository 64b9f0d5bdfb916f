namespace FlyMQ.Observability.Health;

/// <summary>Everything the verdict is made of, at one moment. Immutable: the monitor publishes it, the endpoint's threads read it.</summary>
internal sealed record HealthFacts
{
    public HealthPhase Phase { get; init; }

    /// <summary>With <see cref="HealthPhase.Failed"/>: why.</summary>
    public string? FailureReason { get; init; }

    /// <summary>Whom a starting node of a cluster waits for.</summary>
    public string? WaitsFor { get; init; }

    /// <summary>Logs are being opened; the part that is replayed is <see cref="RecoveryPercent"/> where that is known.</summary>
    public bool Recovering { get; init; }

    public int? RecoveryPercent { get; init; }

    /// <summary>Seconds until the journal is replayed, rounded up; null where that is not known.</summary>
    public long? RecoverySecondsLeft { get; init; }

    /// <summary>The last ones known; null before the broker serves.</summary>
    public ServingFacts? Serving { get; init; }

    public Stalls Stalls { get; init; }

    public PoolFacts Pool { get; init; }

    public ProbeFacts Probe { get; init; } = ProbeFacts.None;

    public long UsedMb { get; init; }

    public long LimitMb { get; init; }

    /// <summary>The objects that were alive at the last collection of the whole heap.</summary>
    public long HeapMb { get; init; }

    /// <summary>The rest of the heap's memory: newer objects, garbage, and what the heap keeps for later.</summary>
    public long SpareMb { get; init; }

    /// <summary>The runtime has collected something since the last look: the broker is at work, and uses the memory again.</summary>
    public bool Collects { get; init; }

    /// <summary>The process has taken less than a twentieth of a core since the last look.</summary>
    public bool IsIdle { get; init; }

    public TimeSpan Uptime { get; init; }

    public string Version { get; init; } = "";
}
