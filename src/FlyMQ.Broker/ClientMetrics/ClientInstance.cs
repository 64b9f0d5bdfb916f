using System.Collections.Immutable;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.ClientMetrics;

/// <summary>The state of one client between its requests. Touched under the lock of <see cref="ClientTelemetry"/> only.</summary>
internal sealed class ClientInstance(ClientIdentity identity, TimeProvider time)
{
    /// <summary>The least time after which silence means that the client is gone, and how long the last numbers of one that ended can still be seen.</summary>
    private static readonly TimeSpan ShortestLife = TimeSpan.FromMinutes(1);

    private long? _asked;
    private long? _pushed;
    private bool _askedSincePush;
    private ErrorCode _lastError;
    private long _diesAt;

    public ClientIdentity Identity => identity;

    public ClientSubscription Subscription { get; private set; } = ClientSubscription.None;

    /// <summary>It has said that it ends.</summary>
    public bool IsTerminating { get; private set; }

    /// <summary>The client's last push. Immutable.</summary>
    public IReadOnlyDictionary<SeriesKey, double> Series { get; private set; } = ImmutableDictionary<SeriesKey, double>.Empty;

    public string GroupId { get; private set; } = "";

    /// <summary>The number of the client's series on the page: its metrics, and one with its identity.</summary>
    public int SeriesCount => Series.Count == 0 ? 0 : Series.Count + 1;

    public bool IsDead(long now) => now >= _diesAt;

    /// <summary>The client has sent a request. It lives on, with the subscription that applies to it now.</summary>
    public void Hear(ClientSubscription subscription, long now)
    {
        if (!ReferenceEquals(subscription.Version, Subscription.Version))
        {
            Resubscribe(subscription);
        }

        if (!IsTerminating)
        {
            _diesAt = now + Ticks(Subscription.Interval * 3 > ShortestLife ? Subscription.Interval * 3 : ShortestLife);
        }
    }

    /// <summary>True when the client may ask for its subscription: once an interval, and at once when it was told to ask again.</summary>
    public bool MayAsk(long now)
    {
        var wasToldTo = _lastError is ErrorCode.UnknownSubscriptionId or ErrorCode.UnsupportedCompressionType;
        if (!wasToldTo && (!HasPassed(_asked, now) || !HasPassed(_pushed, now)))
        {
            return false;
        }

        _asked = now;
        _askedSincePush = true;
        _lastError = ErrorCode.None;
        return true;
    }

    /// <summary>Whether it may push: once an interval, and for the first time after asking whenever it likes, for clients spread that over an interval and a half.</summary>
    public bool MayPush(long now)
    {
        if (!_askedSincePush && !HasPassed(_pushed, now))
        {
            return false;
        }

        _pushed = now;
        _askedSincePush = false;
        return true;
    }

    public void Pushed(ErrorCode outcome) => _lastError = outcome;

    /// <summary>This was its last push: it is not heard any more, and leaves when its numbers have been there long enough to be seen.</summary>
    public void Terminate(long now)
    {
        if (!IsTerminating)
        {
            IsTerminating = true;
            _diesAt = now + Ticks(ShortestLife);
        }
    }

    /// <param name="pushed">The metrics of the push.</param>
    /// <param name="room">How many series there may be of it.</param>
    /// <returns>How many there was no room for.</returns>
    public int Show(PushedMetrics pushed, int room)
    {
        var kept = Math.Min(pushed.Values.Count, Math.Max(0, room));
        var series = new Dictionary<SeriesKey, double>(kept);
        foreach (var (key, value) in pushed.Values.Take(kept))
        {
            series.Add(key, value.Value + (value.IsDelta ? Series.GetValueOrDefault(key) : 0));
        }

        Series = series;
        GroupId = pushed.GroupId;
        return pushed.Values.Count - kept;
    }

    public void ForgetSeries() => Series = ImmutableDictionary<SeriesKey, double>.Empty;

    private void Resubscribe(ClientSubscription subscription)
    {
        if (subscription.PrefixesHash != Subscription.PrefixesHash)
        {
            // Metrics that no subscription asks for any more would keep their last values for ever.
            ForgetSeries();
        }

        Subscription = subscription;
        (_asked, _pushed, _askedSincePush, _lastError) = (null, null, false, ErrorCode.None);
    }

    private bool HasPassed(long? since, long now) => since is not { } then || time.GetElapsedTime(then, now) >= Subscription.Interval;

    private long Ticks(TimeSpan span) => (long)(span.TotalSeconds * time.TimestampFrequency);
}
