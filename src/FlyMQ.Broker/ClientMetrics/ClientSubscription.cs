namespace FlyMQ.Broker.ClientMetrics;

/// <summary>
/// What the broker remembers of a client's subscription. It refers to no prefix and no pattern. Otherwise each silent client could keep another version of them in memory for hours.
/// </summary>
/// <param name="Version">The <see cref="TelemetrySubscriptions.Version"/> that the client was matched against.</param>
/// <param name="Matches">One character for each subscription with patterns. It tells whether the client matches that one.</param>
/// <param name="PrefixesHash">The <see cref="WantedMetrics.PrefixesHash"/> of the metrics that the client should push.</param>
/// <param name="IntervalMs">How often the client should push, or ask again.</param>
/// <param name="Id">The subscription id that a push has to name.</param>
internal sealed record ClientSubscription(object Version, string Matches, int PrefixesHash, int IntervalMs, int Id)
{
    /// <summary>The subscription of a client that has not been matched yet.</summary>
    public static ClientSubscription None { get; } = new(new object(), "", WantedMetrics.None.PrefixesHash, WantedMetrics.DefaultIntervalMs, 0);

    public TimeSpan Interval => TimeSpan.FromMilliseconds(IntervalMs);
}
