namespace FlyMQ.Observability.Health;

/// <summary>The answers of the three endpoints.</summary>
/// <param name="Live">Null for 200; else why a restart would help.</param>
/// <param name="Ready">Null for 200; else why clients should not be sent here.</param>
/// <param name="Body">The body of <c>/health</c>, which answers 503 when <see cref="HealthBody.IsHealthy"/> is false.</param>
public sealed record HealthVerdict(Problem? Live, Problem? Ready, HealthBody Body)
{
    /// <summary>The problems of all checks.</summary>
    public IEnumerable<Problem> Problems { get; init; } = [];
}
