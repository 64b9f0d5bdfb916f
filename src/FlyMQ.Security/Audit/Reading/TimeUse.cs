namespace FlyMQ.Security.Audit.Reading;

/// <summary>What a time is for. That decides its range.</summary>
public enum TimeUse
{
    /// <summary>A bound of a search. Any whole date is in range, because a record may have any timestamp.</summary>
    Search,

    /// <summary>The place of a purge or a reset. It lies between 1970 and now.</summary>
    Change,
}
