namespace FlyMQ.Broker.Requests.Quotas;

/// <summary>The time that quotas look back on: so many windows, the current one included.</summary>
public sealed record QuotaWindows
{
    public int Count { get; init; } = 11;

    public int SizeSeconds { get; init; } = 1;

    internal long SizeMs => 1000L * SizeSeconds;

    /// <summary>After this time without a request nothing is left in the windows.</summary>
    internal long PeriodMs => Count * SizeMs;
}
