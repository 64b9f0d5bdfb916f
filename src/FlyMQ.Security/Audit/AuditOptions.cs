namespace FlyMQ.Security.Audit;

/// <summary>Options of the trail's files.</summary>
public sealed record AuditOptions
{
    /// <summary>False: nothing is recorded.</summary>
    public bool Enabled { get; init; } = true;

    /// <summary>The folder of <c>audit.log</c> and its archives.</summary>
    public required string Folder { get; init; }

    /// <summary>What happens to administrative changes while the trail cannot be written.</summary>
    public AuditFailureMode OnFailure { get; init; } = AuditFailureMode.Block;

    /// <summary>The size at which <c>audit.log</c> is archived. It is archived each day as well.</summary>
    public long RotateBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>Archives older than this are deleted.</summary>
    public int RetentionDays { get; init; } = 365;

    /// <summary>The oldest archives are deleted while all files together take more than this.</summary>
    public long RetentionBytes { get; init; } = 10L * 1024 * 1024 * 1024;

    /// <summary>The number of lines after which a signed checkpoint follows.</summary>
    public int CheckpointLines { get; init; } = 1000;

    /// <summary>The memory of all large changes whose lines are not on disk yet. Small changes have as much again, so that large ones do not keep them out.</summary>
    public long WaitingChangeBytes { get; init; } = 64 << 20;

    /// <summary>The broker's data folder, and the bytes that the trail should leave free there if it is on the same disk. Null: the trail may fill any disk.</summary>
    public (string Folder, long MinFreeBytes)? SparedDisk { get; init; }

    /// <summary>The file of the private key that signs checkpoints. It is created if there is none. Null: <c>audit.key</c> in <see cref="Folder"/>, which also gets the public key.</summary>
    public string? KeyFile { get; init; }

    /// <summary>The name or number of the group that gets <see cref="Folder"/> at the broker's start; null to leave it as it is.</summary>
    public string? Group { get; init; }

    /// <summary>No two lines have the same time. The pages of a cluster's merged trails end at a time, so they could not divide such lines.</summary>
    public bool HasDistinctTimes { get; init; }

    /// <summary>The cluster knows this node with another data folder. If the trail is empty, its lines were lost with that folder.</summary>
    public bool IsInNewFolder { get; init; }

    internal string KeyPath => KeyFile ?? Path.Combine(Folder, "audit.key");
}
