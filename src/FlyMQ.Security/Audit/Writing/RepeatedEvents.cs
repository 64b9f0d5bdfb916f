namespace FlyMQ.Security.Audit.Writing;

/// <summary>
/// Folds equal failures and denials. The first is written at once, and those that follow within <see cref="Window"/> become one line with their count. So a client that tries
/// thousands of passwords cannot fill the trail. The owner's lock protects it.
/// </summary>
internal sealed class RepeatedEvents
{
    public static readonly TimeSpan Window = TimeSpan.FromMinutes(1);

    /// <summary>The different events of a window that have lines of their own. Others of the same type and address are counted together, with <see cref="Others"/> as user and resource.</summary>
    public const int MaxKept = 1000;

    /// <summary>The events that an address keeps by name even beyond <see cref="MaxKept"/>. So a flood from one address does not hide what happens at others.</summary>
    private const int KeptPerAddress = 10;

    /// <summary>Beyond this no event is kept by name.</summary>
    private const int MaxNamed = MaxKept * 3 / 2;

    /// <summary>Beyond this even the addresses are counted together.</summary>
    private const int MaxAddresses = MaxNamed + MaxKept;

    public const string Others = "<other>";

    private readonly Dictionary<Key, Counted> _counted = [];
    private readonly Dictionary<string, int> _countOfAddress = new(StringComparer.Ordinal);
    private readonly Queue<(Key Key, DateTimeOffset Until)> _windows = [];

    /// <summary>The time when the oldest window ends; null when there is none.</summary>
    public DateTimeOffset? NextEnd => _windows.TryPeek(out var next) ? next.Until : null;

    /// <returns>The event to write now; null when it was only counted.</returns>
    public AuditEvent? Add(AuditEvent happened, DateTimeOffset now)
    {
        var key = Key.Of(happened);
        if (!_counted.ContainsKey(key) && !HasRoomFor(key))
        {
            var address = _counted.Count < MaxAddresses ? happened.Origin.ClientIp : Others;
            happened = new AuditEvent(happened.Type, new AuditOrigin(Others, address), Others, happened.Action, happened.Result);
            key = Key.Of(happened);
        }

        if (_counted.TryGetValue(key, out var counted))
        {
            counted.Add(now);
            return null;
        }

        // First, because a key without a window would swallow its events for good.
        _countOfAddress.EnsureCapacity(_countOfAddress.Count + 1);
        _windows.EnsureCapacity(_windows.Count + 1);
        _counted.Add(key, new Counted(happened));
        CountAddress(key, 1);
        _windows.Enqueue((key, now + Window));
        return happened;
    }

    /// <summary>Ends windows, and returns the lines of those that counted something. Windows whose lines the caller does not take go on counting.</summary>
    /// <param name="now">The time of the lines.</param>
    /// <param name="all">Ends also those that are not over yet.</param>
    public IEnumerable<TrailEntry> End(DateTimeOffset now, bool all)
    {
        while (_windows.TryPeek(out var window) && (all || window.Until <= now))
        {
            var counted = _counted[window.Key];
            var entry = counted.Repeats is { } repeats ? new TrailEntry(counted.Event, now, repeats) : null;
            _windows.Dequeue();
            _counted.Remove(window.Key);
            CountAddress(window.Key, -1);
            if (entry is not null)
            {
                yield return entry;
            }
        }
    }

    private bool HasRoomFor(Key key) => _counted.Count < MaxKept || (_counted.Count < MaxNamed && _countOfAddress.GetValueOrDefault(key.ClientIp ?? "") < KeptPerAddress);

    private void CountAddress(Key key, int change)
    {
        _countOfAddress.Remove(key.ClientIp ?? "", out var count);
        if (count + change > 0)
        {
            _countOfAddress.Add(key.ClientIp ?? "", count + change);
        }
    }

    // The client's id and the text of the error do not count: both can differ each time.
    private readonly record struct Key(AuditType Type, string? User, string? ClientIp, string Resource, string Action, AuditResult Result)
    {
        public static Key Of(AuditEvent e) => new(e.Type, e.Origin.User, e.Origin.ClientIp, e.Resource, e.Action, e.Result);
    }

    private sealed class Counted(AuditEvent happened)
    {
        public AuditEvent Event => happened;

        public Repeats? Repeats { get; private set; }

        public void Add(DateTimeOffset now) => Repeats = new Repeats((Repeats?.Count ?? 0) + 1, Repeats?.First ?? now, now);
    }
}
