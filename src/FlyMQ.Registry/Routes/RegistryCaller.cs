namespace FlyMQ.Registry.Routes;

/// <summary>Who asks the registry and how, through its own port or through the admin API.</summary>
/// <param name="Cancellation">The client is gone, or its time is over.</param>
public sealed record RegistryCaller(RegistryRights Rights, CancellationToken Cancellation)
{
    /// <summary>A change is judged, and not made.</summary>
    public bool IsDryRun { get; init; }

    /// <summary>A schema is normalised, whatever the subject's settings say.</summary>
    public bool Normalizes { get; init; }

    /// <summary>A subject that is writable counts as one in import mode.</summary>
    public bool IsImporting { get; init; }
}
