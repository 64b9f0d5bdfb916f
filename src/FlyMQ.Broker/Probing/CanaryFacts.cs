namespace FlyMQ.Broker.Probing;

/// <summary>The state of the <see cref="Canary"/> at one moment.</summary>
/// <param name="Last">The duration of the last round that succeeded; null before the first.</param>
/// <param name="Pending">The time since the round under way was due, with all its attempts; zero between rounds.</param>
/// <param name="Failure">The reason why the last attempt of that round failed; null while none has.</param>
public sealed record CanaryFacts(TimeSpan? Last, TimeSpan Pending, string? Failure)
{
    /// <summary>The duration of the last round, or of the one under way if that is longer.</summary>
    public TimeSpan Duration => Last > Pending ? Last.Value : Pending;
}
