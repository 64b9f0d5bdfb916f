namespace FlyMQ.Observability.Health;

public sealed class RecoveryCheck(Problem? problem, int? percent, long? secondsLeft) : HealthCheck(problem)
{
    /// <summary>The part of the journal that has been replayed, in percent; null while it is unknown.</summary>
    public int? Percent => percent;

    /// <summary>Until it is, at the speed so far; null where that is not known.</summary>
    public long? SecondsLeft => secondsLeft;
}
