namespace FlyMQ.Observability.Health;

public sealed class SecurityCheck(Problem? problem, IReadOnlyList<string> anonymous) : HealthCheck(problem)
{
    /// <summary>The listeners by which other machines get in without authentication, as <c>security.allow_anonymous</c> permits.</summary>
    public IReadOnlyList<string> Anonymous => anonymous;
}
